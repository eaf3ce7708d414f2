package hostclock

import (
	"sync/atomic"
	"time"

	"berth/internal/host/boot"
)

const (
	// steadyStart makes 0 a time long ago, also on a host that has just booted in 1970.
	steadyStart = 100 * 365 * 24 * time.Hour
	// minJump is far more than usually passes between the two clock readings of time.Now.
	minJump = 50 * time.Millisecond
)

var steady = steadyClock{origin: time.Now(), uptimeAtOrigin: boot.Uptime(), uptime: boot.Uptime}

// Steady converts a recent result of time.Now to nanoseconds on a clock that ignores steps of the wall clock, and counts
// the time of a suspend. It replaces UnixNano for ages and deadlines that stay within this process.
func Steady(now time.Time) int64 { return steady.at(now) }

// SteadyAtBoot is Steady when the host booted. Distances from it hold for all processes of this boot.
func SteadyAtBoot() int64 { return int64(steadyStart - steady.uptimeAtOrigin) }

// steadyClock is Go's monotonic clock plus the time that the host was suspended. Reading the uptime is a system call, so
// it does that only when the wall clock has jumped against the monotonic one, as it does at each resume.
type steadyClock struct {
	origin         time.Time
	uptimeAtOrigin time.Duration
	uptime         func() time.Duration
	suspended      atomic.Int64
	wallLead       atomic.Int64 // over the monotonic clock, when suspended was measured
}

func (c *steadyClock) at(now time.Time) int64 {
	awake := now.Sub(c.origin)
	lead := now.UnixNano() - c.origin.UnixNano() - int64(awake)
	jumped := time.Duration(lead-c.wallLead.Load()).Abs() > minJump
	if jumped && now != now.Round(0) { // a time under synctest has no monotonic reading
		// In this order, a pause between the two readings only makes the result too small.
		suspended := c.uptime() - c.uptimeAtOrigin - time.Since(c.origin)
		c.suspended.Store(max(c.suspended.Load(), int64(suspended)))
		c.wallLead.Store(lead)
	}
	return int64(steadyStart+awake) + c.suspended.Load()
}
