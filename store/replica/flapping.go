package replica

import (
	"maps"
	"slices"
	"time"

	"berth"
	"berth/internal/proxied"
	"berth/internal/signal"
	"berth/store/state"
)

// canWait reports whether a frame has only changes of flapping rows, and withdraws nothing that the disk would serve.
// So the disk keeps a flapping instance at its worst, and no restart brings back what a host has withdrawn.
// The caller holds the mutex.
func (s *saver) canWait(frame *deltas) bool {
	wait := s.saved != nil && len(frame.Queries) == 0 && len(frame.Deltas) > 0
	for i := range frame.Deltas {
		d := &frame.Deltas[i]
		flaps := s.flaps.Changed(d.Key())
		wait = wait && flaps && !mayWithdraw(s.saved, d)
	}
	return wait
}

// postpone has the frame saved as soon as any waiting row has stopped flapping.
func (s *saver) postpone(frame *deltas) {
	for i := range frame.Deltas {
		key := frame.Deltas[i].Key()
		s.waiting[key] = s.flaps.Settles(key)
	}
	if s.later != nil {
		s.later.Stop()
	}
	first := slices.MinFunc(slices.Collect(maps.Values(s.waiting)), time.Time.Compare)
	s.later = time.AfterFunc(time.Until(first), func() { signal.Wake(s.wake) })
}

// mayWithdraw reports whether DNS could return something from the saved state that it must not return after a change.
func mayWithdraw(saved *state.Reader, d *state.Delta) bool {
	switch {
	case d.Service != nil:
		return mayServe(saved, d.Service.Node, d.Service.ID)
	case d.Check != nil && d.Deleted:
		return false // if its instance goes too, that has a delta of its own
	case d.Check != nil && d.Check.ServiceID != "":
		old := saved.Check(d.Check.Node, d.Check.CheckID)
		worse := old == nil || old.ServiceID != d.Check.ServiceID || severityOf(d.Check) > severityOf(old)
		return worse && mayServe(saved, d.Check.Node, d.Check.ServiceID)
	}
	return true
}

func mayServe(saved *state.Reader, node, id string) bool {
	instance, checks := saved.InstanceChecks(node, id)
	fails := slices.ContainsFunc(checks, func(c *berth.Check) bool { return severityOf(c) == failed })
	return instance != nil && (!fails || proxied.StillRouted(&berth.HealthEntry{Service: instance, Checks: checks}))
}

// severity orders the results of a check by how few queries still get its instance.
type severity int

const (
	passing  severity = iota
	warning           // served without only_passing
	timedOut          // or stopping: served with hold_last_healthy
	failed
)

func severityOf(c *berth.Check) severity {
	switch {
	case c.Status == berth.StatusPassing:
		return passing
	case c.Status == berth.StatusWarning:
		return warning
	case c.TimedOut(), c.Output == berth.OutputStopping:
		return timedOut
	}
	return failed
}
