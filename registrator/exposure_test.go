package registrator

import (
	"net/netip"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/registrator/labels"
)

func addrs(list string) (out []netip.Addr) {
	for text := range strings.FieldsSeq(list) {
		out = append(out, netip.MustParseAddr(text))
	}
	return out
}

func TestPublicAddrs_OnlyBesideAPrivateClusterAddress(t *testing.T) {
	bridges := func() []netip.Addr { return addrs("172.17.0.1 2001:db8:d::1") }
	for name, c := range map[string]struct{ node, host, want string }{
		"a rented server":       {"10.0.0.2", "127.0.0.1 203.0.113.5 10.0.0.2 fe80::1 2001:db8::5", "203.0.113.5 2001:db8::5"},
		"a VPN":                 {"100.64.0.2", "203.0.113.5 100.64.0.2", "203.0.113.5"},
		"a bridge's address":    {"10.0.0.2", "10.0.0.2 172.17.0.1 2001:db8:d::1", ""},
		"a public cluster":      {"203.0.113.5", "203.0.113.5 10.0.0.2", ""},
		"another host's engine": {"10.0.0.9", "203.0.113.5 10.0.0.2", ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := publicAddrs(netip.MustParseAddr(c.node), addrs(c.host), bridges)
			testutil.Equal(t, append([]netip.Addr(nil), got...), addrs(c.want))
		})
	}
}

func TestExposureHints_FollowTheBindings(t *testing.T) {
	const v4, v6 = "203.0.113.5", "2001:db8::5"
	web, dns := labels.Port{Number: 8080, Proto: "tcp"}, labels.Port{Number: 53, Proto: "udp"}
	type bindings = map[labels.Port][]labels.Socket
	on := func(ips string, number int, proto string) (list []labels.Socket) {
		for _, ip := range addrs(ips) {
			list = append(list, labels.Socket{IP: ip, Port: labels.Port{Number: number, Proto: proto}})
		}
		return list
	}
	everywhere := bindings{web: on("0.0.0.0 ::", 80, "tcp")}
	for name, c := range map[string]struct {
		ports, wanted bindings
		public        string
		begins, ends  string // both "": no hint
	}{
		"fixed":  {everywhere, everywhere, v6 + " " + v4, "port 80 is also open on the public address " + v4, "-p 10.0.0.2:80:8080"},
		"random": {everywhere, nil, v4, "port 80 is", "-p 10.0.0.2::8080"},
		"IPv6":   {everywhere, nil, v6, "port 80 is also open on the public address " + v6, "::8080"},
		"two ports": {bindings{web: everywhere[web], dns: on("0.0.0.0", 53, "udp")}, nil, v4,
			"port 53/udp and 1 more are", "::53/udp"},
		"named":             {bindings{web: on("10.0.0.2 "+v4, 80, "tcp")}, nil, v4, "port 80 is", "::8080"},
		"Podman's wildcard": {bindings{web: {{Port: web}}}, nil, v4, "port 8080 is", "::8080"},
		"private":           {ports: bindings{web: on("10.0.0.2 127.0.0.1", 80, "tcp")}, public: v4},
		"other family":      {ports: bindings{web: on("0.0.0.0", 80, "tcp")}, public: v6},
		"only exposed":      {ports: bindings{web: nil}, public: v4},
		"no public address": {ports: everywhere},
	} {
		n := &labels.Networking{Ports: c.ports, Wanted: c.wanted}
		got := strings.Join(exposureHints(n, netip.MustParseAddr("10.0.0.2"), addrs(c.public)), "\n")
		if (got == "") != (c.begins == "") || !strings.HasPrefix(got, c.begins) || !strings.HasSuffix(got, c.ends) {
			t.Errorf("%s: got %q, want %q ... %q", name, got, c.begins, c.ends)
		}
	}
}
