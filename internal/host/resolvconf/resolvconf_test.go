package resolvconf

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"berth/internal/testkit/testutil"
)

func TestResolvConfAsSaved(t *testing.T) {
	const text = "nameserver 10.0.0.1\n# spare\nnameserver 10.0.0.2\nsearch a.example b.example\n"
	testutil.AsSaved(t, text, func(t *testing.T, saved string) {
		s := Parse([]byte(saved))
		testutil.Equal(t, fmt.Sprint(s.Servers), "[10.0.0.1 10.0.0.2]")
		testutil.Equal(t, s.Search, []string{"a.example", "b.example"})
		testutil.Equal(t, len(s.Other), 0)
	})
}

func TestParse_CommentsAndLongLines(t *testing.T) {
	s := Parse([]byte("# " + strings.Repeat("x", 1<<17) + "\nnameserver 10.0.0.1 # ours\nsearch a.lan # not b.lan\noptions edns0 ; rotate"))
	testutil.Equal(t, fmt.Sprint(s.Servers, s.Search, s.Options), "[10.0.0.1] [a.lan] [edns0]")
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("# a\nnameserver fe80::1%eth0\ndomain a ; b\noptions ndots:2\nsortlist 10.0.0.0\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		s := Parse(data)
		if again := Parse(s.Text()); len(again.Servers) < len(s.Servers) && utf8.Valid(data) && !bytes.Contains(data, []byte{0}) {
			t.Fatalf("%q has the servers %v, and %v after it was written", data, s.Servers, again.Servers)
		}
	})
}
