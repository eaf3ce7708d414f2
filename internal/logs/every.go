package logs

import (
	"sync/atomic"
	"time"

	"berth/internal/host/hostclock"
)

// Every limits how often a message is written.
type Every struct{ last atomic.Int64 }

// Allow is true at most once per interval.
func (e *Every) Allow(now time.Time, interval time.Duration) bool {
	last, at := e.last.Load(), hostclock.Steady(now)
	return at-last >= int64(interval) && e.last.CompareAndSwap(last, at)
}
