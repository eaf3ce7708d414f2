package web

import (
	"runtime"
	"sync"
	"time"
)

// Go runs all goroutines that can run in turn, 10 ms each. With 200 requests that filter or encode
// long lists, a DNS query or a raft heartbeat would wait for a second. So such requests queue for
// fewer turns than there are CPUs.
const (
	freeWork  = time.Millisecond     // for each request, without a turn
	turnTime  = 5 * time.Millisecond // then a request queues again
	turnLease = 50 * time.Millisecond
	longList  = 1000     // items; going through more needs a turn
	longInput = 16 << 10 // bytes; decoding more needs a turn
)

func newTurns() chan struct{} { return make(chan struct{}, max(1, runtime.GOMAXPROCS(0)*3/4)) }

// worker is how much a request has computed.
type worker struct {
	spent time.Duration // before since
	since time.Time     // zero: it does not compute now
	leave func()        // ends its turn; nil: it has none
}

// Work is called between the steps of a computation that may be long. It fails when the client
// has disconnected.
func (c *Call) Work() error {
	w := &c.worker
	if w.since.IsZero() {
		w.since = time.Now()
	}
	running := time.Since(w.since)
	if w.leave == nil && w.spent+running < freeWork || w.leave != nil && running < turnTime {
		return nil
	}
	return c.takeTurn()
}

// takeTurn is called before a step that is long by itself. The turn ends with Rest, or by itself
// after turnLease: a request that waits for something else holds up no other for long.
func (c *Call) takeTurn() error {
	c.Rest()
	select {
	case c.shared.turns <- struct{}{}:
	case <-c.Ctx.Done():
		if c.shared.cfg.Stopping() { // waiting reads get their last response
			return nil
		}
		return c.Ctx.Err()
	}
	turns := c.shared.turns
	giveBack := sync.OnceFunc(func() { <-turns })
	lease := time.AfterFunc(turnLease, giveBack)
	c.worker.since, c.worker.leave = time.Now(), func() {
		lease.Stop()
		giveBack()
	}
	return nil
}

// Rest is called before a request waits, and at its end.
func (c *Call) Rest() {
	w := &c.worker
	if w.leave != nil {
		w.leave()
	}
	if !w.since.IsZero() {
		*w = worker{spent: w.spent + time.Since(w.since)}
	}
}
