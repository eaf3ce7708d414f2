package leader

import (
	"context"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/store/command"
	"berth/store/state"
)

const (
	overdueLook  = 100 * time.Millisecond // changes of checks are looked at together
	overdueRetry = time.Second
	overdueIdle  = time.Minute
	overdueChunk = 512 // services in one log entry
)

// removeOverdue removes services whose checks have been critical for too long (DeregisterCriticalServiceAfter) and whose agent
// is dead, until ctx ends. The catalog has the time at which a check became critical, so a new leader goes on where the last
// one stopped.
func (c *Config) removeOverdue(ctx context.Context) {
	var timers expiries
	for ctx.Err() == nil {
		all, changed, abandon := c.State().Overdue()
		next := time.Now().Add(c.deregister(ctx, all, &timers))
		t := time.NewTimer(time.Until(next))
		select {
		case <-ctx.Done():
		case <-t.C:
		case <-abandon:
		case <-changed:
			_ = backoff.Sleep(ctx, min(overdueLook, time.Until(next)))
		}
		t.Stop()
	}
}

// deregister removes overdue services. It returns the time until the next service is overdue, at most overdueIdle.
func (c *Config) deregister(ctx context.Context, all []state.Overdue, timers *expiries) time.Duration {
	next := overdueIdle
	var due []berth.CatalogOp
	timers.begin(c.wallClock())
	for _, o := range all {
		life := max(o.Check.DeregisterAfter, o.Check.Definition.DeregisterCriticalServiceAfter).D()
		if left := timers.left(expiry{o.Check.Node, o.Check.CheckID, o.At, life}); left > 0 {
			next = min(next, left)
			continue
		}
		c.Log.Warn("deregistering a service that was critical for too long and whose agent is dead",
			"node", o.Check.Node, "service", o.Check.ServiceName, "id", o.Check.ServiceID, "check", o.Check.CheckID)
		due = append(due, berth.CatalogOp{
			Deregister: &berth.Deregistration{Node: o.Check.Node, CheckID: o.Check.CheckID, Overdue: true},
			Origin:     berth.Origin{Cause: berth.CauseCheck, Text: o.Check.Name + " was critical for " + o.Check.DeregisterAfter.String()},
		})
	}
	for len(due) > 0 {
		n := min(len(due), overdueChunk)
		if _, err := c.Propose(ctx, &command.Catalog{Ops: due[:n]}); err != nil {
			if ctx.Err() == nil {
				c.Log.Warn("deregister overdue services, will try again", "err", err)
			}
			return overdueRetry
		}
		due = due[n:]
	}
	return next
}
