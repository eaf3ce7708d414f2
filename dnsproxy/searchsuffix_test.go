package dnsproxy

import (
	"net/netip"
	"strings"
	"testing"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/testkit/testutil"
)

const (
	wildcardIP            = "192.0.2.80"
	hostIP, inContainerIP = "127.0.0.1", "172.17.0.9"
)

func withWildcard(t *testing.T, search string, change func(*Config, *dnstest.Upstream)) (*Server, *dnstest.Upstream) {
	c, u := sample(), dnstest.NewUpstream(t)
	c.add("n1", "pay", "10.1.1.1", 80, status("critical"))
	u.Behave(answerAll(wildcardIP, 0))
	return start(t, c, upstreams(u), searching(t, search), func(c *Config) { change(c, u) }), u
}

func expectFor(t *testing.T, s *Server, client, typ, want, names string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		if got := resultFor(t, s, client, name, typ); got != want {
			t.Errorf("%s %s for %s is %s, want %s", name, typ, client, got, want)
		}
	}
}

func TestTwin_CatalogNameWithASearchDomain(t *testing.T) {
	s, u := withWildcard(t, "short.consul Corp.Example. vpn.example", func(c *Config, u *dnstest.Upstream) {
		c.Zone.AltDomain = "sd.test"
		c.Forward.Domains = []forward.DomainConfig{{Domain: "vpn.example", Servers: []string{u.Addr}}}
	})
	for _, client := range []string{hostIP, inContainerIP} {
		for _, typ := range []string{"A", "AAAA", "SRV", "TXT", "HTTPS", "ANY"} {
			expectFor(t, s, client, typ, "NXDOMAIN", `pay.service.consul.corp.example PAY.short.Consul.corp.example
				gone.service.consul.corp.example blue.pay.service.dc2.consul.corp.example n1.node.consul.corp.example
				pay.service.sd.test.corp.example q.query.consul.corp.example consul.service.consul.corp.example
				_pay._tcp.service.consul.corp.example _pay._tcp.consul.corp.example pay.service.consul.vpn.example`)
		}
	}
	testutil.Equal(t, u.Queries.Load(), int64(0))
	for _, client := range []string{hostIP, inContainerIP} {
		expectFor(t, s, client, "A", wildcardIP, `consul.corp.example ui.consul.corp.example pay.corp.example
			service.consul.corp.example a.b.consul.corp.example _acme-challenge.ui.consul.corp.example
			_443._tcp.consul.corp.example pay.service.corp.example pay.service.myconsul.corp.example`)
	}
}

// A container's search list is not known, but the host's is.
func TestTwin_CatalogNameWithAContainersSearchDomain(t *testing.T) {
	s, _ := withWildcard(t, "corp.example", func(*Config, *dnstest.Upstream) {})
	for range 2 { // whoever asks first
		expectFor(t, s, hostIP, "A", wildcardIP, "pay.service.consul.other.example")
		expectFor(t, s, inContainerIP, "A", "NXDOMAIN", "pay.service.consul.other.example")
		expectFor(t, s, inContainerIP, "A", wildcardIP, "theirs.service.consul.other.example")
		expectFor(t, s, "169.254.53.1", "A", wildcardIP, "pay.service.consul.other.example") // the host, at its second server
	}
}

func TestSearchSuffix_TheOperatorsNamesStay(t *testing.T) {
	s, _ := withWildcard(t, "corp.example lan", func(c *Config, _ *dnstest.Upstream) {
		ip := []netip.Addr{netip.MustParseAddr("10.7.0.1")}
		c.Forward.Domains = []forward.DomainConfig{{Domain: "consul.corp.example", Servers: []string{"#"}}}
		c.Static.Hosts = map[string][]netip.Addr{"old.service.consul.lan": ip}
		c.Static.Addresses = map[string][]netip.Addr{"lan": ip}
	})
	for _, client := range []string{hostIP, inContainerIP} {
		expectFor(t, s, client, "A", wildcardIP, "pay.service.consul.corp.example")
		expectFor(t, s, client, "A", "10.7.0.1", "old.service.consul.lan")
		expectFor(t, s, client, "A", "NXDOMAIN", "pay.service.consul.lan")
	}
}
