package forward

import (
	"slices"
	"testing"

	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// endpoints maps spellings to addresses; "" is an error.
var endpoints = map[string]string{
	"fd77::1#5353":          "[fd77::1]:5353",
	"fd77::#53":             "[fd77::]:53",
	"fd77::1#15353":         "[fd77::1]:15353",
	"[fd77::1]#5353":        "[fd77::1]:5353",
	"fd77::1:5353":          "[fd77::1:5353]:53",
	"fe80::1%eth0#5353":     "[fe80::1%eth0]:5353",
	"fd77::1#5353@fd77::2":  "[fd77::1]:5353@fd77::2",
	"::ffff:192.0.2.1#5353": "192.0.2.1:5353",
	"192.0.2.1#5353":        "192.0.2.1:5353",
	"fd77::1#":              "",
	"fd77::1#0":             "",
	"fd77::1#abc":           "",
	"fd77::1#65536":         "",
	"fd77::1#53#53":         "",
	"[fd77::1]:53#54":       "",
	"fe80::1%eth0:5353":     "",
}

func TestParseEndpoint_Ports(t *testing.T) {
	for text, want := range endpoints {
		e, err := ParseEndpoint(text)
		if (err != nil) != (want == "") || err == nil && e.String() != want {
			t.Errorf("%s: got %v, %v; want %q", text, e, err, want)
		}
	}
}

func FuzzParseEndpoint(f *testing.F) {
	for text := range endpoints {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if e, err := ParseEndpoint(text); err == nil {
			again, err := ParseEndpoint(e.String())
			testutil.NoError(t, err)
			testutil.Equal(t, again, e)
		}
	})
}

// Whatever arrives, a bare header has the query's ID and never becomes an answer.
func FuzzRetryHeader(f *testing.F) {
	q := wire.NewQuery([]byte("\x01a\x04test\x00"), dns.TypeA)
	sent := form{size: wire.MaxUDP}.pack(q)
	copy(sent, "id")
	asked := &try{f: &Forwarder{log: testutil.Logger(f), cache: newCache(CacheConfig{})}, q: q}
	for _, start := range []string{"id\x80\x00", "id\x80\x01", "id\x80\x03", "id\x82\x03", "no\x80\x05"} {
		f.Add(append([]byte(start), make([]byte, 8)...))
		f.Add(append([]byte(start), sent[4:15]...))
	}
	f.Fuzz(func(t *testing.T, msg []byte) {
		bare := len(msg) < q.End() || wire.Get16(msg, 4) == 0
		if r := asked.parse(sent, slices.Clone(msg)); r != nil && bare {
			testutil.Equal(t, string(msg[:2]), "id")
			if _, err := asked.entry(r); err == nil {
				t.Fatalf("%x became an answer", msg)
			}
		}
	})
}
