package registrator

import (
	"fmt"
	"sync/atomic"
	"time"

	"berth/internal/host/boot"
	"berth/registrator/internal/process"
)

const (
	clockSlack = time.Second // the resolution of the Date header
	longAgo    = 100 * 365 * 24 * time.Hour
)

// engineClock converts the engine's timestamps to the agent's monotonic clock. The conversion changes only when the
// engine's clock is stepped, so timestamps keep their exact order otherwise.
type engineClock struct {
	base   time.Time    // any reading of the agent's clock
	offset atomic.Int64 // by how many nanoseconds the engine's clock is ahead of one that has run steadily since base
}

// newClock returns a clock that agrees with this host's until a response of the engine shows otherwise.
func newClock() *engineClock { return &engineClock{base: time.Now()} }

// observe takes the Date of a response that has just arrived.
func (c *engineClock) observe(date, sent time.Time) {
	now := time.Now()
	if date.After(c.stamp(sent).Add(-2*clockSlack)) && date.Before(c.stamp(now).Add(clockSlack)) {
		return
	}
	if date = date.Add(clockSlack / 2); now.Sub(date).Abs() < clockSlack {
		date = now.UTC() // the engine shares this host's clock, which is more precise than the header
	}
	c.offset.Store(int64(date.Sub(c.base) - now.Sub(c.base)))
}

// stamp converts a time of the agent to the engine's clock as it is set now.
func (c *engineClock) stamp(t time.Time) time.Time {
	return c.base.UTC().Add(t.Sub(c.base) + time.Duration(c.offset.Load()))
}

// steady is the reverse of stamp. A timestamp in the future is from before the clock was set back. Its age is not known,
// but it is older than all that have been made since.
func (c *engineClock) steady(stamp time.Time) time.Time {
	if stamp.IsZero() {
		return stamp
	}
	t := c.base.Add(stamp.Sub(c.stamp(c.base)))
	if c.inFuture(stamp) {
		return t.Add(-longAgo)
	}
	return t
}

// inFuture reports whether a timestamp was made before the clock was set back.
func (c *engineClock) inFuture(stamp time.Time) bool {
	return stamp.Sub(c.stamp(time.Now())) > 3*clockSlack
}

// started converts the start of a container. The age of its process reveals a step that the agent has not witnessed.
func (c *engineClock) started(stamp time.Time, pid int, id string) time.Time {
	t := c.steady(stamp)
	start, ok := boot.ProcessStart(fmt.Sprint("/proc/", pid))
	if age := boot.Uptime() - start; ok && process.InCgroup(pid, id) && (time.Since(t)-age).Abs() > time.Minute {
		return time.Now().Add(-age)
	}
	return t
}

// Convert sets the monotonic times of in. last is the previous inspect of that container, or nil. It has the timestamps
// that were converted before, which is done only once because the clock may be stepped later.
func (c *engineClock) Convert(in, last *inspected) {
	if last == nil {
		last = &inspected{created: c.steady(in.stamps.created)}
	}
	in.created, in.state.started, in.state.finished = last.created, last.state.started, last.state.finished
	if !in.stamps.started.Equal(last.stamps.started) {
		in.state.started = c.started(in.stamps.started, in.state.pid, in.ID)
	}
	if !in.stamps.finished.Equal(last.stamps.finished) {
		in.state.finished = c.steady(in.stamps.finished)
	}
	in.probesFail = !in.stamps.failing.IsZero() && !c.steady(in.stamps.failing).Before(in.state.started)
}

// Saved converts a timestamp that an earlier run of the agent has saved together with the time of the boot, which is zero
// for another boot. One of this boot follows the steps that the agent has missed. Any other must keep its date, because
// the steps of this boot say nothing about it.
func (c *engineClock) Saved(stamp, booted time.Time) (t time.Time, thisBoot bool) {
	age := time.Since(boot.Began.Add(stamp.Sub(booted)))
	if booted.IsZero() || age < -clockSlack || age > time.Since(boot.Began).Abs() { // simulated time precedes the boot
		return c.steady(stamp), false
	}
	if step := c.stamp(boot.Began).Sub(booted); step.Abs() > 3*clockSlack {
		stamp = stamp.Add(step)
	}
	return c.steady(stamp), true
}
