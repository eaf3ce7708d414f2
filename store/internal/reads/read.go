// Package reads serves plain and blocking queries from an agent's own state.
package reads

import (
	"context"
	"errors"
	"math/rand/v2"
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

// Config is what a Reader needs of its agent.
type Config struct {
	State    func() *state.Store                // a restore replaces it
	Live     func() *state.Store                // for QueryOptions.Live
	Readable func(consistent bool) error        // why the state does not serve a read
	Meta     func(index uint64) berth.QueryMeta // of a result with that index
	Now      func() int64                       // the leader's clock, by which tokens expire
}

// Reader serves queries from this agent's own state. Its exported methods are those of store.Store, and so a promise.
type Reader struct {
	source Config

	lastEntries lastList[*berth.KVEntry]
	lastKeys    lastList[string]
}

// New starts nothing.
func New(cfg Config) *Reader { return &Reader{source: cfg} }

// query reads one result from a snapshot and returns the result's index. It adds watches to ws that fire when the result
// changes. It may be called several times; the last call counts.
type query func(ws memdb.WatchSet, r *state.Reader) uint64

// read runs a query on this agent's state. With MinIndex it waits until the result's own index
// is larger, the wait is over (then the present result is the answer), the state is replaced
// by a restore, o.Wake is closed (berth.ErrWoken), or ctx ends, whose error it then returns.
// A consistent read has the leader confirmed at its start, and again after each wait.
func read[T any](ctx context.Context, s *Reader, o berth.QueryOptions,
	get func(memdb.WatchSet, *state.Reader) (uint64, T)) (out T, m berth.QueryMeta, err error) {
	if err := s.source.Readable(o.Consistency == berth.ConsistencyConsistent); err != nil {
		return out, berth.QueryMeta{Index: 1}, err
	}
	if o.Live {
		_, out := get(nil, s.source.Live().Read())
		return out, s.source.Meta(0), nil
	}
	if o.MinIndex == 0 {
		idx, out := get(nil, s.source.State().Read())
		return out, s.source.Meta(idx), nil
	}
	m, err = s.await(ctx, o, new(pacer), func(ws memdb.WatchSet, r *state.Reader) (idx uint64) {
		idx, out = get(ws, r)
		return idx
	})
	return out, m, err
}

// await is read with a MinIndex.
func (s *Reader) await(request context.Context, o berth.QueryOptions, pace *pacer, q query) (berth.QueryMeta, error) {
	ctx, cancel := context.WithCancelCause(request)
	defer cancel(nil)
	limit := waitTime(o.MaxWait)
	timer := time.AfterFunc(limit, func() { cancel(errWaited) })
	defer timer.Stop()
	first := s.source.State()
	replaced := first.Replaced()
	if o.Replaced != nil {
		replaced = *o.Replaced
	}
	for over := false; ; {
		var st *state.Store
		var idx uint64
		ws := memdb.NewWatchSet()
		if err := pace.run(request, func() { st = s.source.State(); idx = q(ws, st.Read()) }); err != nil {
			return s.source.Meta(o.MinIndex), err
		}
		ws.Add(st.AbandonCh())
		woken := false
		for _, wake := range [...]<-chan struct{}{o.Wake, o.WakeToo} {
			if wake != nil {
				ws.Add(wake)
				woken = woken || signal.Closed(wake)
			}
		}
		switch {
		case woken && s.source.State() != first:
			return s.source.Meta(idx), berth.ErrReplaced
		case woken:
			return s.source.Meta(idx), berth.ErrWoken
		case over || idx > o.MinIndex || st != first: // after a restore the old indexes mean nothing
			return s.source.Meta(idx), nil
		case limit > undoneWait && o.MinIndex <= replaced && o.MinIndex > max(idx, o.IndexFloor, 1):
			// The client got its index before a restore, and was not waiting at that moment.
			limit = undoneWait
			timer.Reset(limit)
		}
		if err := ws.WatchCtx(ctx); err != nil {
			if over = context.Cause(ctx) == errWaited; !over { // the very value
				return s.source.Meta(idx), request.Err()
			}
		}
		if o.Consistency == berth.ConsistencyConsistent {
			if err := s.source.Readable(true); err != nil {
				return berth.QueryMeta{Index: 1}, err
			}
		} else if over {
			return s.source.Meta(idx), nil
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

// StateHash is the index that a server's state has reached and a hash of it: equal on servers with equal indexes.
func (s *Reader) StateHash() (uint64, string) {
	r := s.source.State().Read()
	return r.Index(), r.Hash()
}
