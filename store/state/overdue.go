package state

import (
	"time"

	"berth"
)

// Overdue is a critical check whose service is to be deregistered at a time, and no living agent will do that.
type Overdue struct {
	Check *berth.Check
	At    time.Time
}

// minDeregisterAfter replaces shorter times.
const minDeregisterAfter = time.Second

// deadline is when the service of c is to be deregistered; false: it stays. DeregisterCriticalServiceAfter counts
// from when the check became critical or its agent was found dead, whichever was first. serf is the node's serfHealth
// check, which is critical when the agent is dead; a living agent deregisters the service itself. It is nil for
// nodes without an agent.
func deadline(c, serf *berth.Check) (time.Time, bool) {
	after := max(c.DeregisterAfter, c.Definition.DeregisterCriticalServiceAfter)
	if after <= 0 || c.ServiceID == "" {
		return time.Time{}, false
	}
	since := c.CriticalSince
	if serf != nil {
		if serf.CriticalSince == 0 {
			return time.Time{}, false
		}
		if since == 0 || serf.CriticalSince < since {
			since = serf.CriticalSince
		}
	}
	return time.Unix(0, since).Add(max(after.D(), minDeregisterAfter)), since != 0
}

// Overdue returns the checks whose services are to be deregistered, now or later, in no order. changed or abandon
// (see AbandonCh) is closed when the result may have changed.
func (s *Store) Overdue() (all []Overdue, changed, abandon <-chan struct{}) {
	r := s.Read()
	critical, watch := r.db.trees[checksByStatus].Below(joinKey(berth.StatusCritical))
	for raw := range critical.Values {
		c := raw.(*berth.Check)
		serf := get[berth.Check](r.db, nil, tableChecks, instanceKey(c.Node, berth.NodeHealthCheckID))
		switch {
		case c == serf:
			all = overdueOn(r, all, serf)
		case serf == nil:
			if at, ok := deadline(c, nil); ok {
				all = append(all, Overdue{c, at})
			}
		}
	}
	return all, watch.Changed(), s.abandon
}

// overdueOn appends the overdue checks of a node whose agent is dead.
func overdueOn(r *Reader, all []Overdue, serf *berth.Check) []Overdue {
	for c := range each[berth.Check](r.db, nil, tableChecks, nodeKey(serf.Node)) {
		if at, ok := deadline(c, serf); ok {
			all = append(all, Overdue{c, at})
		}
	}
	return all
}

// deleteOverdue deletes the service of a check, if its deadline has passed: the agent may have come back since the
// leader looked.
func (t command) deleteOverdue(node, checkID string) {
	c := t.check(node, checkID)
	if c == nil {
		return
	}
	at, ok := deadline(c, t.check(node, berth.NodeHealthCheckID))
	if !ok || at.UnixNano() > t.now {
		return
	}
	if s := t.instance(node, c.ServiceID); s != nil {
		t.deleteInstance(s)
	}
}
