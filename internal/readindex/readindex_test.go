package readindex

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

const roundTrip = 2 * time.Millisecond

// world is a replica and its leader.
type world struct {
	*Client
	replicaAt, leaderAt, replaced, rounds atomic.Uint64
	advanced, disturbed                   signal.Broadcast
}

func (w *world) CatalogIndex() uint64       { return w.replicaAt.Load() }
func (w *world) Advanced() <-chan struct{}  { return w.advanced.Wait() }
func (w *world) Disturbed() <-chan struct{} { return w.disturbed.Wait() }

func newWorld(replica, leader uint64) *world {
	w := new(world)
	w.replicaAt.Store(replica)
	w.leaderAt.Store(leader)
	w.Client = New(w, func(_ context.Context, q Question) (Position, error) {
		w.rounds.Add(1)
		defer time.Sleep(roundTrip)
		return Position{Index: w.leaderAt.Load(), Replaced: w.replaced.Load(), Accepted: q.Token != "unknown"}, nil
	})
	return w
}

func TestAcquire(t *testing.T) {
	for name, c := range map[string]struct {
		replica, leader, replaced uint64
		token                     string
		want                      bool
	}{
		"current":         {5, 5, 0, "", true},
		"behind":          {4, 5, 0, "", false},
		"ahead":           {6, 5, 0, "", false},
		"without a feed":  {0, 5, 0, "", false},
		"refused":         {5, 0, 0, "", false},
		"unknown token":   {5, 5, 0, "unknown", false},
		"after a restore": {5, 5, 7, "", false},
		"and a change":    {9, 9, 7, "", true},
	} {
		for _, blocking := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(c.replica, c.leader)
				w.replaced.Store(c.replaced)
				began := time.Now()
				if got := w.Acquire(t.Context(), Question{Token: c.token}, blocking) != nil; got != c.want {
					t.Errorf("%s, blocking %v: lease %v", name, blocking, got)
				}
				if waited := time.Since(began) > roundTrip; waited != (blocking && name == "behind") {
					t.Errorf("%s, blocking %v: waited %v", name, blocking, waited)
				}
			})
		}
	}
}

func TestAcquire_SharesOnlyARoundThatBeginsLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(5, 5)
		var reads sync.WaitGroup
		reads.Go(func() { w.Acquire(t.Context(), Question{}, false) })
		synctest.Wait()
		w.leaderAt.Store(6)
		for range 100 {
			reads.Go(func() {
				if w.Acquire(t.Context(), Question{}, false) != nil {
					t.Error("a read would miss a write that came before it")
				}
			})
		}
		reads.Wait()
		w.Acquire(t.Context(), Question{}, false) // known to be in vain
		synctest.Wait()
		testutil.Equal(t, w.rounds.Load(), uint64(2))
		testutil.Equal(t, len(w.next), 0)
	})
}

func TestLease_OfABlockingQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(4, 5)
		time.AfterFunc(10*roundTrip, func() {
			w.replicaAt.Store(5)
			w.advanced.Fire()
		})
		lease := w.Acquire(t.Context(), Question{}, true)
		testutil.Equal(t, lease.Covers(t.Context(), 5), true)
		testutil.Equal(t, lease.Covers(t.Context(), 6), false) // the leader has not applied it
		w.leaderAt.Store(6)
		testutil.Equal(t, lease.Covers(t.Context(), 6), true)
		testutil.Equal(t, lease.Undone(), false)
		w.replaced.Store(6)
		w.leaderAt.Store(8)
		testutil.Equal(t, lease.Covers(t.Context(), 6), false)
		testutil.Equal(t, lease.Undone(), true)
		w.disturbed.Fire()
		testutil.Equal(t, lease.Covers(t.Context(), 5), false)
	})
}
