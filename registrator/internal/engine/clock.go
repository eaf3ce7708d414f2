package engine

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

// Clock converts the engine's timestamps to the agent's monotonic clock. The conversion changes only when the
// engine's clock is stepped, so timestamps keep their exact order otherwise.
type Clock struct {
	base   time.Time    // any reading of the agent's clock
	offset atomic.Int64 // by how many nanoseconds the engine's clock is ahead of one that has run steadily since base
}

// NewClock returns a clock that agrees with this host's until a response of the engine shows otherwise.
func NewClock() *Clock { return &Clock{base: time.Now()} }

// observe takes the Date of a response that has just arrived.
func (c *Clock) observe(date, sent time.Time) {
	now := time.Now()
	if date.After(c.Stamp(sent).Add(-2*clockSlack)) && date.Before(c.Stamp(now).Add(clockSlack)) {
		return
	}
	if date = date.Add(clockSlack / 2); now.Sub(date).Abs() < clockSlack {
		date = now.UTC() // the engine shares this host's clock, which is more precise than the header
	}
	c.offset.Store(int64(date.Sub(c.base) - now.Sub(c.base)))
}

// Stamp converts a time of the agent to the engine's clock as it is set now.
func (c *Clock) Stamp(t time.Time) time.Time {
	return c.base.UTC().Add(t.Sub(c.base) + time.Duration(c.offset.Load()))
}

// Steady is the reverse of Stamp. A timestamp in the future is from before the clock was set back. Its age is not known,
// but it is older than all that have been made since.
func (c *Clock) Steady(stamp time.Time) time.Time {
	if stamp.IsZero() {
		return stamp
	}
	t := c.base.Add(stamp.Sub(c.Stamp(c.base)))
	if c.InFuture(stamp) {
		return t.Add(-longAgo)
	}
	return t
}

// InFuture reports whether a timestamp was made before the clock was set back.
func (c *Clock) InFuture(stamp time.Time) bool {
	return stamp.Sub(c.Stamp(time.Now())) > 3*clockSlack
}

// Started converts the start of a container. The age of its process reveals a step that the agent has not witnessed.
func (c *Clock) Started(stamp time.Time, pid int, id string) time.Time {
	t := c.Steady(stamp)
	start, ok := boot.ProcessStart(fmt.Sprint("/proc/", pid))
	if age := boot.Uptime() - start; ok && process.InCgroup(pid, id) && (time.Since(t)-age).Abs() > time.Minute {
		return time.Now().Add(-age)
	}
	return t
}

// Convert sets the monotonic times of in. last is the previous inspect of that container, or nil. It has the timestamps
// that were converted before, which is done only once because the clock may be stepped later.
func (c *Clock) Convert(in, last *Container) {
	if last == nil {
		last = &Container{Created: c.Steady(in.Stamps.Created)}
	}
	in.Created, in.State.Started, in.State.Finished = last.Created, last.State.Started, last.State.Finished
	if !in.Stamps.Started.Equal(last.Stamps.Started) {
		in.State.Started = c.Started(in.Stamps.Started, in.State.PID, in.ID)
	}
	if !in.Stamps.Finished.Equal(last.Stamps.Finished) {
		in.State.Finished = c.Steady(in.Stamps.Finished)
	}
	in.ProbesFail = !in.Stamps.failing.IsZero() && !c.Steady(in.Stamps.failing).Before(in.State.Started)
}

// Saved converts a timestamp that an earlier run of the agent has saved together with the time of the boot, which is zero
// for another boot. One of this boot follows the steps that the agent has missed. Any other must keep its date, because
// the steps of this boot say nothing about it.
func (c *Clock) Saved(stamp, booted time.Time) (t time.Time, thisBoot bool) {
	age := time.Since(boot.Began.Add(stamp.Sub(booted)))
	if booted.IsZero() || age < -clockSlack || age > time.Since(boot.Began).Abs() { // simulated time precedes the boot
		return c.Steady(stamp), false
	}
	if step := c.Stamp(boot.Began).Sub(booted); step.Abs() > 3*clockSlack {
		stamp = stamp.Add(step)
	}
	return c.Steady(stamp), true
}
