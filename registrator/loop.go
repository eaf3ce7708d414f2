package registrator

import (
	"context"
	"time"
)

// loop applies the engine's news to the state. While it runs, no other goroutine creates or removes a record.
func (r *Registrator) loop(ctx context.Context) error {
	poll := time.NewTicker(addressPoll)
	defer poll.Stop()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			r.drainInspects()
			return nil
		case m := <-r.watcher.inbox:
			r.locked(func() { r.state.handle(m, time.Now()) })
		case res := <-r.results:
			r.locked(func() { r.state.applyResult(&res, time.Now()) })
		case <-r.dirty.added:
		case <-r.checked:
			r.checked = nil
			r.locked(func() { r.state.changed = true })
		case <-r.refresh:
			r.locked(func() { r.state.rebuildAll(time.Now()) })
		case <-poll.C:
			r.locked(func() {
				if r.state.settings.hostChanged() {
					r.state.rebuildAll(time.Now())
				}
			})
			timer.Reset(r.step(ctx))
			continue // the Sink learns of a new address, and the same one is no news
		case <-timer.C:
		}
		timer.Reset(r.step(ctx))
		r.worked.Fire()
	}
}

func (r *Registrator) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

// drainInspects waits for the inspects in flight, whose context has ended.
func (r *Registrator) drainInspects() {
	r.mu.Lock()
	n := len(r.state.inspects.inflight)
	r.mu.Unlock()
	for range n {
		<-r.results
	}
	r.locked(func() { r.state.inspects.inflight = map[string]uint64{} })
}

// step does all that is due: it inspects changed containers, applies the results and hands over the new set. It returns
// the time until something else is due.
func (r *Registrator) step(ctx context.Context) time.Duration {
	now := time.Now()
	r.mu.Lock()
	next := r.state.applyChanges(now)
	for id, t := range r.state.timers {
		if !t.After(now) {
			delete(r.state.timers, id)
			if rec := r.state.records[id]; rec != nil {
				r.state.settle(rec, now)
			} else {
				r.state.inspects.enqueue(id) // see awaitStart
			}
		}
	}
	if r.state.lists.countMissed(now) {
		r.reconnect.fire()
	}
	r.collectResults(now)
	if r.state.settings.proxyChanged(r.state.records, r.state.synced) {
		r.state.rebuildAll(now)
	}
	for _, rec := range r.state.proxies.follow(r.state.records, r.state.synced) {
		r.state.settle(rec, now)
	}
	r.beginTrials(ctx, now)
	r.dispatch(ctx)
	r.mu.Unlock()
	r.handOver(now)
	r.mu.Lock()
	next = earliest(next, r.state.nextTimer())
	if r.state.changed && (r.state.loaded || r.state.synced) {
		next = earliest(next, r.state.publishAt)
	}
	r.mu.Unlock()
	if next.IsZero() {
		return time.Minute
	}
	return max(0, time.Until(next))
}

// collectResults applies all results that are there, so that one hand-over covers many containers.
func (r *Registrator) collectResults(now time.Time) {
	for {
		select {
		case res := <-r.results:
			r.state.applyResult(&res, now)
		default:
			return
		}
	}
}
