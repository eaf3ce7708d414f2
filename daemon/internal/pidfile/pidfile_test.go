package pidfile

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
)

// usePIDFile writes the PID file and ends at once.
func usePIDFile(t *testing.T, path string) error {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return Keep(ctx, path, testutil.Logger(t))
}

func TestPIDFile_ReplacesOnlyAPID(t *testing.T) {
	for text, stale := range map[string]bool{"": true, "4711\n": true, "\x00\x00\x00": true, "server: true\n": false} {
		path := filepath.Join(t.TempDir(), "pid")
		testutil.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		err := usePIDFile(t, path)
		left, gone := os.ReadFile(path)
		if stale && (err != nil || gone == nil) {
			t.Errorf("%q: got %v, and %q is left", text, err, left)
		}
		if !stale && (err == nil || !strings.Contains(err.Error(), "choose another") || string(left) != text) {
			t.Errorf("%q: got %v, and %q is left", text, err, left)
		}
	}
}

// The pipe stands in for /dev/null.
func TestPIDFile_RemovesOnlyRegularFiles(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	testutil.NoError(t, syscall.Mkfifo(pipe, 0o600))
	reader, err := os.OpenFile(pipe, os.O_RDWR, 0)
	testutil.NoError(t, err)
	defer func() { _ = reader.Close() }()
	testutil.NoError(t, usePIDFile(t, pipe))
	_, err = os.Lstat(pipe)
	testutil.NoError(t, err)
}
