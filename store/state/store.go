package state

import (
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/store/radix"
)

// Commit is what one committed Tx changed.
type Commit struct {
	// Index is the raft index up to which the state is complete.
	Index uint64
	// Changes are the touched service names and nodes, each once, in lower case. It is empty when the commit
	// touched no node, service, check, setting, nor access control.
	Changes []berth.Change
	// Deltas are the new, changed and removed rows of nodes, services, checks and access control, in the order in which a
	// replica has to apply them.
	Deltas []Delta
	// Queries are the changes of prepared queries. The last one of each ID counts.
	Queries []QueryDelta
	// Delays are the lock delays that began. Some may be of a Txn that failed, and have no row.
	Delays []BegunDelay
}

// BegunDelay is a new lock delay with its length, which the row does not have.
type BegunDelay struct {
	LockDelay
	Length time.Duration
}

// Store holds the tables. One goroutine writes, by Begin; any number read.
type Store struct {
	writing  sync.Mutex // held from Begin to Commit; guards writer
	writer   radix.Writer
	onCommit func(Commit)
	latest   atomic.Pointer[Reader]
	whole    atomic.Pointer[Reader]
	abandon  chan struct{}
	names    names
	loaded   uint64 // index of the records with which the store began
	replaced uint64 // see Replaced
}

// New returns an empty store. onCommit, which may be nil, is called by each `Tx.Commit`, on the committing goroutine, when readers can
// get the new state and before those are woken who wait for it: they may have other rights now. It must only copy and signal. It may
// keep the slices that it gets, but must not change the rows.
func New(onCommit func(Commit)) *Store {
	s := &Store{onCommit: onCommit, abandon: make(chan struct{})}
	s.latest.Store(&Reader{db: newTables()})
	s.whole.Store(s.Read())
	return s
}

// Read returns the newest committed state as one immutable snapshot. It never blocks.
func (s *Store) Read() *Reader { return s.latest.Load() }

// Whole returns the newest state that is complete at its index. The one from Read may have a part of a large
// commit that is under way.
func (s *Store) Whole() *Reader { return s.whole.Load() }

// View returns the newest committed state for DNS. It never blocks.
func (s *Store) View() View { return View{s.Read(), &s.names} }

// Index is the raft index up to which the state is complete.
func (s *Store) Index() uint64 { return s.Read().Index() }

// AbandonCh is closed when another store has replaced this one, as after a restore: blocking queries watch it,
// too, and then start again on the new store.
func (s *Store) AbandonCh() <-chan struct{} { return s.abandon }

// Replace tells s which store it replaces. It must be called before readers can find s.
func (s *Store) Replace(old *Store) { s.replaced = max(old.Index(), old.replaced) }

// Replaced is the highest index of the stores before this one. A restore keeps the indexes of its rows, so a reader
// with an index up to this one may have seen changes that are undone now.
func (s *Store) Replaced() uint64 { return s.replaced }

// Abandon closes AbandonCh. It must be called once, when readers can find the new store.
func (s *Store) Abandon() { close(s.abandon) }

// show lets readers get the tables of a Tx as the state at index. Those who wait for a change are woken after that: a
// woken reader that got the old state would see its watch fire again at once, and spin.
func (s *Store) show(db *tables, index uint64) {
	db.writer = nil
	s.latest.Store(&Reader{db: db, index: index, loaded: s.loaded})
}
