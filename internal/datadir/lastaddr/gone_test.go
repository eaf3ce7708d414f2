package lastaddr

import (
	"os"
	"path/filepath"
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
