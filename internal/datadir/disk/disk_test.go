package disk_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"berth/internal/datadir/disk"
	"berth/internal/testkit/testutil"
)

func TestReplace_WritesWhole_AndUsesWhatACrashLeft(t *testing.T) {
	name := filepath.Join(t.TempDir(), "new", "file")
	testutil.NoError(t, disk.Replace(name, []byte("one"), 0o600))
	testutil.NoError(t, os.WriteFile(name+".tmp", []byte("left by a crash"), 0o600))
	testutil.NoError(t, disk.Replace(name, []byte("two"), 0o600))
	b, err := os.ReadFile(name)
	testutil.NoError(t, err)
	testutil.Equal(t, string(b), "two")
	all, err := os.ReadDir(filepath.Dir(name))
	testutil.NoError(t, err)
	testutil.Equal(t, len(all), 1)
}

func TestFull_TellsWhatAnOperatorMends(t *testing.T) {
	for err, want := range map[error]bool{
		syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EROFS: true, syscall.EACCES: false, errors.New("other"): false,
	} {
		testutil.Equal(t, disk.Full(fmt.Errorf("write x: %w", &os.PathError{Op: "write", Path: "x", Err: err})), want)
	}
}
