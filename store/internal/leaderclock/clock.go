// Package leaderclock corrects the clock skew between this host and the leader, whose times the state has.
package leaderclock

import (
	"context"
	"sync/atomic"
	"time"

	"berth/internal/host/hostclock"
	"berth/internal/signal"
)

// minClockOffset is the least difference from the leader's clock that an agent corrects. A smaller one may just be
// the time that a message took to arrive.
const minClockOffset = 2 * time.Second

// skewUnit is the precision with which an operator is told of a difference.
const skewUnit = time.Minute

// Clock estimates the leader's wall clock, for comparisons with the times in the state. While there is no leader, a
// correction runs on, also if this host's clock steps. The zero value is this host's clock.
type Clock struct {
	nodeID string
	base   atomic.Int64 // the leader's time less hostclock.Steady; 0: this host's clock is right
	skew   atomic.Int64 // as last given to Announce
	skewed signal.Broadcast
}

// New returns the clock of a node, without an offset.
func New(nodeID string) *Clock { return &Clock{nodeID: nodeID} }

// Local is this host's own wall clock, in Unix nanoseconds.
func (c *Clock) Local() int64 { return hostclock.Now(c.nodeID).UnixNano() }

// Observe takes the leader's time in Unix nanoseconds. Older versions send none, which is 0.
func (c *Clock) Observe(leader int64) {
	offset := time.Duration(leader - c.Local())
	base := leader - hostclock.Steady(time.Now())
	if leader == 0 || offset.Abs() < minClockOffset {
		offset, base = 0, 0
	}
	c.base.Store(base)
	if skew := -offset; (skew - time.Duration(c.skew.Load())).Abs() >= skewUnit*2/3 { // latency and drift must not cause gossip
		c.skew.Store(int64(skew.Round(skewUnit)))
		c.skewed.Fire()
	}
}

// Announce passes on how far this host's clock is ahead of the leader's, or 0 if they are close, until ctx ends.
func (c *Clock) Announce(ctx context.Context, to func(time.Duration)) error {
	for ctx.Err() == nil {
		changed := c.skewed.Wait()
		to(time.Duration(c.skew.Load()))
		signal.Await(ctx, changed)
	}
	return nil
}

// Now is in Unix nanoseconds.
func (c *Clock) Now() int64 {
	if base := c.base.Load(); base != 0 {
		return base + hostclock.Steady(time.Now())
	}
	return c.Local()
}
