package consensus

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/crc64"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"berth/internal/datadir/disk"
)

// snapshots are the library's, with a checksum of the metadata. The library has only a checksum of the state, and would accept
// a wrong index or server. The library only writes them: it cannot be opened on a read-only disk.
type snapshots struct {
	disk *storage
	dir  string
	made atomic.Uint64 // since the start

	opening sync.Mutex // the library tests the directory with a file of a fixed name

	newest atomic.Pointer[Position] // nil if there is none

	damaged *damagedSnapshot // the newest one that check found
	checked *openSnapshot    // the one that check has read; the next Open gives it
}

type damagedSnapshot struct {
	damageError
	id   string
	upTo uint64
}

type openSnapshot struct {
	meta  *raft.SnapshotMeta
	state io.ReadCloser
}

const (
	keptSnapshots = 2
	sumPrefix     = "crc32c "
)

func openSnapshots(d *storage) (*snapshots, error) {
	s := &snapshots{disk: d, dir: d.path("snapshots")}
	unfinished, _ := filepath.Glob(filepath.Join(s.dir, "*.tmp")) // the pattern is well-formed
	for _, f := range unfinished {
		_ = os.RemoveAll(f) // what cannot be removed is passed over
	}
	if err := os.MkdirAll(s.dir, 0o755); err != nil {
		return nil, fmt.Errorf("open raft snapshots in %s: %w", s.dir, err)
	}
	return s, nil
}

// Create begins a snapshot.
func (s *snapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, confIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	s.opening.Lock()
	files, err := raft.NewFileSnapshotStoreWithLogger(s.disk.opt.Dir, keptSnapshots, s.disk.lib)
	s.opening.Unlock()
	if err != nil {
		return nil, err
	}
	sink, err := files.Create(v, index, term, c, confIndex, t)
	if err != nil {
		return nil, err
	}
	return &snapshotSink{SnapshotSink: sink, s: s, upTo: Position{term, index}, conf: c}, nil
}

type snapshotSink struct {
	raft.SnapshotSink
	s    *snapshots
	upTo Position
	conf raft.Configuration
	done bool
}

// Close finishes the snapshot. The library may call it twice.
func (k *snapshotSink) Close() error {
	if k.done {
		return nil
	}
	if err := k.SnapshotSink.Close(); err != nil {
		return err
	}
	k.done = true
	k.s.made.Add(1)
	if err := k.s.seal(k.ID()); err != nil {
		return err
	}
	k.s.noteNewest(k.upTo)
	_, r := k.s.disk.rec.now()
	if k.upTo.Before(r.last) { // the log may have a newer configuration
		return nil
	}
	if err := k.s.disk.configured(k.conf, k.upTo); err != nil {
		return err
	}
	if r.last.Before(k.upTo) { // never for this server's own, while its log may grow
		k.s.disk.reachedTo(k.upTo)
	}
	return nil
}

// noteNewest keeps the later position: a slow snapshot of this server may end after one of the leader.
func (s *snapshots) noteNewest(upTo Position) {
	for old := s.newest.Load(); old == nil || old.Before(upTo); old = s.newest.Load() {
		s.newest.CompareAndSwap(old, &upTo)
	}
}

// newestIndex is 0 if there is no snapshot.
func (s *snapshots) newestIndex() uint64 { return cmp.Or(s.newest.Load(), new(Position)).Index }

func (s *snapshots) metaFile(id string) string { return filepath.Join(s.dir, id, "meta.json") }

// seal adds a line with the checksum to the metadata. If a crash comes before, the snapshot counts as one of an older version.
func (s *snapshots) seal(id string) error {
	b, err := os.ReadFile(s.metaFile(id))
	if err != nil {
		return fmt.Errorf("finish snapshot: %w", err)
	}
	b = bytes.TrimSpace(b)
	b = fmt.Appendf(b, "\n%s%08x\n", sumPrefix, crc32.Checksum(b, castagnoli))
	return disk.Replace(s.metaFile(id), b, 0o600)
}

// snapshotMeta is the library's meta.json.
type snapshotMeta struct {
	raft.SnapshotMeta
	CRC []byte // CRC-64/ECMA of state.bin
}

// readMeta reads and checks the metadata of a snapshot.
func (s *snapshots) readMeta(id string) (*snapshotMeta, error) {
	b, err := os.ReadFile(s.metaFile(id))
	if err != nil {
		return nil, err
	}
	text, sum, ok := strings.Cut(strings.TrimSpace(string(b)), "\n")
	if ok && sum != fmt.Sprintf("%s%08x", sumPrefix, crc32.Checksum([]byte(text), castagnoli)) {
		return nil, errors.New("the checksum does not match")
	}
	meta := new(snapshotMeta)
	if err := json.Unmarshal([]byte(text), meta); err != nil {
		return nil, err
	}
	if meta.Version < raft.SnapshotVersionMin || meta.Version > raft.SnapshotVersionMax {
		return nil, fmt.Errorf("its version %d is not known", meta.Version)
	}
	return meta, nil
}

// snapshotName is what the name of a snapshot's directory says.
type snapshotName struct {
	id   string
	upTo Position
	ms   uint64
}

// names lists the finished snapshots, newest first.
func (s *snapshots) names() (all []snapshotName, err error) {
	found, err := os.ReadDir(s.dir)
	for _, f := range found {
		x := snapshotName{id: f.Name()}
		n, _ := fmt.Sscanf(x.id, "%d-%d-%d", &x.upTo.Term, &x.upTo.Index, &x.ms)
		if n == 3 && !strings.HasSuffix(x.id, ".tmp") {
			all = append(all, x)
		}
	}
	slices.SortFunc(all, func(a, b snapshotName) int {
		return cmp.Or(cmp.Compare(b.upTo.Term, a.upTo.Term), cmp.Compare(b.upTo.Index, a.upTo.Index), cmp.Compare(b.ms, a.ms))
	})
	return all, err
}

// List returns the usable snapshots, newest first.
func (s *snapshots) List() (usable []*raft.SnapshotMeta, err error) {
	all, err := s.names()
	for _, x := range all {
		if meta, err := s.readMeta(x.id); err == nil && (s.damaged == nil || x.id != s.damaged.id) {
			usable = append(usable, &meta.SnapshotMeta)
		}
	}
	return usable, err
}

// Open returns a snapshot after comparing its state with the checksum. The first call, at the start, is for the snapshot that
// check has just read, so Open does not read it again.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if c := s.checked; c != nil {
		s.checked = nil
		if c.meta.ID == id {
			return c.meta, c.state, nil
		}
		c.state.Close()
	}
	return s.read(id)
}

// read checks a whole snapshot, and opens its state.
func (s *snapshots) read(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, err := s.readMeta(id)
	if err != nil {
		return nil, nil, fmt.Errorf("meta.json: %w", err)
	}
	f, err := os.Open(filepath.Join(s.dir, id, "state.bin"))
	if err != nil {
		return nil, nil, err
	}
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	if _, err = io.Copy(sum, f); err == nil && !bytes.Equal(sum.Sum(nil), meta.CRC) {
		err = errors.New("state.bin: the checksum does not match")
	}
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return &meta.SnapshotMeta, struct {
		io.Reader
		io.Closer
	}{bufio.NewReader(f), f}, nil
}

func (s *snapshots) close() {
	if s.checked != nil {
		s.checked.state.Close()
		s.checked = nil
	}
}

// check reads the snapshots, newest first, until one is undamaged.
func (s *snapshots) check() (upTo Position, conf *raft.Configuration, err error) {
	s.damaged = nil
	all, err := s.names()
	if err != nil {
		return upTo, nil, err
	}
	for _, x := range all {
		meta, err := s.whole(x.id)
		if err == nil && (Position{meta.Term, meta.Index}) != x.upTo {
			err = errors.New("its metadata are of another snapshot")
		}
		if err == nil {
			s.newest.Store(&x.upTo)
			return x.upTo, &meta.Configuration, nil
		}
		if notDamage(err) {
			return upTo, nil, err
		}
		if s.damaged != nil {
			return upTo, nil, &s.damaged.damageError // and so is the one before
		}
		s.damaged = &damagedSnapshot{damageError{File: filepath.Join(s.dir, x.id), Why: err}, x.id, x.upTo.Index}
	}
	return upTo, nil, nil
}

// whole reads and checks a whole snapshot, and leaves it open.
func (s *snapshots) whole(id string) (*raft.SnapshotMeta, error) {
	s.close()
	meta, state, err := s.read(id)
	if err != nil {
		return nil, err
	}
	s.checked = &openSnapshot{meta, state}
	return meta, nil
}
