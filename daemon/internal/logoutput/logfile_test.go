package logoutput

import (
	"os"
	"path/filepath"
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
	defer func() { _ = l.Close() }()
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
