package dnsproxy

import (
	"slices"
	"strconv"
	"time"

	"berth"
)

// held returns the instances that stand in while a service has no healthy one: those that were
// healthy until they went silent a short while ago. A stalled host is more likely to come back than
// NXDOMAIN is to help. They are copies without checks; the catalog keeps calling them critical.
func (b *build) held(entries []*berth.HealthEntry) (out []*berth.HealthEntry) {
	if b.set.zone.HoldLastHealthy <= 0 || slices.ContainsFunc(entries, optsOutOfHold) {
		return nil
	}
	now := b.now()
	for _, e := range entries {
		if !slices.ContainsFunc(e.Checks, func(c *berth.Check) bool { return !b.tolerates(c, now) }) {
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

// tolerates reports whether an instance with this check may be held.
func (b *build) tolerates(c *berth.Check, now time.Time) bool {
	if c.Status != berth.StatusCritical {
		return c.Status == berth.StatusPassing || !b.set.zone.OnlyPassing
	}
	// The time is the leader's, whose clock may be ahead.
	recent := now.Sub(time.Unix(0, c.CriticalSince)).Abs() < b.set.zone.HoldLastHealthy
	return recent && (c.TimedOut() || c.CheckID == berth.NodeHealthCheckID)
}
