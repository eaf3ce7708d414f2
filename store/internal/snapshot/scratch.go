package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime/metrics"
	"strconv"

	"berth/internal/datadir/disk"
)

// scratch is a temporary file without a name, so that it does not remain after a crash. It uses at most half of the free
// space of its disk.
type scratch struct {
	*os.File
	dir  string
	room int64 // bytes that may still be written
}

// errNoRoom says that this host has no space for a snapshot. The snapshot itself may be good.
var errNoRoom = errors.New("no room")

// newScratch makes a file in the data directory; for a store in memory, in the system's directory for temporary files.
func newScratch(dir string) (*scratch, error) {
	f, err := os.CreateTemp(dir, "scratch-*")
	if err != nil {
		return nil, err
	}
	s := &scratch{File: f, dir: filepath.Dir(f.Name())}
	free := uint64(0)
	if err = os.Remove(f.Name()); err == nil {
		free, _, err = disk.Space(s.dir)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	s.room = int64(min(free/2, math.MaxInt64))
	return s, nil
}

// close frees the space. Nothing that was written has to last.
func (s *scratch) close() { _ = s.File.Close() }

func (s *scratch) Write(p []byte) (int, error) {
	if err := s.fits(int64(len(p))); err != nil {
		return 0, err
	}
	n, err := s.File.Write(p)
	s.room -= int64(n)
	return n, err
}

// fits checks that n more bytes may be written.
func (s *scratch) fits(n int64) error {
	if n > s.room {
		return fmt.Errorf("%w: %d MiB more are needed on the disk of %s, only %d MiB are left: free some space", errNoRoom, n>>20, s.dir, s.room>>20)
	}
	return nil
}

// memoryGuard stops a read when the state needs more than a third of the free memory. A state can need a hundred times as
// many bytes in memory as in an archive.
type memoryGuard struct {
	io.Reader
	start, most uint64
}

func newMemoryGuard(r io.Reader, free uint64) *memoryGuard {
	return &memoryGuard{r, liveHeap(), free / 3}
}

func (g *memoryGuard) Read(p []byte) (int, error) {
	if live := liveHeap(); live > g.start+g.most {
		return 0, fmt.Errorf("%w: the state needs more than %d MiB of memory, a third of what is free", errNoRoom, g.most>>20)
	}
	return g.Reader.Read(p)
}

// liveHeap is what the garbage collector left at its last run.
func liveHeap() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

// freeMemory is how much memory this process can still get from the host and within the limit of its container. If neither
// is known, it is one gigabyte.
func freeMemory() uint64 {
	free := uint64(math.MaxUint64)
	if b, err := os.ReadFile("/proc/meminfo"); err == nil {
		_, rest, _ := bytes.Cut(b, []byte("MemAvailable:"))
		if f := bytes.Fields(rest); len(f) > 0 {
			if kib, err := strconv.ParseUint(string(f[0]), 10, 64); err == nil {
				free = kib << 10
			}
		}
	}
	for _, name := range []string{"memory.max", "memory/memory.limit_in_bytes"} {
		b, err := os.ReadFile(filepath.Join("/sys/fs/cgroup", name))
		if err != nil {
			continue
		}
		if limit, err := strconv.ParseUint(string(bytes.TrimSpace(b)), 10, 64); err == nil { // else there is none
			free = min(free, limit-min(limit, liveHeap()))
		}
	}
	if free == math.MaxUint64 {
		return 1 << 30
	}
	return free
}
