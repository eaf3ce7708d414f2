package store

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"bytes"
	"math"
	"os"
	"path/filepath"
	"runtime/metrics"
	"strconv"

	"berth"
	"berth/internal/datadir/disk"
	"berth/internal/dropin/consulsnap"
	"berth/store/archive"
	"berth/store/fsm"
)

// SnapshotSave writes an archive of this server's whole state.
func (s operations) SnapshotSave(_ context.Context, w io.Writer) error {
	// The state first goes to a file, because tar needs its length.
	f, err := s.dir.newScratch()
	if err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	defer f.Close()
	reader := s.state().Whole()
	if err := fsm.Write(f, reader); err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	return archive.Write(w, s.raft.SnapshotMeta(reader.Index(), size), f, size)
}

// SnapshotRestore replaces the whole state, on all servers, by the state of an archive. It runs on the leader, and checks the
// whole archive before it changes anything. The archive may be Consul's.
func (s operations) SnapshotRestore(ctx context.Context, r io.Reader) error {
	if !s.leads() {
		return berth.ErrNotLeader
	}
	if !s.restoring.TryLock() {
		return berth.Rejected("another snapshot is being restored: try again when that has ended")
	}
	defer s.restoring.Unlock()
	f, err := s.dir.newScratch()
	if err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	defer f.Close()
	u, err := unpack(r, f, freeMemory())
	if err == nil && u.consul != nil {
		err = s.convertConsul(&u, f)
	}
	if disk := new(fs.PathError); errors.As(err, &disk) || errors.Is(err, errNoRoom) {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	if err != nil {
		return berth.Invalid(fmt.Sprintf("failed to read snapshot file: %.500s", err))
	}
	if err := s.versions.mayRestore(ctx, io.NewSectionReader(f, 0, u.size)); err != nil {
		return err
	}
	mode := cmp.Or(s.state().Read().ACLSettings().Mode, berth.ACLOff)
	if u.consul != nil {
		s.duties.AwaitMembers()
	}
	s.editing.Lock() // an edit would overwrite the snapshot's roster before it is absorbed
	defer s.editing.Unlock()
	if err := s.raft.Restore(u.newest, u.size, io.NewSectionReader(f, 0, u.size)); err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	s.log.Info("state restored from a snapshot by an operator", "index", u.newest)
	if u.consul != nil {
		s.logConversion(u.consul.Report)
	}
	s.duties.SetMode(ctx, mode) // the snapshot may have another one
	s.duties.LookAgain()        // the restored catalog has other nodes
	if s.certs.roster() == nil && s.state().Read().Roster() != nil {
		s.log.Warn("the snapshot is of a cluster with host certificates: to let its hosts in, " +
			"run `berth operator certificates enable`")
	}
	if s.inPrimary() {
		_, err = s.settleRoster(ctx)
	}
	return err
}

// unpacked is the checked state of an archive.
type unpacked struct {
	newest uint64               // highest index
	size   int64                // bytes in the scratch file
	consul *consulsnap.Snapshot // nil for berth's own format
}

// unpack checks the state of an archive, and writes it to f unless it is Consul's.
func unpack(r io.Reader, f *scratch, memory uint64) (u unpacked, err error) {
	var index uint64
	meta, err := archive.Read(r, func(r io.Reader, size int64) (err error) {
		f.room /= 2 // raft makes a copy
		if err := f.fits(size); err != nil {
			return err
		}
		in := bufio.NewReader(r)
		if consulsnap.Detect(in) {
			// The guard sees only the rows; their tables are built afterwards.
			u.consul, err = consulsnap.Read(newMemoryGuard(in, memory/2))
			return err
		}
		u.size = size
		index, u.newest, err = fsm.Check(newMemoryGuard(io.TeeReader(in, f), memory), time.Now())
		return err
	})
	switch {
	case err != nil:
	case u.consul != nil:
		u.newest, err = meta.Index, checkConsul(u.consul, meta.Index)
	case meta.Index != index:
		err = fmt.Errorf("meta.json has the index %d, the state itself %d", meta.Index, index)
	}
	return u, err
}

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
func (d dataDir) newScratch() (*scratch, error) {
	f, err := os.CreateTemp(d.path, "scratch-*")
	if err != nil {
		return nil, err
	}
	s := &scratch{File: f, dir: filepath.Dir(f.Name())}
	free := uint64(0)
	if err = os.Remove(f.Name()); err == nil {
		free, _, err = disk.Space(s.dir)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	s.room = int64(min(free/2, math.MaxInt64))
	return s, nil
}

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
