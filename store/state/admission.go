package state

import (
	"cmp"
	"errors"
	"fmt"

	"berth"
)

// admission refuses records that do not fit those before them: rows without a key, rows that are
// there twice, and references to unknown rows. A Loader and a Verifier share it.
type admission struct {
	t       *Tx           // has the rows so far; in a Verifier only the prepared queries
	keys    *fingerprints // of the rows so far in a Verifier; nil in a Loader
	history *uint64       // number of the last entry
}

var errEmptyRecord = errors.New("record without a row")

// has reports whether a row with that primary key has been admitted.
func (a *admission) has(in table, k key) bool {
	if a.keys != nil {
		return a.keys.has(in, k)
	}
	row, _ := a.t.db.trees[in].Get(k)
	return row != nil
}

// claim reports whether a primary key is still free for the present row.
func (a *admission) claim(in table, k key) bool {
	if a.keys != nil {
		return a.keys.add(in, k)
	}
	return !a.has(in, k)
}

func (a *admission) hasNode(name string) bool  { return a.has(tableNodes, nodeKey(name)) }
func (a *admission) hasSession(id string) bool { return a.has(tableSessions, joinKey(fold(id))) }

// once refuses a row without a name, and a second row with the same key.
func (a *admission) once(in table, k key, what, name string) error {
	if name == "" {
		return fmt.Errorf("%s %q: the key is not complete", what, name)
	}
	if !a.claim(in, k) {
		return fmt.Errorf("%s %q is there twice", what, name)
	}
	return nil
}

func (a *admission) admit(rec *Record) error {
	if d := rec.delta(); d != (Delta{}) {
		if err := d.check(); err != nil {
			return err
		}
	}
	switch {
	case rec.Node != nil:
		return a.once(tableNodes, nodeKey(rec.Node.Name), "node", rec.Node.Name)
	case rec.Service != nil:
		return a.instance(rec.Service)
	case rec.Check != nil:
		return a.check(rec.Check)
	case rec.Session != nil:
		return a.session(rec.Session)
	case rec.KV != nil:
		return a.kv(rec.KV)
	case rec.Index != nil:
		return a.index(rec.Index)
	case rec.Policy != nil:
		return a.once(tableACLPolicies, aclKey(rec.Policy.ID), "policy", rec.Policy.ID)
	case rec.Role != nil:
		return a.once(tableACLRoles, aclKey(rec.Role.ID), "role", rec.Role.ID)
	case rec.Token != nil:
		return a.once(tableACLTokens, aclKey(rec.Token.AccessorID), "token", rec.Token.AccessorID)
	case rec.ACLSettings != nil:
		return a.once(tableACLSettings, globalsKey(), "the settings of", "access control")
	case rec.Tombstone != nil:
		return a.once(tableTombstones, kvKey(rec.Tombstone.Key), "tombstone of", rec.Tombstone.Key)
	case rec.LockDelay != nil:
		return a.once(tableLockDelays, kvKey(rec.LockDelay.Key), "lock-delay of", rec.LockDelay.Key)
	case rec.Coordinate != nil:
		return a.coordinate(rec.Coordinate)
	case rec.Query != nil:
		return a.query(rec.Query)
	case rec.Autopilot != nil:
		return a.once(tableAutopilot, globalsKey(), "the configuration of", "autopilot")
	case rec.Roster != nil:
		return a.once(tableRoster, globalsKey(), "the roster of", "hosts")
	case rec.Pin != nil:
		return a.once(tablePins, joinKey(rec.Pin.Datacenter), "pin of", "datacenter "+rec.Pin.Datacenter)
	case rec.History != nil:
		return a.historyEntry(rec.History)
	case rec.ACLUse != nil:
		return a.once(tableACLUses, useKey(rec.ACLUse), "refusals", "of token "+rec.ACLUse.Accessor)
	}
	return errEmptyRecord
}

func (a *admission) instance(s *berth.ServiceInstance) error {
	if !a.hasNode(s.Node) {
		return fmt.Errorf("service %q is on the unknown node %q", s.ID, s.Node)
	}
	if !a.claim(tableServices, instanceKey(s.Node, s.ID)) {
		return fmt.Errorf("service %q is on node %q twice", s.ID, s.Node)
	}
	return nil
}

func (a *admission) check(c *berth.Check) error {
	if !a.hasNode(c.Node) {
		return fmt.Errorf("check %q is on the unknown node %q", c.CheckID, c.Node)
	}
	if c.ServiceID != "" && !a.has(tableServices, instanceKey(c.Node, c.ServiceID)) {
		return fmt.Errorf("check %q is for the unknown service %q on node %q", c.CheckID, c.ServiceID, c.Node)
	}
	if !a.claim(tableChecks, instanceKey(c.Node, c.CheckID)) {
		return fmt.Errorf("check %q is on node %q twice", c.CheckID, c.Node)
	}
	return nil
}

func (a *admission) session(s *berth.Session) error {
	if s.ID == "" {
		return errMissingSessionID
	}
	if !a.hasNode(s.Node) {
		return fmt.Errorf("session %q is on the unknown node %q", s.ID, s.Node)
	}
	return a.once(tableSessions, joinKey(fold(s.ID)), "session", s.ID)
}

func (a *admission) kv(e *berth.KVEntry) error {
	if e.Key == "" {
		return errMissingKey
	}
	if e.Session != "" && !a.hasSession(e.Session) {
		return fmt.Errorf("key %q is locked by the unknown session %q", e.Key, e.Session)
	}
	return a.once(tableKV, kvKey(e.Key), "key", e.Key)
}

func (a *admission) coordinate(c *berth.NodeCoordinate) error {
	if !a.hasNode(c.Node) || c.Coord == nil {
		return fmt.Errorf("coordinate of the unknown node %q", c.Node)
	}
	return a.once(tableCoordinates, instanceKey(c.Node, c.Segment), "coordinate of node", c.Node)
}

func (a *admission) query(q *berth.PreparedQuery) error {
	if q.Session != "" && !a.hasSession(q.Session) {
		return fmt.Errorf("invalid session %q", q.Session)
	}
	return cmp.Or(a.once(tableQueries, joinKey(fold(q.ID)), "prepared query", q.ID), a.t.queryNameTaken(namesOf(q)))
}

// namesOf returns a row with only the fields by which a query is found.
func namesOf(q *berth.PreparedQuery) *preparedQuery {
	return &preparedQuery{PreparedQuery: berth.PreparedQuery{ID: q.ID, Name: q.Name, Template: q.Template}}
}

func (a *admission) historyEntry(e *berth.HistoryEntry) error {
	if e.Node == "" || a.history != nil && e.Number <= *a.history {
		return fmt.Errorf("entry %d of the history is not complete, or not after the one before", e.Number)
	}
	a.history = new(e.Number)
	return nil
}

func (a *admission) index(row *IndexRow) error {
	switch {
	case row.Kind == indexOfService && !a.has(tableServiceIndex, joinKey(row.Of)) && a.t.services[row.Of] == nil:
		return fmt.Errorf("index of the unknown service %q", row.Of)
	case row.Kind == indexOfNode && !a.hasNode(row.Of):
		return fmt.Errorf("index of the unknown node %q", row.Of)
	}
	return nil
}
