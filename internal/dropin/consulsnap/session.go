package consulsnap

import (
	"cmp"
	"slices"
	"strings"

	"berth"
)

type session struct {
	berth.Session
	Checks []string // the older name of NodeChecks
}

func (r *reader) session(in *session) error {
	s := &in.Session
	if len(in.Checks) > 0 {
		s.NodeChecks = append(s.NodeChecks, in.Checks...)
		slices.Sort(s.NodeChecks)
		s.NodeChecks = slices.Compact(s.NodeChecks)
	}
	s.Behavior = cmp.Or(s.Behavior, berth.SessionRelease)
	s.LockDelay = max(s.LockDelay, 0)
	r.Sessions = append(r.Sessions, s)
	return nil
}

// endSessions invalidates the sessions that nodes, by lower-case name, do not keep alive.
func (s *Snapshot) endSessions(nodes map[string]*berth.NodeServices) {
	ended := map[string]string{} // behavior by ID
	s.Sessions = slices.DeleteFunc(s.Sessions, func(x *berth.Session) bool {
		if n := nodes[strings.ToLower(x.Node)]; n != nil && healthy(x, n.Checks) {
			return false
		}
		if x.ID != "" { // which all unlocked keys have
			ended[strings.ToLower(x.ID)] = x.Behavior
		}
		s.LeftOut.add("sessions whose checks are gone or critical, with their locks", x.ID)
		return true
	})
	s.Keys = slices.DeleteFunc(s.Keys, func(e *berth.KVEntry) bool {
		behavior := ended[strings.ToLower(e.Session)]
		if behavior != "" {
			e.Session, e.ModifyIndex = "", max(e.ModifyIndex, s.Index)
		}
		if behavior == berth.SessionDelete {
			s.Tombstones[e.Key] = e.ModifyIndex
		}
		return behavior == berth.SessionDelete
	})
	s.Queries = slices.DeleteFunc(s.Queries, func(q *berth.PreparedQuery) bool {
		return ended[strings.ToLower(q.Session)] != ""
	})
}

func healthy(s *berth.Session, checks []*berth.Check) bool {
	ids := slices.Clone(s.NodeChecks)
	for _, c := range s.ServiceChecks {
		ids = append(ids, c.ID)
	}
	for _, id := range ids {
		if !slices.ContainsFunc(checks, func(c *berth.Check) bool {
			return strings.EqualFold(c.CheckID, id) && c.Status != berth.StatusCritical
		}) {
			return false
		}
	}
	return true
}
