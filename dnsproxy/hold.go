package dnsproxy

import (
	"slices"
	"strconv"
	"time"

	"berth"
)

// held returns the instances that stand in while a service has no healthy one: those that were
// healthy until they went silent or were asked to stop, a short while ago. A stalled host is more likely
// to come back than NXDOMAIN is to help, and a stopping program may serve for many seconds. They are
// copies without checks; the catalog keeps calling them critical.
func (b *build) held(entries []*berth.HealthEntry) (out []*berth.HealthEntry) {
	if b.set.zone.HoldLastHealthy <= 0 || slices.ContainsFunc(entries, optsOutOfHold) {
		return nil
	}
	now := b.now()
	for _, e := range entries {
		if b.mayHold(e, now) {
			out = append(out, &berth.HealthEntry{Node: e.Node, Service: e.Service})
		}
	}
	return out
}

// now is the time on the clock that dates checks: the leader's if the view knows it, else this host's.
func (b *build) now() time.Time {
	if b.zones != nil {
		if v, ok := b.zones.view().(interface{ Now() time.Time }); ok {
			return v.Now()
		}
	}
	return time.Now()
}

func optsOutOfHold(e *berth.HealthEntry) bool {
	if e.Service == nil || e.Service.Meta[berth.MetaDNSHold] == "" {
		return false
	}
	hold, _ := strconv.ParseBool(e.Service.Meta[berth.MetaDNSHold]) // a typing error holds nothing
	return !hold
}

// mayHold reports whether an instance is critical for one of the two reasons only. One that has both is not serving.
func (b *build) mayHold(e *berth.HealthEntry, now time.Time) bool {
	stop := slices.IndexFunc(e.Checks, (*berth.Check).Stopping)
	// The time is the leader's, whose clock may be ahead.
	recent := func(c *berth.Check) bool {
		return now.Sub(time.Unix(0, c.CriticalSince)).Abs() < b.set.zone.HoldLastHealthy
	}
	forbids := func(c *berth.Check) bool {
		switch {
		case c.Status != berth.StatusCritical:
			return c.Status != berth.StatusPassing && b.set.zone.OnlyPassing
		case stop >= 0: // a check that passes while the container runs has this output too
			return c.Output != berth.OutputStopping || !recent(e.Checks[stop])
		}
		return !recent(c) || !c.TimedOut() && c.CheckID != berth.NodeHealthCheckID
	}
	return !slices.ContainsFunc(e.Checks, forbids)
}
