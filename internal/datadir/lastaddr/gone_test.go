package lastaddr

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestGone(t *testing.T) {
	file := filepath.Join(t.TempDir(), "local.snapshot")
	testutil.Equal(t, len(Gone(file)), 0)
	text := "alive: a b 10.0.0.2:8301\nnot-alive: a b\nnot-alive: back\nalive: back 10.0.0.3:8301\nleave\nnot-alive: cu"
	testutil.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	testutil.Equal(t, Gone(file), []string{"a b"})
}

// Whatever precedes it, the last line about a member decides.
func FuzzGone(f *testing.F) {
	f.Add("not-alive: a\nalive: b 10.0.0.3:8301\nleave")
	f.Fuzz(func(t *testing.T, text string) {
		file := filepath.Join(t.TempDir(), "local.snapshot")
		testutil.NoError(t, os.WriteFile(file, []byte(text+"\nalive: a 10.0.0.2:8301\nnot-alive: b\n"), 0o644))
		if gone := Gone(file); slices.Contains(gone, "a") || !slices.Contains(gone, "b") {
			t.Errorf("gone: %q", gone)
		}
	})
}
