package dnsproxy

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/testkit/testutil"
)

func withDnsmasq(t testing.TB, text string) func(*Config) {
	path := filepath.Join(t.TempDir(), "conf")
	testutil.NoError(t, os.WriteFile(path, []byte("no-hosts\nport=0\n"+text), 0o600))
	conf, problems := dnsmasq.Load([]string{path}, dnsmasq.Agent{Domains: []string{"consul"}, Port: 8600})
	testutil.Equal(t, strings.Join(problems, "\n"), "")
	return func(c *Config) { c.Dnsmasq, c.Forward.NoDomainNeeded = conf, true }
}

func TestDnsmasq_BesideOwnOptions(t *testing.T) {
	own := dnstest.NewUpstream(t, "a.corp. 9 A 10.9.0.1")
	s := start(t, sample(), withDnsmasq(t, `
address=/#/10.7.0.1
address=/corp/deep.corp/10.7.0.2
address=/ads.test/
address=/dev.test/10.7.0.3
local=/test/
host-record=box.lan,sip.lan,10.7.0.4
srv-host=_sip._udp.lan,sip.lan,5060
rev-server=10.0.0.0/8,127.0.0.1#8600
stop-dns-rebind
`), func(c *Config) {
		c.Static.Hosts = map[string][]netip.Addr{"box.lan": ip("10.5.0.1")}
		c.Forward.Domains = []forward.DomainConfig{{Domain: "corp", Servers: []string{own.Addr}}}
	})
	soa := func(owner string) string {
		return "\nns " + owner + " 0 SOA ns.consul. hostmaster.consul. 1 3600 600 86400 0"
	}
	for _, c := range []Case{
		{"box.lan", "A", "NOERROR aa\nan box.lan. 0 A 10.5.0.1"},
		{"a.corp", "A", "NOERROR\nan a.corp. 9 A 10.9.0.1"},
		{"deep.corp", "A", "NOERROR aa\nan deep.corp. 0 A 10.7.0.2"},
		{"web", "A", "NOERROR aa\nan web. 0 A 10.0.0.1\nan web. 0 A 10.0.0.2"},
		{"nosuch", "A", "NOERROR aa\nan nosuch. 0 A 10.7.0.1"},
		{"nosuch.service.consul", "A", nxdomain},
		{"x.ads.test", "A", "NXDOMAIN aa" + soa("ads.test.")},
		{"dev.test", "AAAA", "NOERROR aa" + soa("test.")}, // NXDOMAIN would hide the A record from musl
		{"9.9.9.10.in-addr.arpa", "PTR", "NXDOMAIN aa" + soa("10.in-addr.arpa.")},
		{"_sip._udp.lan", "SRV", "NOERROR aa\nan _sip._udp.lan. 0 SRV 0 0 5060 sip.lan.\nar sip.lan. 0 A 10.7.0.4"},
	} {
		t.Run(c.name, func(t *testing.T) { c.check(t, s) })
	}
}

func TestDnsmasq_UpstreamsAddUp(t *testing.T) {
	resolv := filepath.Join(t.TempDir(), "resolv.conf")
	testutil.NoError(t, os.WriteFile(resolv, []byte("nameserver 127.0.0.4\nnameserver 127.0.0.3\n"), 0o600))
	own := func(c *Config) { c.Forward.Upstreams, c.Forward.ResolvConf = []string{"127.0.0.2"}, resolv }
	s := start(t, sample(), withDnsmasq(t, "server=127.0.0.3\n"), own)
	testutil.Equal(t, strings.Join(s.forwarder.Upstreams(), " "), "127.0.0.2:53 127.0.0.3:53 127.0.0.4:53")

	// A line that was removed does not survive as "the upstreams known", and this server is never one.
	testutil.NoError(t, os.Remove(resolv))
	next := *s.config.Load()
	withDnsmasq(t, "server="+strings.Replace(s.Addrs()[0], ":", "#", 1))(&next)
	next.Forward.Upstreams, next.Forward.ResolvConf = nil, ""
	apply, err := s.PrepareReload(next)
	testutil.NoError(t, err)
	apply()
	testutil.Equal(t, len(s.forwarder.Upstreams()), 0)
}

func TestDnsmasq_DropsItselfAsServerOfADomain(t *testing.T) {
	u := dnstest.NewUpstream(t, "a.dev.test. 9 A 10.9.0.1")
	s := start(t, sample())
	next := *s.config.Load()
	text := "server=/dev.test/" + s.Addrs()[0] + "\nserver=/test/" + u.Addr
	withDnsmasq(t, strings.ReplaceAll(text, ":", "#"))(&next)
	apply, err := s.PrepareReload(next)
	testutil.NoError(t, err)
	apply()
	Case{"a.dev.test", "A", "NOERROR\nan a.dev.test. 9 A 10.9.0.1"}.check(t, s)
}

func TestDnsmasq_IsNoOpenResolver(t *testing.T) {
	public, routed := netip.MustParseAddr("192.88.99.1"), netip.MustParseAddr("fdab:cd12:3456::1")
	for text, wantRouted := range map[string]bool{"listen-address=0.0.0.0": true, "local-service": false} {
		s := start(t, sample(), withDnsmasq(t, text))
		testutil.Equal(t, s.admits(netip.MustParseAddr("127.0.0.1")), true)
		testutil.Equal(t, s.admits(public), false)
		testutil.Equal(t, s.admits(routed), wantRouted)
	}
}
