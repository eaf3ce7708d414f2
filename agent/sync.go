package agent

import (
	"context"
	"fmt"
	"log/slog"
	"math/bits"
	"math/rand/v2"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
)

const (
	fullEvery   = time.Minute            // between anti-entropy runs, before scaling and jitter
	recheckWait = 15 * time.Second       // until anti-entropy after a failure: a write without an answer may arrive late
	callTimeout = 15 * time.Second       // of one call to the catalog
	lastWait    = 2 * time.Second        // for the last changes when the agent stops
	warnAfter   = 3 * time.Second        // most changes of leader take less
	gatherMin   = 200 * time.Microsecond // shorter writes are not worth waiting for more callers
	gatherMax   = 500 * time.Microsecond
)

// syncer writes the changes of host to the catalog. Its loop is the only one that calls Catalog.
type syncer struct {
	host     *host
	log      *slog.Logger
	retryNow chan struct{} // has one slot; ends a pause after a failure
	lasted   time.Duration // of the last write; used by the loop only

	// The mutex of host guards the fields below.
	node      *berth.Node // the row of this node, as the catalog must have it
	next      *round      // the round that will write what is dirty
	inflight  *round      // the round that is being written
	comparing bool        // anti-entropy is under way
	waiting   time.Time   // since when a round has been tried; zero: the last one has succeeded
	callers   int         // that waited for the last round or wait already
	committed uint64      // rounds
}

func newSyncer(h *host) *syncer {
	s := &syncer{host: h, log: h.log, retryNow: make(chan struct{}, 1), next: newRound()}
	s.completeNode(nil)
	return s
}

// wake wakes the loop, also from a pause after a failure. With full the loop runs anti-entropy.
func (s *syncer) wake(full bool) {
	if full {
		s.compareSoon()
	}
	signal.Wake(s.retryNow)
}

// compareSoon has the next round begin with anti-entropy.
func (s *syncer) compareSoon() {
	s.host.mu.Lock()
	defer s.host.mu.Unlock()
	s.host.dirty.compare = true
}

func (s *syncer) run(ctx context.Context) error {
	retry := backoff.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	refusals := backoff.Backoff{Min: 5 * time.Second, Max: fullEvery}
	compareAt := time.Now().Add(s.fullInterval())
	var failing time.Time // since when
	warned := false
	for {
		refused, err := s.runRound(ctx)
		switch {
		case ctx.Err() != nil:
			return s.last(context.WithoutCancel(ctx))
		case err != nil:
			if failing.IsZero() {
				failing = time.Now()
			}
			if !warned && time.Since(failing) >= warnAfter {
				warned = true
				s.log.Warn("catalog does not have the newest state of this host; trying again", "err", err)
			}
			_ = backoff.SleepOr(ctx, retry.Next(), s.retryNow) // the next round notices the end of ctx
			continue
		}
		retry.Reset()
		if warned {
			warned = false
			s.log.Info("catalog has the newest state of this host again", "after", time.Since(failing).Round(time.Second).String())
		}
		if !failing.IsZero() {
			failing = time.Time{}
			compareAt = time.Now().Add(recheckWait + rand.N(recheckWait))
		}
		if refused { // never later than planned, since refusals may not pause
			compareAt = time.Now().Add(min(refusals.Next(), time.Until(compareAt)))
		}
		select {
		case <-ctx.Done():
		case <-s.host.wake:
		case <-s.retryNow:
		case <-time.After(time.Until(compareAt)):
			s.compareSoon()
			compareAt = time.Now().Add(s.fullInterval())
		}
		if !refused {
			refusals.Reset()
		}
	}
}

// fullInterval is the time until the next anti-entropy run: one to two minutes in a small cluster, more in a large one.
func (s *syncer) fullInterval() time.Duration {
	d := fullEvery * time.Duration(syncScale(s.host.cfg.ClusterSize()))
	return d + rand.N(d)
}

// syncScale is 1 up to 128 nodes and grows by 1 each time the number of nodes doubles.
func syncScale(nodes int) int {
	if nodes <= 128 {
		return 1
	}
	return bits.Len(uint(nodes-1)) - 7 + 1
}

// runRound writes what is dirty, after anti-entropy if that is due. refused reports whether the catalog
// refused an entry.
func (s *syncer) runRound(ctx context.Context) (refused bool, err error) {
	h := s.host
	h.mu.Lock()
	if h.dirty.empty() {
		s.waiting = time.Time{}
		h.mu.Unlock()
		return false, nil
	}
	if s.waiting.IsZero() {
		s.waiting = time.Now()
	}
	full := h.dirty.compare
	h.dirty.compare, s.comparing = false, full
	gather := s.callers > 1 && s.next.waiters < s.callers && s.lasted > gatherMin
	h.mu.Unlock()
	if full {
		if err := s.antiEntropy(ctx); err != nil {
			return false, err
		}
	} else if gather {
		s.gather(ctx)
	}

	h.mu.Lock()
	taken, r := h.dirty, s.next
	h.dirty, s.next, s.inflight = newDirtySet(), newRound(), r
	h.dirty.compare = taken.compare
	ops := s.plan(taken)
	h.mu.Unlock()

	if len(ops) > 0 {
		begin := time.Now()
		err = s.write(ctx, ops)
		s.lasted = time.Since(begin)
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	s.inflight = nil
	if err != nil {
		h.dirty.merge(taken)
		h.dirty.compare = true
		s.next.carry(r)
		return false, err
	}
	s.callers, s.waiting = r.waiters+s.next.waiters, time.Time{}
	s.committed++
	r.finish()
	return s.noteAnswers(ops), nil
}

// gather waits a moment for as many callers as the last round had. They were answered together, so they probably come
// back together and can then share one write. A single caller never waits.
func (s *syncer) gather(ctx context.Context) {
	t := time.NewTimer(min(s.lasted/4, gatherMax))
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			return
		case <-s.host.wake:
		}
		s.host.mu.Lock()
		all := s.next.waiters >= s.callers
		s.host.mu.Unlock()
		if all {
			return
		}
	}
}

// antiEntropy reads this node's entries from the catalog, and marks those that differ from the host's as dirty.
func (s *syncer) antiEntropy(ctx context.Context) error {
	h := s.host
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	remote, err := h.cfg.Catalog.NodeState(ctx, h.cfg.Node)
	h.mu.Lock()
	defer h.mu.Unlock()
	s.comparing = false
	if err != nil {
		h.dirty.compare = true
		return fmt.Errorf("read the catalog's view of node %s: %w", h.cfg.Node, err)
	}
	s.compare(remote)
	h.dropMissing()
	return nil
}

// noteAnswers logs refusals, each once, and remembers which services the catalog has with EnableTagOverride. A refused
// entry is written again after the next anti-entropy run.
func (s *syncer) noteAnswers(ops []plannedOp) (refused bool) {
	for _, op := range ops {
		refused = refused || op.refusal != ""
		if s.host.logged.isNew(op.entry, op.refusal) {
			s.log.Error("catalog refuses an entry of this host", "entry", op.entry, "err", op.refusal)
			s.host.entryChanged.Fire()
		}
		if reg := op.op.Register; op.refusal == "" && reg != nil && reg.Service != nil {
			s.host.tagsWritten(reg.Service)
		}
	}
	return refused
}

// isBehind tells whether the catalog may lack something that is not being written.
func (s *syncer) isBehind() bool { return s.comparing || !s.host.dirty.empty() }

// roundFor is the round after which the catalog has everything; nil: it has everything now. The caller must wait for it.
func (s *syncer) roundFor() *round {
	if s.isBehind() {
		s.next.waiters++
		return s.next
	}
	return s.inflight
}

// last writes what is dirty when the agent stops. There is no time for anti-entropy; the next start begins with it.
func (s *syncer) last(ctx context.Context) error {
	s.host.mu.Lock()
	s.host.dirty.compare = false
	s.host.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, lastWait)
	defer cancel()
	if _, err := s.runRound(ctx); err != nil {
		s.log.Warn("last changes did not reach the catalog; the next start will write them", "err", err)
	}
	return nil
}
