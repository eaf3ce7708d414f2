package dnsproxy

import (
	"fmt"
	"testing"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/testkit/testutil"
)

// An answer of an upstream must not lead a public name to services on this host.
func TestForwarder_StopRebind(t *testing.T) {
	addrs := []struct {
		typ, addr      string
		local, private bool // emptied by
	}{
		{"A", "127.0.0.1", true, true}, {"A", "127.61.2.3", true, true}, {"A", "0.0.0.0", true, true}, {"A", "169.254.169.254", true, true},
		{"AAAA", "::1", true, true}, {"AAAA", "::", true, true}, {"AAAA", "fe80::1", true, true}, {"AAAA", "::ffff:127.0.0.1", true, true},
		{"AAAA", "64:ff9b::7f00:1", true, true}, {"AAAA", "64:ff9b::a9fe:a9fe", true, true},
		{"A", "10.1.2.3", false, true}, {"A", "192.168.1.1", false, true}, {"AAAA", "fd00::1", false, true}, {"AAAA", "64:ff9b::a00:1", false, true},
		{"A", "192.0.2.1", false, false}, {"AAAA", "2001:db8::1", false, false},
	}
	var lines []string
	for i, a := range addrs {
		for _, domain := range []string{"evil.test", "own.test", "bl.test"} {
			lines = append(lines, fmt.Sprintf("n%d.%s. 300 %s %s", i, domain, a.typ, a.addr))
		}
	}
	u := dnstest.NewUpstream(t, append(lines, "alias.evil.test. 300 CNAME n0.evil.test.")...)
	for _, mode := range []string{"", forward.RebindLocal, forward.RebindPrivate, forward.RebindOff} {
		s := start(t, sample(), upstreams(u), func(c *Config) {
			c.Forward.StopRebind = mode
			c.Forward.Domains = []forward.DomainConfig{{Domain: "own.test", Servers: []string{u.Addr}}, {Domain: "bl.test", Servers: []string{"#"}}}
		})
		for i, a := range addrs {
			blocked := a.local && mode != forward.RebindOff || a.private && mode == forward.RebindPrivate
			for domain, want := range map[string]int{"evil.test": map[bool]int{false: 1}[blocked], "own.test": 1, "bl.test": 1} {
				if got := ask(t, s, fmt.Sprintf("n%d.%s", i, domain), a.typ); len(got.Answer) != want {
					t.Errorf("stop_rebind %q: %s for %s: %d records, want %d", mode, a.addr, domain, len(got.Answer), want)
				}
			}
		}
		if got := ask(t, s, "alias.evil.test", "A"); mode != forward.RebindOff && len(got.Answer) > 0 {
			t.Errorf("stop_rebind %q: an alias leads to %v", mode, got.Answer)
		}
		testutil.Equal(t, len(ask(t, s, "localhost", "A").Answer), 1)
	}
}
