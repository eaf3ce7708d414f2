package resolve

import (
	"testing"

	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolved"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"
)

func TestSearchSuffix_OfALink(t *testing.T) {
	link := resolved.Link{Servers: []string{"127.0.0.1:1"}, Domains: []string{"VPN.example"}}
	s := newSite(&forward.Config{}, false, nil, []resolved.Link{link})
	testutil.Equal(t, s.search[string(newDomain("vpn.example").wire)], true)
}

func TestSite_PublicUpstreamsSeeNoPrivateNames(t *testing.T) {
	const public = "203.0.113.53:53"
	testutil.Equal(t, onLAN([]string{public, "10.0.0.2", "100.100.100.100"}),
		[]string{"10.0.0.2", "100.100.100.100"})
	s := newSite(&forward.Config{Upstreams: []string{public}}, false, nil, nil)
	for _, text := range []string{"nas", "lan", "3.0.7.10.in-addr.arpa", "printer.local"} {
		name, _ := wire.PackName(text)
		if _, ok := s.privateRule(name); ok {
			t.Errorf("%s is forwarded", text)
		}
	}
	r, _ := zoneOf(s.rules, newDomain("printer.local").wire)
	testutil.Equal(t, r == nil, true)
}
