package forward

import (
	"slices"
	"strings"
	"testing"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// FuzzEntry makes cache entries from any answer of an upstream and writes replies from them.
func FuzzEntry(f *testing.F) {
	q0 := dnstest.Question("www.test", dns.TypeA, 1)
	a := "\xc0\x0c\x00\x01\x00\x01\x00\x00\x01\x2c\x00\x04\xc0\x00\x02\x01"
	f.Add(dnstest.Packet(0x8180, [4]uint16{1, 2}, q0, a, a))
	f.Add(dnstest.Packet(0x8183, [4]uint16{1, 0, 1}, q0, "\xc0\x10\x00\x06\x00\x01\x00\x00\x01\x2c\x00\x18\x00\x00", strings.Repeat("\x01", 22)))
	f.Add(dnstest.Packet(0x8180, [4]uint16{1, 2, 0, 1}, q0, "\xc0\x0c\x00\x05\x00\x01\x00\x00\x01\x2c\x00\x04\x01x\xc0\x10", "\xc0\x26\x00\x01\x00\x01\x00\x00\x01\x2c\x00\x04\xc0\x00\x02\x01", dnstest.OptRR))
	cfg := CacheConfig{MaxTTL: 3600e9, MaxNeg: 900e9}
	f.Fuzz(func(t *testing.T, msg []byte) {
		query0 := dnstest.Packet(0x0100, [4]uint16{1, 0, 0, 1}, q0, dnstest.OptRR)
		var q wire.Query
		q.Parse(query0)
		if len(msg) < q.End() {
			return
		}
		r := (&try{q: &q}).parse(append(msg[:2:2], query0[2:]...), slices.Clone(msg))
		if r == nil {
			return
		}
		e := newEntry(&q, r, &cfg)
		if e == nil {
			return
		}
		for _, limit := range []int{512, 600, 1232, dns.MaxMsgSize} {
			q.Limit = limit
			reply, _ := e.write(&q, make([]byte, 0, dns.MaxMsgSize), 1, false)
			if len(reply) > limit {
				t.Fatalf("%d bytes, limit %d", len(reply), limit)
			}
			got := records.Parse(reply, q.End())
			if got == nil || len(got.Answer) != int(wire.Get16(reply, 6)) || len(got.Additional)+1 != int(wire.Get16(reply, 10)) {
				t.Fatalf("reply does not parse\nfrom %x\nis   %x", msg, reply)
			}
			e.hits.Add(1)
		}
	})
}
