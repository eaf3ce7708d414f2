package daemon

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/daemon/options"
	"berth/internal/testkit/testutil"
)

func namesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	testutil.NoError(t, err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func logTwice(t *testing.T, c options.Log) {
	t.Helper()
	l, err := openLogFile(c)
	testutil.NoError(t, err)
	defer l.Close()
	for range 2 {
		_, err := l.Write([]byte("line\n"))
		testutil.NoError(t, err)
	}
}

func TestLogFile_RemovesOnlyItsOwnOldFiles(t *testing.T) {
	dir := t.TempDir()
	others := []string{"berth-20240101.log", "berth-audit.log", "berth-b-1700000000000000000.log"}
	for _, name := range append(others, "berth-1700000000000000000.log") {
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	logTwice(t, options.Log{File: filepath.Join(dir, "berth.log"), RotateBytes: 1, RotateMaxFiles: -1})
	testutil.Equal(t, namesIn(t, dir), append(others, "berth.log"))
}

// The link stands in for /dev/stdout.
func TestLogFile_RotatesOnlyRegularFiles(t *testing.T) {
	dir := t.TempDir()
	testutil.NoError(t, os.Symlink(os.DevNull, filepath.Join(dir, "device")))
	logTwice(t, options.Log{File: filepath.Join(dir, "device"), RotateDuration: time.Nanosecond})
	testutil.Equal(t, namesIn(t, dir), []string{"device"})
}

// usePIDFile writes the PID file and ends at once.
func usePIDFile(t *testing.T, path string) error {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	d := &daemon{cfg: loaded(t, "pid_file: "+path), log: testutil.Logger(t)}
	return d.keepPIDFile(ctx)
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
	defer reader.Close()
	testutil.NoError(t, usePIDFile(t, pipe))
	testutil.Equal(t, namesIn(t, dir), []string{"pipe"})
}
