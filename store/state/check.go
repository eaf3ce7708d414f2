package state

import (
	"berth"
)

func (t *rows) check(node, id string) *berth.Check {
	return lookup[berth.Check](t, tableChecks, instanceKey(node, id))
}

func checkID(c *berth.Check) string {
	if c.CheckID == "" {
		return c.Name
	}
	return c.CheckID
}

// applyCheck registers c, which it does not change, on a node that has the instance of c; node is the name as
// stored. Sessions that are bound to the check end when it is critical.
func (t command) applyCheck(node string, c *berth.Check) *berth.Check {
	row := *c
	row.Node, row.CheckID = node, checkID(c)
	if row.Status == "" {
		row.Status = berth.StatusCritical
	}
	row.ServiceName, row.ServiceTags = "", nil
	if row.ServiceID != "" {
		s := t.instance(node, row.ServiceID)
		row.ServiceID, row.ServiceName, row.ServiceTags = s.ID, s.Name, s.Tags
	}
	row.CreateIndex, row.ModifyIndex, row.CriticalSince = t.idx, t.idx, 0
	old := t.check(node, row.CheckID)
	row.StatusSince = t.now
	if old != nil && old.Status == row.Status {
		row.StatusSince = old.StatusSince
	}
	if row.Status == berth.StatusCritical {
		row.CriticalSince = t.now
		if old != nil && old.Status == berth.StatusCritical {
			row.CriticalSince = old.CriticalSince
		}
	}
	if old != nil {
		if old.Same(&row) {
			return old
		}
		row.CreateIndex = old.CreateIndex
	}
	t.watchCheck(old, &row)
	t.putCheck(t.idx, old, &row)
	if row.Status == berth.StatusCritical {
		t.endSessions(sessionsByCheck, instanceKey(node, row.CheckID))
	}
	return &row
}

// putCheck stores row in the place of old, nil for none, and raises the indexes of the services that the check was
// for and is for.
func (t *rows) putCheck(idx uint64, old, row *berth.Check) {
	if old != nil && fold(old.ServiceID) != fold(row.ServiceID) {
		t.touchCheck(idx, old)
	}
	t.insert(tableChecks, instanceKey(row.Node, row.CheckID), row)
	t.pending.Deltas = append(t.pending.Deltas, Delta{Check: row})
	t.changedOn(max(idx, row.ModifyIndex), row.Node)
	t.touchCheck(idx, row)
}

// touchCheck raises the index of the check's service or, for a check of the node, of all services there.
func (t *rows) touchCheck(idx uint64, c *berth.Check) {
	t.raise(&t.g.Checks, idx)
	if c.ServiceID == "" {
		t.touchServicesOf(idx, c.Node)
	} else if s := t.instance(c.Node, c.ServiceID); s != nil {
		t.touchInstance(idx, s, 0)
	}
}

// deleteCheck deletes a check and ends sessions that are bound to it.
func (t command) deleteCheck(c *berth.Check) {
	t.watchCheck(c, nil)
	t.dropCheck(t.idx, c)
	t.endSessions(sessionsByCheck, instanceKey(c.Node, c.CheckID))
}

// dropCheck removes only the row of the check.
func (t *rows) dropCheck(idx uint64, c *berth.Check) {
	t.remove(tableChecks, instanceKey(c.Node, c.CheckID))
	t.pending.Deltas = append(t.pending.Deltas, Delta{Deleted: true, Check: &berth.Check{Node: c.Node, CheckID: c.CheckID}})
	t.touchCheck(idx, c)
	t.removedFrom(idx, c.Node)
}

// checksOf returns the checks of an instance, or those of the node itself for "".
func (t *rows) checksOf(node, serviceID string) []*berth.Check {
	return t.db.checksOf(nil, node, serviceID)
}

// checksOf appends the checks of an instance, or those of the node itself for "", to checks.
func (db *tables) checksOf(checks []*berth.Check, node, serviceID string) []*berth.Check {
	for c := range each[berth.Check](db, nil, checksByInstance, joinKey(fold(node), fold(serviceID))) {
		checks = append(checks, c)
	}
	return checks
}
