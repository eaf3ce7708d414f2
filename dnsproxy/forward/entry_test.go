package forward

import (
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// BenchmarkEntry measures the way from a response with two CNAME records to its entry.
func BenchmarkEntry(b *testing.B) {
	const fields = "\x00\x01\x00\x00\x01\x2c\x00"
	msg := dnstest.Packet(0x8180, [4]uint16{1, 3, 0, 1}, dnstest.Question("www.test", dns.TypeA, 1),
		"\xc0\x0c\x00\x05"+fields+"\x07\x04edge\xc0\x10", "\xc0\x26\x00\x05"+fields+"\x05\x02eu\xc0\x26",
		"\xc0\x39\x00\x01"+fields+"\x04\xc0\x00\x02\x01", dnstest.OptRR)
	q, cfg := wire.NewQuery([]byte("\x03www\x04test\x00"), dns.TypeA), &CacheConfig{MaxTTL: time.Hour}
	b.ReportAllocs()
	for b.Loop() {
		if e := newEntry(q, records.Parse(msg, q.End()), cfg); e.an != 3 {
			b.Fatal(e.an)
		}
	}
}
