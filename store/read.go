package store

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-memdb"

	"berth"
	"berth/internal/signal"
	"berth/store/state"
)

const (
	defaultWait = 5 * time.Minute
	maxWait     = 10 * time.Minute
	waitJitter  = 16 // up to 1/16 of the wait is added, so that pollers spread

	// undoneWait limits the wait for an index that a restore has undone. It is not 0, because a client that never
	// lowers its index would then spin.
	undoneWait = time.Second
)

// reads answer from this agent's own state.
type reads struct {
	role
	clock *leaderClock
	view  atomic.Pointer[View]

	lastEntries lastList[*berth.KVEntry]
	lastKeys    lastList[string]
}

// query reads one result from a snapshot and returns the result's index. It adds watches to ws that fire when the result
// changes. It may be called several times; the last call counts.
type query func(ws memdb.WatchSet, r *state.Reader) uint64

// read runs a query on this agent's state. With MinIndex it waits until the result's own index
// is larger, the wait is over (then the present result is the answer), the state is replaced
// by a restore, o.Wake is closed (berth.ErrWoken), or ctx ends, whose error it then returns.
func read[T any](ctx context.Context, s *reads, o berth.QueryOptions,
	get func(memdb.WatchSet, *state.Reader) (uint64, T)) (out T, m berth.QueryMeta, err error) {
	if err := s.readable(o.Consistency == berth.ConsistencyConsistent); err != nil {
		return out, berth.QueryMeta{Index: 1}, err
	}
	if o.MinIndex == 0 {
		idx, out := get(nil, s.state().Read())
		return out, s.meta(idx), nil
	}
	m, err = s.await(ctx, o, new(pacer), func(ws memdb.WatchSet, r *state.Reader) (idx uint64) {
		idx, out = get(ws, r)
		return idx
	})
	return out, m, err
}

// await is read with a MinIndex.
func (s *reads) await(request context.Context, o berth.QueryOptions, pace *pacer, q query) (berth.QueryMeta, error) {
	ctx, cancel := context.WithCancelCause(request)
	defer cancel(nil)
	limit := waitTime(o.MaxWait)
	timer := time.AfterFunc(limit, func() { cancel(errWaited) })
	defer timer.Stop()
	first := s.state()
	replaced := first.Replaced()
	if o.Replaced != nil {
		replaced = *o.Replaced
	}
	for {
		var st *state.Store
		var idx uint64
		ws := memdb.NewWatchSet()
		if err := pace.run(request, func() { st = s.state(); idx = q(ws, st.Read()) }); err != nil {
			return s.meta(o.MinIndex), err
		}
		ws.Add(st.AbandonCh())
		if o.Wake != nil {
			ws.Add(o.Wake)
		}
		switch woken := signal.Closed(o.Wake); {
		case woken && s.state() != first:
			return s.meta(idx), berth.ErrReplaced
		case woken:
			return s.meta(idx), berth.ErrWoken
		case idx > o.MinIndex || st != first: // after a restore the old indexes mean nothing
			return s.meta(idx), nil
		case limit > undoneWait && o.MinIndex <= replaced && o.MinIndex > max(idx, o.IndexFloor, 1):
			// The client got its index before a restore, and was not waiting at that moment.
			limit = undoneWait
			timer.Reset(limit)
		}
		if err := ws.WatchCtx(ctx); err != nil {
			if context.Cause(ctx) == errWaited { // the very value
				return s.meta(idx), nil
			}
			return s.meta(idx), request.Err()
		}
	}
}

var errWaited = errors.New("wait is over")

// waitTime is how long a blocking read waits: 5 minutes unless asked, 10 at most, plus jitter.
func waitTime(asked time.Duration) time.Duration {
	if asked <= 0 {
		asked = defaultWait
	}
	asked = min(asked, maxWait)
	return asked + rand.N(asked/waitJitter+1)
}

// meta goes with a result; its index is never 0.
func (s *reads) meta(idx uint64) berth.QueryMeta {
	return berth.QueryMeta{Index: max(idx, 1), LastContact: s.lastContact(), KnownLeader: s.leader() != ""}
}

// StateHash is the index that a server's state has reached and a hash of it: equal on servers with equal indexes.
func (s *reads) StateHash() (uint64, string) {
	r := s.state().Read()
	return r.Index(), r.Hash()
}

// View is one consistent picture of nodes, services and checks, from local memory, with how
// current it is. None of its methods blocks.
type View struct {
	state.View
	reader *state.Reader
	role   role
	clock  *leaderClock
}

// View gives the catalog of the moment; it never blocks.
func (s *reads) View() *View {
	st := s.state()
	r := st.Read()
	if v := s.view.Load(); v != nil && v.reader == r {
		return v
	}
	v := &View{View: st.View(), reader: r, role: s.role, clock: s.clock}
	s.view.Store(v)
	return v
}

// Synced is false on a client whose replica was never filled, on a server that has applied
// nothing, and for a while on one that has not heard from a leader what it lacks.
func (v *View) Synced() bool { return v.role.synced() }

// Now is the time on the leader's clock, by which the catalog dates checks.
func (v *View) Now() time.Time { return time.Unix(0, v.clock.now()) }

// Lag is how long ago this agent last heard from a leader.
func (v *View) Lag() time.Duration { return v.role.lastContact() }
