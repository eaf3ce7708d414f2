package logoutput

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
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

// The fake clock is in the year 2000, whose times have fewer digits.
func TestLogFile_KeepsTheNewestWhileTheClockIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		c := options.Log{File: filepath.Join(dir, "berth.log"), RotateBytes: 1, RotateMaxFiles: 1}
		logTwice(t, c)
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, "berth-1700000000000000000.log"), nil, 0o600))
		logTwice(t, c)
		testutil.Equal(t, namesIn(t, dir), []string{"berth-1700000000000000002.log", "berth.log"})
	})
}
