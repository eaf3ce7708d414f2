package testcluster

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth/internal/datadir/disk"
	"berth/internal/testkit/testutil"
)

const (
	memoryFS       = "/dev/shm"
	memoryNeeded   = 1 << 30
	scratchPattern = "berth-simulation-*"
)

// scratchDir prefers a file system in memory, where the thousands of syncs of a simulation cost nothing.
func scratchDir(t *testing.T) string {
	removeLeftovers()
	if free, _, err := disk.Space(memoryFS); err == nil && free >= memoryNeeded {
		if dir, err := os.MkdirTemp(memoryFS, scratchPattern); err == nil {
			t.Cleanup(func() { testutil.NoError(t, os.RemoveAll(dir)) })
			return dir
		}
	}
	return t.TempDir()
}

// removeLeftovers frees the memory of tests that were interrupted. No simulation takes an hour of real time.
func removeLeftovers() {
	dirs, _ := filepath.Glob(filepath.Join(memoryFS, scratchPattern)) // the pattern is valid
	for _, dir := range dirs {
		if info, err := os.Lstat(dir); err == nil && time.Since(info.ModTime()) > time.Hour {
			_ = os.RemoveAll(dir) // it may be another user's
		}
	}
}
