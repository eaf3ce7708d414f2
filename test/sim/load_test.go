package sim

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/testkit/history"
	"berth/internal/testkit/testutil"
)

// load is the work of a datacenter's clients.
type load struct {
	ledger  ledger
	history *history.Recorder // nil while the load is stopped
	ctx     context.Context
	stop    context.CancelFunc
	clients sync.WaitGroup
}

func (s *schedule) startLoad(dc *datacenter) {
	l := &dc.load
	var r *history.Recorder
	s.await("start the clients of "+dc.name, func() (err error) {
		r, err = history.New(s.t.Context(), dc.leader().call, s.began)
		return err
	})
	r.Keys, r.MaxPause, r.Backoff, r.CatalogShare, r.CatalogWrites = 1, time.Second, 2*time.Second, 30, 30
	ctx, stop := context.WithCancel(s.t.Context())
	l.history, l.ctx, l.stop = r, ctx, stop
	r.Set(ctx, dc.leader().call, fmt.Sprint("start/", s.now()))
	for i := range uint64(2) {
		l.clients.Go(func() { r.Run(ctx, dc.anyAgent, s.plan.seed+i, math.MaxInt) })
		l.clients.Go(func() {
			rnd := rand.New(rand.NewPCG(s.plan.seed, i))
			for backoff.Sleep(ctx, between(rnd, 0, 2*time.Second)) == nil {
				l.ledger.write(ctx, dc.anyAgent(rnd), fmt.Sprint(s.now(), "-", i))
			}
		})
	}
}

// stopLoad also checks the history.
func (s *schedule) stopLoad(dc *datacenter) {
	l := &dc.load
	l.stop()
	l.clients.Wait()
	if err := l.history.Check(0); err != nil {
		s.t.Fatalf("%s: %v", dc.name, err)
	}
	s.note("%s: %d operations are linearizable", dc.name, l.history.Completed())
	l.history = nil
}

// probeRivals writes at each server that takes itself for the leader, and then reads at the others. Random clients
// would rarely meet the moments in which there are two.
func (s *schedule) probeRivals(dc *datacenter) {
	rivals, r, ctx := those(dc.members, (*host).leads), dc.load.history, dc.load.ctx
	if len(rivals) < 2 || r == nil {
		return
	}
	for _, h := range rivals {
		key := fmt.Sprint("rivals/", s.now(), "-", h)
		dc.load.clients.Go(func() {
			if r.Set(ctx, h.call, key) {
				time.Sleep(time.Microsecond) // operations at one instant count as concurrent
				r.Get(ctx, except(rivals, h)[0].call, key)
			}
		})
	}
}

// ledger writes each key only once, so that no later write can hide the loss of an earlier one.
type ledger struct {
	mu     sync.Mutex // guards writes
	writes map[string]acknowledged
}

type acknowledged struct {
	sent, at time.Time
	undone   bool // by a restore
}

func (l *ledger) write(ctx context.Context, at history.Agent, name string) {
	key, sent := "ledger/"+name, time.Now()
	if response, err := at(ctx, http.MethodPut, "/v1/kv/"+key, "x"); err != nil || string(response) != "true" {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writes == nil {
		l.writes = map[string]acknowledged{}
	}
	l.writes[key] = acknowledged{sent: sent, at: time.Now()}
}

// rewind follows the restore of a snapshot, which may or may not have the writes that overlapped its saving.
func (l *ledger) rewind(to backup) {
	for key, w := range l.writes {
		if w.sent.After(to.ended) {
			w.undone = true
			l.writes[key] = w
		} else if !w.at.Before(to.began) {
			delete(l.writes, key)
		}
	}
}

// audit compares the leader's state with the ledger. The load must be stopped.
func (s *schedule) audit(dc *datacenter) {
	var have, wrong []string
	s.await("read the ledger", func() (err error) {
		have, _, err = dc.leader().KVKeys(s.t.Context(), "ledger/", "", berth.QueryOptions{Consistency: berth.ConsistencyConsistent})
		return err
	})
	writes := dc.load.ledger.writes
	for _, key := range slices.Sorted(maps.Keys(writes)) {
		switch found := slices.Contains(have, key); {
		case !found && !writes[key].undone:
			wrong = append(wrong, key+" was acknowledged, and is lost")
		case found && writes[key].undone:
			wrong = append(wrong, key+" has outlasted a restore")
		}
	}
	s.note("%s: auditing %d acknowledged writes", dc.name, len(writes))
	testutil.Equal(s.t, wrong, []string(nil))
}
