package dnsproxy

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

const publicBinding = "1 cdn.test."

// behindCDN returns an upstream with these records, which also has an HTTPS and an SVCB record for every name.
func behindCDN(t *testing.T, lines ...string) *dnstest.Upstream {
	u := dnstest.NewUpstream(t, append(lines, testSOA)...)
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		m, q := u.Answer(r), r.Question[0]
		if q.Qtype == dns.TypeHTTPS || q.Qtype == dns.TypeSVCB {
			if n := len(m.Answer); n > 0 {
				q.Name = m.Answer[n-1].(*dns.CNAME).Target
			}
			rr, _ := dns.NewRR(q.Name + " 300 " + dns.TypeToString[q.Qtype] + " " + publicBinding) // the text is valid
			m.Rcode, m.Ns, m.Answer = dns.RcodeSuccess, nil, append(m.Answer, rr)
		}
		_ = w.WriteMsg(m)
		return true
	})
	return u
}

// wantBindings checks whether the upstream's record comes back, for each form of query. It repeats them for the caches.
func wantBindings(t *testing.T, s *Server, name string, public bool) {
	t.Helper()
	for _, prefix := range []string{"", "_8080._https.", "_dns.", "_853._dns."} {
		for _, typ := range []string{"HTTPS", "SVCB", "HTTPS", "SVCB"} {
			r, err := s.Resolve(t.Context(), prefix+name, typ)
			testutil.NoError(t, err)
			got := len(r.Answers) > 0 && r.Answers[len(r.Answers)-1].Data == publicBinding
			if got != public || r.Status != "NOERROR" {
				t.Errorf("%s%s %s is %s %v; want the public record: %t", prefix, name, typ, r.Status, r.Answers, public)
			}
		}
	}
}

func TestBindings_EverySourceOfAnAddress(t *testing.T) {
	for _, domain := range []string{"my.test", "other.test"} { // only the first is added
		t.Run(domain, func(t *testing.T) {
			in := strings.NewReplacer("$", domain).Replace
			hosts := filepath.Join(t.TempDir(), "hosts")
			testutil.NoError(t, os.WriteFile(hosts, []byte(in("10.9.0.2 file.$\n")), 0o600))
			conf := in("host-record=record.$,10.9.0.3\nhost-record=record6.$,fd00::3\naddress=/rule.$/10.9.0.4\n" +
				"cname=masqalias.$,record.$\nsynth-domain=synth.$,10.9.1.0/24,ip-\ntxt-record=text.$,a\n")
			d := newOwnDomain(t, upstreams(behindCDN(t, in("www.$. A 192.0.2.1"))), withDnsmasq(t, conf), func(c *Config) {
				c.Static = StaticConfig{
					Hosts: map[string][]netip.Addr{
						domain: ip("10.9.0.1"), in("static.$"): ip("10.9.0.1"), in("six.$"): ip("fd00::1"), in("*.wild.$"): ip("10.9.0.1"),
					},
					Addresses:  map[string][]netip.Addr{in("tree.$"): ip("10.9.0.5")},
					CNAMEs:     map[string]string{in("alias.$"): in("static.$"), in("to-shop.$"): in("shop.$")},
					HostsFiles: []string{hosts},
				}
			})
			d.run("shop", names(in("shop.$. *.apps.$.")))
			for _, label := range strings.Fields("static six a.wild a.tree file record record6 rule a.rule ip-10-9-1-5.synth " +
				"alias to-shop masqalias shop a.apps a.b.apps") {
				wantBindings(t, d.Server, label+"."+domain, false)
			}
			wantBindings(t, d.Server, domain, false)
			for _, label := range strings.Fields("www absent below.static text wild") {
				wantBindings(t, d.Server, label+"."+domain, true)
			}
		})
	}
}

func TestBindings_FollowTheAddressOfProxyLabels(t *testing.T) {
	path := withMeta(proxied.MetaPaths, "api")
	for name, x := range map[string]struct {
		instance     func(*berth.HealthEntry)
		hasPublic    bool
		keepsBinding bool
	}{
		"proven":                      {label(proxied.Served), true, false},
		"proposed":                    {label(proxied.Partly), false, false},
		"left alone":                  {label(proxied.Partly, leftAlone), true, true},
		"a partial proof":             {label(proxied.Served, path), false, false},
		"a partial proof that yields": {label(proxied.Served, path), true, true},
	} {
		t.Run(name, func(t *testing.T) {
			var records []string
			if x.hasPublic {
				records = []string{wiki + ". A 192.0.2.1"}
			}
			d := newProvenDomain(t, upstreams(behindCDN(t, records...)))
			d.run(wiki, x.instance)
			d.want(wiki, "A", map[bool]string{true: "192.0.2.1", false: "10.0.0.1"}[x.keepsBinding])
			wantBindings(t, d.Server, wiki, x.keepsBinding)
		})
	}
}

func TestBindings_PublicAliases(t *testing.T) {
	u := behindCDN(t, wiki+". A 192.0.2.1", "shop.my.test. A 192.0.2.1", "fixed.my.test. A 192.0.2.1", "pages.test. A 192.0.2.2",
		"to-wiki.my.test. CNAME "+wiki+".", "to-shop.my.test. CNAME shop.my.test.", "to-fixed.my.test. CNAME fixed.my.test.",
		"to-pages.my.test. CNAME pages.test.", "outside.test. CNAME shop.my.test.")
	d := newProvenDomain(t, upstreams(u), func(c *Config) { c.Static.Hosts = map[string][]netip.Addr{"fixed.my.test": ip("10.9.0.1")} })
	d.run(wiki, label(proxied.Served))
	d.run("shop", names("shop.my.test."))
	for name, public := range map[string]bool{
		"to-shop.my.test": false, "to-fixed.my.test": false, "to-wiki.my.test": true, "to-pages.my.test": true, "outside.test": true,
	} {
		address := ask(t, d.Server, name, "A").Answer
		testutil.Equal(t, strings.Contains(address[len(address)-1].String(), "192.0.2."), public)
		wantBindings(t, d.Server, name, public)
	}
	d.run("shop", options(names("shop.my.test."), unhealthy))
	wantBindings(t, d.Server, "shop.my.test", false)
	wantBindings(t, d.Server, "to-shop.my.test", false)
}

func TestBindings_ACachedRecordEndsWithThePublicAddress(t *testing.T) {
	d := newOwnDomain(t, upstreams(behindCDN(t, "shop.my.test. A 192.0.2.1")))
	all := []string{"shop.my.test", "shop.other.test", "a.apps.other.test", "shop"}
	for _, name := range all {
		wantBindings(t, d.Server, name, true)
	}
	d.run("shop", names("shop.my.test. shop.other.test. *.apps.other.test."))
	for _, name := range all {
		wantBindings(t, d.Server, name, false)
	}
	d.run("shop")
	wantBindings(t, d.Server, "shop.my.test", false) // it is reserved
	for _, name := range all[1:] {
		wantBindings(t, d.Server, name, true)
	}
}

func TestBindings_FollowAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t, func(c *Config) {
			c.Domains, c.AllowHosts = func() []domains.Domain { return []domains.Domain{withLabels} }, domains.Shared
			c.Forward.Upstreams = nil // so a forwarded query fails
		})
		want := func(status string) {
			t.Helper()
			for _, name := range []string{"_8080._https.git.my.test", "_dns.git.my.test", "_dns.git.lan"} {
				r, err := s.Resolve(t.Context(), name, "SVCB")
				testutil.NoError(t, err)
				testutil.Equal(t, name+" "+r.Status, name+" "+status)
			}
		}
		s.catalogs["dc2"].put("git", names("git.my.test. git.lan."))
		want("SERVFAIL")
		s.failOver(map[string][]string{"git": {"dc2"}})
		want("NOERROR")
		for _, name := range []string{"_dns.git.lan", "_dns.git.my.test"} {
			s.CatalogChanged(s.catalogs["dc1"].put("git", names("git.my.test. git.lan.")))
			time.Sleep(50 * time.Second)
			s.CatalogChanged(s.catalogs["dc1"].put("git")) // the next query has to wait for the instances of dc2
			r, err := s.Explain(t.Context(), name, "SVCB")
			testutil.NoError(t, err)
			testutil.Equal(t, r.Status+" "+r.Decision.Datacenter, "NOERROR dc2")
		}
		s.catalogs["dc2"].put("git")
		time.Sleep(time.Hour)
		want("SERVFAIL")
	})
}

func TestBindings_AProjectsOwnNameKeepsItsRecord(t *testing.T) {
	d := newOwnDomain(t, upstreams(behindCDN(t)), func(c *Config) {
		c.ProjectOf = func(netip.Addr, string) (string, bool) { return "blog", false }
	})
	d.run("db", names("db.other.test."))
	query, err := dnstest.Message("db.other.test", "HTTPS").Pack()
	testutil.NoError(t, err)
	var m dns.Msg
	testutil.NoError(t, m.Unpack(d.answerTCP(t.Context(), netip.MustParseAddrPort("172.18.0.2:5353"), query, d.inProcess)))
	testutil.Equal(t, len(m.Answer), 1)
}

func TestBindings_OtherRecordsStay(t *testing.T) {
	u := behindCDN(t, "fixed.my.test. MX 1 mx.test.", `_acme-challenge.fixed.my.test. TXT "a"`, `_dmarc.shop.my.test. TXT "d"`,
		"_443._tcp.shop.my.test. TLSA 3 1 1 ab", "_sip._udp.fixed.my.test. SRV 1 1 5060 sip.test.")
	own := "host-record=fixed.my.test,10.9.0.1\ndns-rr=fixed.my.test,65,000200\ndns-rr=_dns.shop.my.test,64,000300\n"
	d := newOwnDomain(t, upstreams(u), withDnsmasq(t, own), func(c *Config) {
		c.Static.CNAMEs = map[string]string{"out.my.test": "pages.test"}
	})
	d.run("shop", names("shop.my.test."))
	d.want("fixed.my.test", "HTTPS", "2 .")
	d.want("_dns.shop.my.test", "SVCB", "3 .")
	d.want("fixed.my.test", "MX", "1 mx.test.")
	d.want("_acme-challenge.fixed.my.test", "TXT", `"a"`)
	d.want("_dmarc.shop.my.test", "TXT", `"d"`)
	d.want("_443._tcp.shop.my.test", "TLSA", "3 1 1 ab")
	d.want("_sip._udp.fixed.my.test", "SRV", "1 1 5060 sip.test.")
	// The record of an alias's target belongs to the target's address. The one below the alias does not.
	d.want("out.my.test", "HTTPS", "pages.test. "+publicBinding)
	d.want("_8080._https.out.my.test", "HTTPS", "")
}

func TestBindings_NeedNoUpstreamAndSayWhy(t *testing.T) {
	u := behindCDN(t)
	d := newOwnDomain(t, upstreams(u), func(c *Config) { c.Static.Hosts = map[string][]netip.Addr{"fixed.test": ip("10.9.0.1")} })
	d.run("shop", names("shop.my.test."))
	d.run("gate", names("*.my.test."))
	for name, want := range map[string]berth.Decision{
		"fixed.test":                {Source: berth.FromStatic},
		"_8080._https.shop.my.test": {Source: berth.FromHostName, Match: "shop.my.test", Service: "shop", Datacenter: "dc1"},
		"_dns.shop.my.test":         {Source: berth.FromHostName, Match: "shop.my.test", Service: "shop", Datacenter: "dc1"},
	} {
		r, err := d.Explain(t.Context(), name, "HTTPS")
		testutil.NoError(t, err)
		testutil.Equal(t, r.Decision.Detail != "", true)
		want.Reason, want.Summary, want.Detail = berth.DNSOwnAddress, r.Decision.Summary, r.Decision.Detail
		testutil.Equal(t, *r.Decision, want)
	}
	testutil.Equal(t, u.Queries.Load(), int64(0))
	Case{"_8080._https.shop.my.test", "HTTPS", "NOERROR aa\nns my.test. 0 SOA ns.consul. hostmaster.consul. 1 3600 600 86400 0"}.check(t, d.Server)
}
