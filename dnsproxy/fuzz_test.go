package dnsproxy

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"unicode"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// FuzzRespond sends any packet through all that answers without waiting. A reply must parse,
// fit, and belong to the packet.
func FuzzRespond(f *testing.F) {
	for _, p := range dnstest.Queries() {
		f.Add(p)
	}
	c := sample()
	s, err := New(Config{
		Logger: slog.New(slog.DiscardHandler), View: c.view, Access: AccessConfig{RRLPerSecond: -1},
		Zone:   ZoneConfig{AltDomain: "alt.example", Zones: []string{"service.consul"}, NodeMetaTXT: true},
		Static: StaticConfig{CNAMEs: map[string]string{"a.test": "b.test"}, TXTs: map[string][]string{"t.test": {"x"}}},
	})
	if err != nil {
		f.Fatal(err)
	}
	s.listeners.bound = nil
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, client := range []string{"127.0.0.1:53", "10.0.0.1:53", "8.8.8.8:53"} {
			for _, tcp := range []bool{false, true} {
				q := &wire.Query{Src: netip.MustParseAddrPort(client), TCP: tcp}
				reply, _ := s.handle(q, raw, make([]byte, 0, dns.MaxMsgSize), s.stats.reader())
				if len(s.stats.readers) > 1000 {
					s.stats.readers = nil
				}
				if reply == nil {
					continue
				}
				if len(reply) > q.Limit {
					t.Fatalf("%d bytes, limit %d", len(reply), q.Limit)
				}
				var m dns.Msg
				if err := m.Unpack(reply); err != nil {
					t.Fatalf("reply does not parse: %v\n%x", err, reply)
				}
				if m.Id != wire.Get16(raw, 0) || !m.Response {
					t.Fatal("reply to something else")
				}
				if client[0] == '8' && len(reply) > len(raw) {
					t.Fatalf("%d bytes to a stranger who sent %d", len(reply), len(raw))
				}
				if m.Rcode == dns.RcodeSuccess && len(m.Answer) == 0 && !m.Truncated && len(m.Ns) == 0 {
					t.Fatalf("nothing at all: %v", &m)
				}
			}
		}
	})
}

// FuzzFiles reads any hosts file and resolv.conf.
func FuzzFiles(f *testing.F) {
	f.Add([]byte("127.0.0.1 localhost # x\n::1 a b c\nnameserver 1.2.3.4\nnameserver fe80::1%eth0"))
	for _, zone := range []string{"eth0\x00", "#\x00", "eth0#5353", "eth0@if7", "eth0@::2%eth1"} {
		f.Add([]byte("nameserver fe80::1%" + zone))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		list, _ := parseHosts(data)
		resolve.NewStatic(&resolve.StaticOptions{Expand: "lan"}, list)
		for _, ap := range nameservers(data) {
			e, err := forward.ParseEndpoint(ap)
			if err != nil || e.AddrPort.String() != ap || strings.ContainsFunc(ap, unicode.IsControl) {
				t.Fatalf("the forwarder reads the upstream %q as %q: %v", ap, e, err)
			}
		}
	})
}
