// Package leaderclock corrects the clock skew between this host and the leader, whose times the state has.
package leaderclock

import (
	"sync/atomic"
	"time"

	"berth/internal/host/hostclock"
)

// minClockOffset is the least difference from the leader's clock that an agent corrects. A smaller one may just be
// the time that a message took to arrive.
const minClockOffset = 2 * time.Second

// Clock estimates the leader's wall clock, for comparisons with the times in the state. It keeps the last
// offset while there is no leader. The zero value is this host's clock.
type Clock struct {
	nodeID string
	offset atomic.Int64
}

// New returns the clock of a node, without an offset.
func New(nodeID string) *Clock { return &Clock{nodeID: nodeID} }

// Local is this host's own wall clock, in Unix nanoseconds.
func (c *Clock) Local() int64 { return hostclock.Now(c.nodeID).UnixNano() }

// Observe takes the leader's time in Unix nanoseconds. Older versions send none, which is 0.
func (c *Clock) Observe(leader int64) {
	offset := time.Duration(leader - c.Local())
	if leader == 0 || offset.Abs() < minClockOffset {
		offset = 0
	}
	c.offset.Store(int64(offset))
}

// Now is in Unix nanoseconds.
func (c *Clock) Now() int64 { return c.Local() + c.offset.Load() }
