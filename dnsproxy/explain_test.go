package dnsproxy

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// wantDecision compares source, match, service@datacenter, upstreams, the name that is left alone, and the reason. It asks
// twice, since the second response is from memory.
func wantDecision(t *testing.T, s *Server, name, want string) {
	t.Helper()
	for range 2 {
		r, err := s.Explain(t.Context(), name, "")
		testutil.NoError(t, err)
		d := r.Decision
		parts := slices.Concat([]string{string(d.Source), d.Match, strings.Trim(d.Service+"@"+d.Datacenter, "@")}, d.Upstreams)
		if r.LeavesAlone(d.LeftAlone) && d.LeftAlone != "" {
			parts = append(parts, "alone:"+d.LeftAlone)
		}
		got := strings.Join(strings.Fields(strings.Join(append(parts, string(d.Reason)), " ")), " ")
		if got != want || d.Summary == "" || (d.Reason == "") != (d.Detail == "") {
			t.Errorf("%s: got %q, want %q: %+v", name, got, want, *d)
		}
	}
}

func TestExplain_Sources(t *testing.T) {
	public := dnstest.NewUpstream(t, testSOA, "www.public.test. 60 A 192.0.2.1", "2.0.0.10.in-addr.arpa. 60 PTR two.office.test.")
	corp := dnstest.NewUpstream(t, testSOA, "a.corp.test. 60 A 192.0.2.2", "a.vpn.test. 60 A 192.0.2.3")
	c := sample()
	c.add("n1", "shop", "", 80, names("shop.lan. *.shop.lan. printer.lan."))
	conf := "address=/dev.test/10.0.0.7\nhost-record=tv.lan,10.0.0.8\nserver=/vpn.test/" + strings.ReplaceAll(corp.Addr, ":", "#")
	s := start(t, c, withDnsmasq(t, conf), upstreams(public), func(cfg *Config) {
		cfg.Remote, cfg.Zone.ReverseNames = dc2(), ReverseFallback
		cfg.Static.Hosts = map[string][]netip.Addr{"printer.lan": {netip.MustParseAddr("10.0.0.9")}}
		cfg.Forward.LocalZones = []string{"none.test"}
		cfg.Forward.Domains = []forward.DomainConfig{
			{Domain: "corp.test", Servers: []string{corp.Addr}}, {Domain: "open.corp.test", Servers: []string{"#"}},
		}
	})
	ask(t, s, "consul", "SOA") // it runs
	for name, want := range map[string]string{
		"Upper.service.consul":    "catalog Upper@dc1",
		"blue.web.service.consul": "catalog web@dc1",
		"web.service.dc2.consul":  "catalog web@dc2",
		"sick.service.consul":     "catalog sick@dc1 no-healthy-instance",
		"none.service.consul":     "catalog",
		"n1.node.consul":          "catalog",
		"web":                     "short-name web@dc1",
		"shop.lan":                "host-name shop.lan shop@dc1",
		"a.b.shop.lan":            "host-name *.shop.lan shop@dc1",
		"printer.lan":             "static alone:printer.lan hidden",
		"tv.lan":                  "dnsmasq-record",
		"a.dev.test":              "dnsmasq-rule dev.test",
		"a.vpn.test":              "dnsmasq-rule vpn.test " + corp.Addr,
		"a.corp.test":             "domain-rule corp.test " + corp.Addr,
		"a.open.corp.test":        "domain-rule open.corp.test " + public.Addr,
		"a.none.test":             "domain-rule none.test",
		"a.onion":                 "special onion",
		"router.lan":              "site-domain lan " + public.Addr,
		"www.public.test":         "upstream " + public.Addr,
		"10.0.0.1":                "reverse",
		"10.0.0.2":                "private-reverse 10.in-addr.arpa " + public.Addr,
	} {
		wantDecision(t, s, name, want)
	}
}

func TestExplain_NamesInProxyLabels(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA, wiki+". 60 A 192.0.2.1", "blog.pages.my.test. 60 A 192.0.2.1")
	d := newOwnDomain(t, upstreams(u))
	d.setDomains(withProof)
	const other, wild = "other.my.test", "*.pages.my.test"
	path := withMeta(proxied.MetaPaths, proxied.EncodePaths([]string{"/api"}))
	alone := "upstream " + u.Addr + " alone:"
	for _, c := range []struct {
		instance               func(*berth.HealthEntry)
		withRecord, reasonElse string
	}{
		{label(proxied.Pending), alone + wiki + " unproven", " proposed"},
		{label(proxied.Unserved, leftAlone), alone + wiki + " unproven", " proposed"},
		{label(proxied.Served, path), alone + wiki + " partial-proof", ""},
		{label(proxied.Served), "host-name " + wiki + " " + wiki + "@dc1", ""},
	} {
		d.run(wiki, c.instance)
		d.run(other, c.instance)
		wantDecision(t, d.Server, wiki, c.withRecord)
		wantDecision(t, d.Server, other, "host-name "+other+" "+other+"@dc1"+c.reasonElse)
	}
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		if r.Question[0].Name != "docs.my.test." {
			return false
		}
		m := new(dns.Msg).SetReply(r)
		for _, text := range []string{"docs.my.test. 60 CNAME " + wiki + ".", wiki + ". 60 A 192.0.2.1"} {
			rr, _ := dns.NewRR(text)
			m.Answer = append(m.Answer, rr)
		}
		return w.WriteMsg(m) == nil
	})
	wantDecision(t, d.Server, "docs.my.test", "upstream "+u.Addr+" alias")
	d.run(wiki, label(proxied.Served, unhealthy))
	wantDecision(t, d.Server, wiki, "host-name "+wiki+" "+wiki+"@dc1 no-healthy-instance")
	d.run(wiki)
	wantDecision(t, d.Server, wiki, "host-name reserved")

	d.run(wild, label(proxied.Served))
	wantDecision(t, d.Server, "blog.pages.my.test", alone+wild+" partial-proof")
	wantDecision(t, d.Server, "new.pages.my.test", "host-name "+wild+" "+wild+"@dc1")
}

func TestExplain_IsOnlyOnRequest(t *testing.T) {
	r, err := start(t, sample()).Resolve(t.Context(), "web.service.consul", "")
	testutil.NoError(t, err)
	testutil.Equal(t, r.Decision == nil, true)
}

// No name and no type may make the explanation fail, or change the response.
func TestExplain_HasTheResponseOfResolve(t *testing.T) {
	c := sample()
	s := start(t, c, publicZone(t))
	for _, unsynced := range []bool{false, true} {
		c.mu.Lock()
		c.unsynced = unsynced
		c.mu.Unlock()
		s.CatalogChanged([]berth.Change{{All: true}})
		for _, name := range []string{".", "consul", "*", "*.lan", "_a._b.c", "_a._b", `a\.b.lan`, "own.service.consul", "q.query.consul", "::1"} {
			for _, kind := range []string{"", "SRV", "ANY", "AXFR", "SOA", "OPT"} {
				want, wantErr := s.Resolve(t.Context(), name, kind)
				got, err := s.Explain(t.Context(), name, kind)
				testutil.Equal(t, fmt.Sprint(name, kind, got.Status, len(got.Answers), err), fmt.Sprint(name, kind, want.Status, len(want.Answers), wantErr))
			}
		}
	}
}

func TestExplain_NamesNoSourceForARefusedClient(t *testing.T) {
	s := start(t, sample(), func(c *Config) { c.Access.Allow = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} })
	r, err := s.Explain(t.Context(), "web.service.consul", "")
	testutil.NoError(t, err)
	testutil.Equal(t, []any{r.Status, r.Decision == nil}, []any{"REFUSED", true})
}

func TestExplain_AsksAFailingUpstreamOnce(t *testing.T) {
	u := dnstest.NewUpstream(t)
	var askedForIPv6 atomic.Bool
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		askedForIPv6.CompareAndSwap(false, r.Question[0].Qtype == dns.TypeAAAA)
		return dnstest.Rcode(dns.RcodeServerFailure)(w, r)
	})
	s := start(t, sample(), upstreams(u))
	wantDecision(t, s, "www.public.test", "upstream "+u.Addr+" no-upstream")
	testutil.Equal(t, askedForIPv6.Load(), false)

	u.Behave(nil) // a name with only the other family still gets its address
	u.Set(t, testSOA, "six.public.test. 60 AAAA 2001:db8::1")
	r, err := s.Explain(t.Context(), "six.public.test", "")
	testutil.NoError(t, err)
	testutil.Equal(t, []any{r.Type, len(r.Answers)}, []any{"AAAA", 1})
}
