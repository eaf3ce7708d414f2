package labels

import (
	"net/netip"
	"testing"
)

func TestBehind(t *testing.T) {
	n := Network{Name: "app", IPv4: ParseAddr("172.18.0.2"), IPv6: ParseAddr("fd00::2"), Gateway: ParseAddr("172.18.0.1")}
	outer := Port{8080, "tcp"}
	network := &Networking{Networks: []Network{n}, Ports: map[Port][]Socket{
		{80, "tcp"}: {{netip.IPv4Unspecified(), outer}, {netip.IPv6Unspecified(), outer}},
	}}
	all := func(netip.Addr) bool { return true }
	const v4 = "192.0.2.1:8080"
	for name, c := range map[string]struct {
		host            Host
		published, want string
	}{
		"IPv4":             {Host{Has: all}, v4, "172.18.0.2:80"},
		"IPv6":             {Host{Has: all}, "[2001:db8::1]:8080", "[fd00::2]:80"},
		"another port":     {Host{Has: all}, "192.0.2.1:80", ""},
		"rootless":         {Host{Has: all, Rootless: true}, v4, ""},
		"remote engine":    {Host{Has: func(a netip.Addr) bool { return a == n.Gateway }}, v4, ""},
		"virtual machine":  {Host{Has: func(a netip.Addr) bool { return a != n.Gateway }}, v4, ""},
		"the same network": {Host{Self: network}, v4, "172.18.0.2:80"},
		"another network":  {Host{Has: all, Self: &Networking{}}, v4, ""},
	} {
		c.host.IPv4, c.host.IPv6 = ParseAddr("192.0.2.1"), ParseAddr("2001:db8::1")
		if got := (&locator{net: network, host: c.host}).behind(c.published); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
