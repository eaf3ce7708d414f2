package store

import (
	"sync/atomic"
	"time"
)

// minClockOffset is the least difference from the leader's clock that an agent corrects. A smaller one may just be
// the time that a message took to arrive.
const minClockOffset = 2 * time.Second

// leaderClock estimates the leader's wall clock, for comparisons with the times in the state. It keeps the last
// offset while there is no leader. The zero value is this host's clock.
type leaderClock struct{ offset atomic.Int64 }

// observe takes the leader's time in Unix nanoseconds. Older versions send none, which is 0.
func (c *leaderClock) observe(leader int64) {
	offset := time.Duration(leader - time.Now().UnixNano())
	if leader == 0 || offset.Abs() < minClockOffset {
		offset = 0
	}
	c.offset.Store(int64(offset))
}

// now is in Unix nanoseconds.
func (c *leaderClock) now() int64 { return time.Now().UnixNano() + c.offset.Load() }
