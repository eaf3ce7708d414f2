package gossip

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"berth/internal/backoff"
	"berth/store/internal/liveness"
)

// ErrNotEncrypted has the text with which keyring operations fail without a gossip key.
//
// Deprecated: read the Error of the response.
var ErrNotEncrypted = errNotEncrypted

// RollCall connects to each member directly while the agent has no leader.
//
// Deprecated: a store runs its own; use store.Live.
type RollCall struct {
	monitor    *liveness.Monitor
	leaderless atomic.Bool
}

// NewRollCall returns the roll call of a LAN pool. Call it before the pool runs.
//
// Deprecated: see RollCall.
func NewRollCall(p *Pool) *RollCall {
	r := new(RollCall)
	r.monitor = NewMonitor(p, liveness.Config{
		Leaderless: r.leaderless.Load, Recorded: func() []liveness.Recorded { return nil },
		Passing: func(string) bool { return true }, Leads: func() bool { return false },
		AskLeader: func(context.Context, []string) []string { return nil },
	})
	return r
}

// Silent returns the sorted names of the members that do not respond, and a channel that is closed when they may have
// changed. The caller must not change the list.
func (r *RollCall) Silent() (names []string, changed <-chan struct{}) {
	v, changed := r.monitor.Verdicts()
	return v.Silent, changed
}

// Run calls all members at the start and while leaderless reports true, and then the absent ones, until ctx ends.
func (r *RollCall) Run(ctx context.Context, leaderless func() bool) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { _ = r.monitor.Run(ctx) }) // it has no error
	for ok := true; ok; ok = backoff.Sleep(ctx, time.Second) == nil {
		r.leaderless.Store(leaderless())
		r.monitor.LookAgain()
	}
}
