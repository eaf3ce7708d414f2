package consensus

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft-wal/types"

	"berth/internal/datadir/disk"
	"berth/internal/signal"
)

// Position is a place in the log. Of two servers, the one whose last entry has the later position has all committed entries
// of the other one.
type Position struct{ Term, Index uint64 }

// Before tells whether a log that ends at p may lack committed entries of one that ends at q.
func (p Position) Before(q Position) bool {
	return p.Term < q.Term || p.Term == q.Term && p.Index < q.Index
}

// facts are what a server must know even when its log is damaged. They are on the disk before another server learns of them.
type facts struct {
	// Format is raised by a version whose raft files the earlier ones must not open; 0 is the first.
	Format int `json:",omitempty"`

	ID     string                // whose files these are
	Log    types.PersistentState // the files of the log
	Stable map[string][]byte     // raft's term and vote
	Others int                   // other voters in the newest configuration
	Shared bool                  `json:",omitempty"` // there have been other voters

	// Partner is the other voter, if there are exactly two. Releases up to 0.2.0 drop it.
	Partner *partner `json:",omitempty"`

	// SumsFrom is the first entry that must have a checksum, since older versions wrote none; 0: not known yet.
	SumsFrom uint64

	// New is true until this server has heard from a leader how much there is, or begins a cluster. An operator may have removed
	// what it had before, and given it the same ID again.
	New bool

	// Missing is how far the log once reached, while this server is filled again; else zero.
	Missing Position

	// Restoring is how far the log reached before an operator's restore that has not ended.
	Restoring *Position
}

// partner is the other one of two voters.
type partner struct {
	ID    string
	Since Position // of that configuration
}

// missing returns Missing. For a new server that is unknown, so it returns a position after the end of every log.
func (f *facts) missing() Position {
	if f.New {
		return Position{math.MaxUint64, math.MaxUint64}
	}
	return f.Missing
}

// reached is how far the log reaches. It is written after each write of the log, without waiting for the disk. So it may be
// behind the log, but never ahead.
type reached struct {
	last      Position
	committed uint64 // entries up to here are known to be committed
}

const (
	recordName  = "record"
	factsRoom   = 128 << 10 // the files of a log of 32 GB
	reachedRoom = 4 << 10   // a page, so that the copies are never damaged together
)

var errNewerFormat = errors.New("it was written by a newer version of berth, and is left unchanged: start that version")

// record is the file that keeps facts and reached, each in two copies.
type record struct {
	f            *lateFile
	filesChanged chan struct{} // has one slot

	writing sync.Mutex // held during a change, and guards the next three
	factsAt pair
	reachAt pair
	scratch [24]byte

	mu      sync.Mutex // for readers, who must not wait for the disk; a change of the next two needs both locks
	facts   facts
	reached reached
}

// openRecord reads the record in dir. It returns nil without an error if there is none.
func openRecord(dir string) (*record, error) {
	f, err := openLate(filepath.Join(dir, recordName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	r := newRecord(f)
	if err := r.load(); err != nil {
		f.Close()
		return nil, fmt.Errorf("%s: %w", f.Name(), err)
	}
	return r, nil
}

func newRecord(f *lateFile) *record {
	return &record{
		f: f, factsAt: pair{f: f, room: factsRoom}, reachAt: pair{f: f, at: 2 * factsRoom, room: reachedRoom},
		filesChanged: make(chan struct{}, 1),
	}
}

func (r *record) load() error {
	text, factsAlike, err := r.factsAt.load()
	if err != nil {
		return err
	}
	var head struct{ Format int } // first, since a newer format may have other types
	if json.Unmarshal(text, &head) == nil && head.Format > 0 {
		return errNewerFormat
	}
	if err := json.Unmarshal(text, &r.facts); err != nil {
		return err
	}
	b, reachedAlike, err := r.reachAt.load()
	if err != nil {
		return err
	}
	if len(b) != len(r.scratch) {
		return errNewerFormat
	}
	u := binary.LittleEndian.Uint64
	r.reached = reached{Position{u(b), u(b[8:])}, u(b[16:])}
	// Two whole copies again. Without them the record is as good as before: errors do not matter.
	if !factsAlike {
		_ = r.factsAt.store(text, true)
	}
	if !reachedAlike {
		_ = r.reachAt.store(b, true)
	}
	return nil
}

// createRecord makes the record of a new log, or of a log from an older version. After a crash there is a complete record or
// none.
func createRecord(dir string, fa facts) (*record, error) {
	name := filepath.Join(dir, recordName)
	f, err := os.OpenFile(name+".tmp", os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	// All of the room is taken now, so that later writes need none.
	_, err = f.Write(make([]byte, 2*(factsRoom+reachedRoom)))
	r := newRecord(&lateFile{f, true})
	if err == nil {
		err = r.change(func(now *facts) { *now = fa })
	}
	if err == nil {
		err = r.reachLocked(reached{}, true) // no other goroutine has the record yet
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err == nil {
		err = disk.SyncDir(dir)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return r, nil
}

// change changes the facts. They are on the disk when it returns. After an error they are as before.
func (r *record) change(f func(*facts)) error {
	r.writing.Lock()
	defer r.writing.Unlock()
	next := r.facts
	f(&next)
	text, err := json.Marshal(next)
	if err == nil {
		err = r.factsAt.store(text, true)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", r.f.Name(), err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.facts = next
	return nil
}

func (r *record) now() (facts, reached) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.facts, r.reached
}

func (r *record) reachLocked(to reached, sync bool) error {
	b := r.scratch[:0]
	for _, n := range []uint64{to.last.Term, to.last.Index, to.committed} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	if err := r.reachAt.store(b, sync); err != nil {
		return fmt.Errorf("write %s: %w", r.f.Name(), err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reached = to
	return nil
}

// extend records that the log has been written up to last. The record may be behind the log, so an error does no harm.
func (r *record) extend(last Position) {
	r.writing.Lock()
	defer r.writing.Unlock()
	_ = r.reachLocked(reached{last, r.reached.committed}, false)
}

// cut records that the log now ends at last, before the entries after it are removed.
func (r *record) cut(last Position) error {
	r.writing.Lock()
	defer r.writing.Unlock()
	return r.reachLocked(reached{last, min(r.reached.committed, last.Index)}, true)
}

// commit records that the entries up to index are committed.
func (r *record) commit(index uint64) {
	r.writing.Lock()
	defer r.writing.Unlock()
	if index > r.reached.committed {
		_ = r.reachLocked(reached{r.reached.last, index}, false)
	}
}

// The log's library keeps its list of files here.
var _ types.MetaStore = (*record)(nil)

// Close leaves the file open: the library calls it with each close of the log, which the record outlasts.
func (r *record) Close() error { return nil }

// Load returns the list of the log's files.
func (r *record) Load(string) (types.PersistentState, error) {
	f, _ := r.now()
	return f.Log, nil
}

// CommitState replaces the list of the log's files.
func (r *record) CommitState(s types.PersistentState) error {
	err := r.change(func(f *facts) { f.Log = s })
	if err == nil {
		signal.Wake(r.filesChanged)
	}
	return err
}

// GetStable returns one of raft's values.
func (r *record) GetStable(key []byte) ([]byte, error) {
	f, _ := r.now()
	return f.Stable[string(key)], nil
}

// SetStable stores one of raft's values. Raft stores its term at every start, which must work on a read-only disk too.
func (r *record) SetStable(key, value []byte) error {
	if old, _ := r.GetStable(key); bytes.Equal(old, value) {
		return nil
	}
	disk.SimulateSync(filepath.Dir(r.f.Name()))
	return r.change(func(f *facts) {
		stable := map[string][]byte{string(key): value}
		for k, v := range f.Stable {
			if k != string(key) {
				stable[k] = v
			}
		}
		f.Stable = stable
	})
}
