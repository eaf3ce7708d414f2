//go:build churn

package daemon_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

// usage is what the agents of a simulation hold.
type usage struct{ heapBytes, goroutines, descriptors, files, logBytes, fileBytes int }

// measureUsage also writes a heap profile with this name, which `go test -artifacts` keeps.
func (c *cluster) measureUsage(dir, name string) usage {
	u := usage{goroutines: runtime.NumGoroutine()}
	for range 60 { // the lowest count is without periodic work
		time.Sleep(time.Second)
		synctest.Wait()
		u.goroutines = min(u.goroutines, runtime.NumGoroutine())
	}
	descriptors, err := os.ReadDir("/dev/fd")
	testutil.NoError(c.t, err)
	u.descriptors = len(descriptors)
	for _, h := range c.hosts() {
		testutil.NoError(c.t, filepath.Walk(h.dir, func(path string, info fs.FileInfo, err error) error {
			if err != nil || info.IsDir() {
				return err
			}
			u.files++
			if strings.HasSuffix(path, "journal") || strings.HasSuffix(path, ".wal") {
				u.logBytes += int(info.Size())
			} else {
				u.fileBytes += int(info.Size())
			}
			return nil
		}))
	}
	runtime.GC()
	runtime.GC() // a sync.Pool is empty after two collections
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	u.heapBytes = int(memory.HeapAlloc)

	profile, err := os.Create(filepath.Join(dir, name+".heap"))
	testutil.NoError(c.t, err)
	testutil.NoError(c.t, errors.Join(pprof.WriteHeapProfile(profile), profile.Close()))
	c.t.Logf("%s lives: %+v", name, u)
	return u
}

func (u usage) requireLevel(t *testing.T, before usage, lives int) {
	for _, m := range []struct {
		what            string
		growth, allowed int
	}{
		{"bytes of live heap", u.heapBytes - before.heapBytes, 50 * lives}, // small caches and raft segments vary by half of that
		{"goroutines", u.goroutines - before.goroutines, 10},
		{"open descriptors", u.descriptors - before.descriptors, 5},
		{"files", u.files - before.files, 5},
		{"bytes in logs", u.logBytes - before.logBytes, 7 << 20}, // five journals and two raft segments of 1 MiB come and go
		{"bytes in other files", u.fileBytes - before.fileBytes, 50 * lives},
	} {
		if m.growth > m.allowed {
			t.Errorf("%d further lives have left %d more %s, want %d at most", lives, m.growth, m.what, m.allowed)
		}
	}
}
