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

// convertSaved converts a time of a crash in docker.json. One of this boot follows the steps that the agent has missed.
// Any other keeps its date, because the steps of this boot say nothing about it.
func (s *state) convertSaved(stamp time.Time) time.Time {
	age := time.Since(boot.Began.Add(stamp.Sub(s.booted)))
	if s.booted.IsZero() || age < -clockSlack || age > time.Since(boot.Began).Abs() { // simulated time precedes the boot
		t := s.clock.steady(stamp)
		s.dates[t] = stamp
		return t
	}
	if step := s.clock.stamp(boot.Began).Sub(s.booted); step.Abs() > 3*clockSlack {
		stamp = stamp.Add(step)
	}
	return s.clock.steady(stamp)
}

// convertTimes sets the monotonic times of c. A timestamp is converted only once, as the clock may be stepped later.
func (s *state) convertTimes(c *inspected) {
	last := &inspected{created: s.clock.steady(c.stamps.created)}
	if rec := s.records[c.ID]; rec != nil && rec.last != nil {
		last = rec.last
	}
	c.created, c.state.started, c.state.finished = last.created, last.state.started, last.state.finished
	if !c.stamps.started.Equal(last.stamps.started) {
		c.state.started = s.clock.started(c.stamps.started, c.state.pid, c.ID)
	}
	if !c.stamps.finished.Equal(last.stamps.finished) {
		c.state.finished = s.clock.steady(c.stamps.finished)
	}
	c.probesFail = !c.stamps.failing.IsZero() && !s.clock.steady(c.stamps.failing).Before(c.state.started)
}
