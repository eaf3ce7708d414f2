package forward

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

var simpleConfig = CacheConfig{MinTTL: 5 * time.Second, MaxTTL: time.Hour, MaxNeg: 15 * time.Minute}

func simpleQuery() *wire.Query {
	q := wire.NewQuery([]byte("\x03www\x04test\x00"), dns.TypeA)
	q.Limit = dns.MinMsgSize
	return q
}

// simpleCases are responses to simpleQuery.
func simpleCases() (simple, other map[string][]byte) {
	question := dnstest.Question("www.test", dns.TypeA, 1)
	const a = "\xc0\x0c\x00\x01\x00\x01\x00\x00\x01\x2c\x00\x04\xc0\x00\x02\x01"
	soa := func(names string) []byte {
		data := names + strings.Repeat("\x00\x00\x00\x3c", 5)
		return dnstest.Packet(0x8183, [4]uint16{1, 0, 1}, question,
			"\xc0\x10\x00\x06\x00\x01\x00\x00\x01\x2c", string(wire.Put16(nil, uint16(len(data)))), data)
	}
	simple = map[string][]byte{
		"addresses": dnstest.Packet(0x81a0, [4]uint16{1, 2}, question, a, a),
		"with OPT":  dnstest.Packet(0x8180, [4]uint16{1, 1, 0, 1}, question, a, dnstest.OptRR),
		"negative":  soa("\x02ns\xc0\x10\x04host\xc0\x26"),
	}
	const badVersion = "\x00\x00\x29\x04\xd0\x01\x00\x00\x00\x00\x00"
	return simple, map[string][]byte{
		"truncated":         dnstest.Packet(0x8380, [4]uint16{1, 1}, question, a),
		"another owner":     dnstest.Packet(0x8180, [4]uint16{1, 1}, question, "\xc0\x10"+a[2:]),
		"missing record":    dnstest.Packet(0x8180, [4]uint16{1, 2}, question, a),
		"extended rcode":    dnstest.Packet(0x8180, [4]uint16{1, 1, 0, 1}, question, a, badVersion),
		"pointer to the ID": soa("\xc0\x00\x00"),
		"pointer to a TTL":  soa("\xc0\x20\x00"),
		"pointer loop":      soa("\x01x\xc0\x26\x00"),
		"name too long":     soa(strings.Repeat("\x01x", 125) + "\xc0\x10\x00"),
	}
}

func TestSimpleEntry_TakesOnlySimpleResponses(t *testing.T) {
	simple, other := simpleCases()
	for want, cases := range map[bool]map[string][]byte{true: simple, false: other} {
		for name, msg := range cases {
			if got := simpleEntry(simpleQuery(), msg, &simpleConfig) != nil; got != want {
				t.Errorf("%s: taken is %v", name, got)
			}
		}
	}
}

// Whatever simpleEntry takes, the library takes too, and clients get the same from both.
func FuzzSimpleEntry(f *testing.F) {
	simple, other := simpleCases()
	for _, cases := range []map[string][]byte{simple, other} {
		for _, msg := range cases {
			f.Add(msg, false)
		}
	}
	f.Fuzz(func(t *testing.T, msg []byte, do bool) {
		q := simpleQuery()
		if q.DO, q.EDNS = do, do; len(msg) < q.End() {
			return
		}
		msg = slices.Clip(slices.Clone(msg))
		msg[4], msg[5] = 0, 1
		copy(msg[wire.HeaderLen:], dnstest.Question("www.test", dns.TypeA, 1))
		got := simpleEntry(q, msg, &simpleConfig)
		if got == nil {
			return
		}
		var m dns.Msg
		testutil.NoError(t, m.Unpack(msg))
		want, err := newEntry(q, &m, &simpleConfig)
		testutil.NoError(t, err)
		describe := func(e *entry) string {
			reply, cut := e.write(q, nil, 1, false)
			testutil.NoError(t, m.Unpack(reply))
			return fmt.Sprint(&m, cut, e.life, e.ad, e.proof, e.turns)
		}
		testutil.Equal(t, describe(got), describe(want))
	})
}
