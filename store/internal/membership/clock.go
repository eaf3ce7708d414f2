package membership

import (
	"sync/atomic"
	"time"

	"berth/internal/host/hostclock"
)

// minClockOffset is the least difference from the leader's clock that an agent corrects. A smaller one may just be
// the time that a message took to arrive.
const minClockOffset = 2 * time.Second

// LeaderClock estimates the leader's wall clock, for comparisons with the times in the state. It keeps the last
// offset while there is no leader. The zero value is this host's clock.
type LeaderClock struct {
	nodeID string
	offset atomic.Int64
}

// Local is this host's own wall clock, in Unix nanoseconds.
func (c *LeaderClock) Local() int64 { return hostclock.Now(c.nodeID).UnixNano() }

// Observe takes the leader's time in Unix nanoseconds. Older versions send none, which is 0.
func (c *LeaderClock) Observe(leader int64) {
	offset := time.Duration(leader - c.Local())
	if leader == 0 || offset.Abs() < minClockOffset {
		offset = 0
	}
	c.offset.Store(int64(offset))
}

// Now is in Unix nanoseconds.
func (c *LeaderClock) Now() int64 { return c.Local() + c.offset.Load() }
