// Package replica keeps a copy of nodes, services and checks on every client agent. Servers send
// their changes as a stream (Feed); a client follows the stream of one server (Replica) and answers
// reads and DNS from its copy.
package replica

import (
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/store/state"
)

// Replica is a client's copy of nodes, services and checks. Follow changes it, on one goroutine; all
// other methods may be called from any goroutine.
type Replica struct {
	file     string // "": the copy is in memory only
	log      *slog.Logger
	onChange func([]berth.Change)
	store    atomic.Pointer[state.Store]
	filled   atomic.Bool
	source   atomic.Pointer[source]
	standing standing

	snapshots, resumed atomic.Uint64 // streams that began with a snapshot, and those that did not need one

	// Used by Follow alone.
	feed      string // ID of the feed that seq belongs to
	seq       uint64 // number of the last frame
	entryHash uint64 // of the log's entry at the state's index

	saver *saver

	mu      sync.Mutex // guards contact
	contact time.Time  // when a server that the replica follows was last current, as far as heartbeats told
}

// Open loads the file of the last run, so that a restarted host can answer before it reaches a server. onChange is called after
// each change with the changed rows. It must only copy and signal.
func Open(file string, onChange func([]berth.Change), log *slog.Logger) *Replica {
	r := &Replica{file: file, log: log, saver: newSaver(file, log)}
	r.onChange = func([]berth.Change) {} // what is on disk is no change
	r.store.Store(state.New(r.committed))
	_, _ = datadir.Replica.At(file).Load(log, r.load) // it is never refused
	r.onChange = onChange
	return r
}

func (r *Replica) committed(c state.Commit) { r.onChange(c.Changes) }

func (r *Replica) version() *version { return &version{r.State().Read(), r.entryHash} }

// State returns the present copy. The next snapshot replaces it.
func (r *Replica) State() *state.Store { return r.store.Load() }

// Synced is false until the replica has been filled for the first time.
func (r *Replica) Synced() bool { return r.filled.Load() }

// Never is the Lag of an agent that has not heard from a leader yet.
const Never = 10 * 365 * 24 * time.Hour

// Lag is how old the copy may be: the time since its server had all that the leader had committed.
func (r *Replica) Lag() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return min(Never, time.Since(r.contact))
}

// Stats are counters for `berth info`.
func (r *Replica) Stats() map[string]string {
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	return map[string]string{
		"index": number(r.State().Index()), "snapshots": number(r.snapshots.Load()), "resumed": number(r.resumed.Load()),
	}
}
