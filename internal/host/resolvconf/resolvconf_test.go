package resolvconf

import (
	"fmt"
	"testing"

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
