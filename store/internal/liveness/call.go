package liveness

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"berth/internal/backoff"
)

// A call begins several connections, because the kernel would repeat a lost packet only after a second.
// A host that nothing speaks against gets more of them, and more time.
const (
	attempts       = 3
	sweepAttempts  = 12
	sweepIntervals = 2
)

// call is one question to a host. Its goroutine must not touch host.
type call struct {
	host       *host
	name, addr string
	began      time.Time
	limit      time.Duration
	attempts   int

	gone         bool // gossip does not have the host as alive
	needsPing    bool // a connection alone does not count
	pingSuffices bool // a ping counts without a connection
}

type result struct {
	call
	accepted     bool // a connection
	acknowledged bool // a ping
	silent       bool // the connection was neither accepted nor refused
	responds     bool
}

// run connects first, because the kernel accepts a connection however busy the agent is. Pings are rare: each takes
// pending broadcasts along, which are lost if the member is dead.
func (c call) run(ctx context.Context, g Gossip) result {
	if c.addr == "" {
		return result{call: c}
	}
	err := c.connect(ctx, g)
	r := result{call: c, accepted: err == nil, silent: err != nil && !errors.Is(err, syscall.ECONNREFUSED)}
	if ctx.Err() == nil && (r.accepted && c.gone || !r.accepted && c.pingSuffices && !c.gone) {
		r.acknowledged = g.Acknowledges(c.name, c.addr)
	}
	r.responds = r.acknowledged || r.accepted && !c.needsPing
	return r
}

// connect returns the outcome of the attempt that ends first.
func (c call) connect(ctx context.Context, g Gossip) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(ctx, c.limit)
	defer cancel()
	outcomes := make(chan error, c.attempts)
	pause := c.limit / time.Duration(c.attempts+2) // the last one has three pauses for its response
	for i := range time.Duration(c.attempts) {
		running.Go(func() {
			if i == 0 || backoff.Sleep(ctx, i*pause) == nil {
				outcomes <- g.Connect(ctx, c.addr)
			}
		})
	}
	return <-outcomes
}
