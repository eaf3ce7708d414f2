package dnsproxy

import (
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

func siteFirst(c *Config) { c.Zone.ReverseNames = ReverseFallback }

func reverseOf(t *testing.T, s *Server, ip string, flags ...string) string {
	t.Helper()
	name, err := dns.ReverseAddr(ip)
	testutil.NoError(t, err)
	return result(t, s, name, "PTR", flags...)
}

func TestTwin_TheSitesReverseNameWins(t *testing.T) {
	c := newCatalog()
	for name, ip := range map[string]string{"named": "10.0.0.1", "unnamed": "10.0.0.2", "empty": "10.0.0.3", "public": "198.18.0.1"} {
		c.node(name, ip)
	}
	c.add("named", "web", "10.9.0.1", 80)
	u := dnstest.NewUpstream(t, testSOA, "1.0.0.10.in-addr.arpa. 300 PTR host1.corp.test.",
		"3.0.0.10.in-addr.arpa. 300 TXT x", "1.0.18.198.in-addr.arpa. 300 PTR mail.corp.test.")
	vpn := dnstest.NewUpstream(t, "1.0.9.10.in-addr.arpa. 300 PTR web.vpn.test.")
	s := start(t, c, upstreams(u), siteFirst, func(c *Config) {
		c.Forward.Domains = []forward.DomainConfig{{Domain: "9.10.in-addr.arpa", Servers: []string{vpn.Addr}}}
	})
	for _, network := range []string{"udp", "udp", "tcp"} { // forwarded, then cached
		for ip, want := range map[string]string{
			"10.0.0.1": "host1.corp.test.", "198.18.0.1": "mail.corp.test.", "10.9.0.1": "web.vpn.test.",
			"10.0.0.2": "unnamed.node.dc1.consul.", "10.0.0.3": "empty.node.dc1.consul.", "10.0.0.4": "NXDOMAIN",
		} {
			testutil.Equal(t, reverseOf(t, s, ip, network), want)
		}
	}
	testutil.Equal(t, reverseOf(t, start(t, c, upstreams(u)), "10.0.0.1"), "named.node.dc1.consul.")
}

func TestReverse_TheCatalogStandsIn(t *testing.T) {
	t.Parallel()
	const want = "n2.node.dc1.consul."
	for _, b := range []behaviour{dnstest.Silent, dnstest.Rcode(dns.RcodeRefused)} {
		u := dnstest.NewUpstream(t)
		u.Behave(b)
		s := start(t, sample(), upstreams(u), siteFirst, func(c *Config) { c.Forward.Timeout = time.Hour })
		testutil.Equal(t, reverseOf(t, s, "10.0.0.2"), want)
	}
	testutil.Equal(t, reverseOf(t, start(t, sample(), siteFirst), "10.0.0.2"), want)

	u := dnstest.NewUpstream(t)
	s := start(t, sample(), upstreams(u), siteFirst, func(c *Config) { c.Forward.StrictBogusPriv = true })
	testutil.Equal(t, reverseOf(t, s, "10.0.0.2"), want)
	testutil.Equal(t, u.Queries.Load(), int64(0))
}
