package state

import (
	"errors"
	"fmt"

	"berth"
)

// Loader fills a new store with records. It is for one goroutine.
type Loader struct {
	s     *Store
	t     *Tx
	rules *rules // nil unless Strict
}

// NewLoader starts a new store. onCommit is for commits after the loading, see New.
func NewLoader(onCommit func(Commit)) *Loader {
	s := New(onCommit)
	return &Loader{s: s, t: s.Begin()}
}

var errEmptyRecord = errors.New("record without a row")

// Add stores a record. Records must come in this order: nodes, services, checks, sessions, other rows, indexes.
// After an error the loader cannot be used any more.
func (l *Loader) Add(rec Record) error {
	if l.t.ops == opsPerFlush {
		l.t.pending = Commit{}
		l.t.flushed = 0
		l.t.flush()
	}
	l.t.ops++
	if err := l.add(&rec); err != nil || l.rules == nil {
		return err
	}
	return l.rules.check(l.t, &rec)
}

func (l *Loader) add(rec *Record) error {
	switch {
	case rec.Node != nil, rec.Service != nil, rec.Check != nil:
		return l.addCatalog(rec)
	case rec.Session != nil:
		return l.addSession(rec.Session)
	case rec.KV != nil:
		return l.addKV(rec.KV)
	case rec.Index != nil:
		return l.addIndex(rec.Index)
	case rec.Policy != nil, rec.Role != nil, rec.Token != nil, rec.ACLSettings != nil:
		return l.addACL(rec)
	}
	return l.addOther(rec)
}

func (l *Loader) addCatalog(rec *Record) error {
	d := Delta{Node: rec.Node, Service: rec.Service, Check: rec.Check}
	if err := d.check(); err != nil {
		return err
	}
	switch t := l.t; {
	case d.Node != nil:
		if t.node(d.Node.Name) != nil {
			return fmt.Errorf("node %q is there twice", d.Node.Name)
		}
		t.applyDelta(d.Node.ModifyIndex, &d)
	case d.Service != nil:
		return l.addInstance(&d)
	default:
		return l.addCheck(&d)
	}
	return nil
}

func (l *Loader) addInstance(d *Delta) error {
	s := d.Service
	if l.t.node(s.Node) == nil {
		return fmt.Errorf("service %q is on the unknown node %q", s.ID, s.Node)
	}
	if l.t.instance(s.Node, s.ID) != nil {
		return fmt.Errorf("service %q is on node %q twice", s.ID, s.Node)
	}
	l.t.applyDelta(s.ModifyIndex, d)
	return nil
}

func (l *Loader) addCheck(d *Delta) error {
	c := d.Check
	if l.t.node(c.Node) == nil {
		return fmt.Errorf("check %q is on the unknown node %q", c.CheckID, c.Node)
	}
	if c.ServiceID != "" && l.t.instance(c.Node, c.ServiceID) == nil {
		return fmt.Errorf("check %q is for the unknown service %q on node %q", c.CheckID, c.ServiceID, c.Node)
	}
	if l.t.check(c.Node, c.CheckID) != nil {
		return fmt.Errorf("check %q is on node %q twice", c.CheckID, c.Node)
	}
	l.t.applyDelta(c.ModifyIndex, d)
	return nil
}

func (l *Loader) addSession(s *berth.Session) error {
	if s.ID == "" {
		return errMissingSessionID
	}
	if l.t.node(s.Node) == nil {
		return fmt.Errorf("session %q is on the unknown node %q", s.ID, s.Node)
	}
	if l.t.session(s.ID) != nil {
		return fmt.Errorf("session %q is there twice", s.ID)
	}
	l.t.insert(tableSessions, joinKey(fold(s.ID)), s)
	l.t.raise(&l.t.g.Sessions, s.ModifyIndex)
	return nil
}

func (l *Loader) addKV(e *berth.KVEntry) error {
	if e.Key == "" {
		return errMissingKey
	}
	if e.Session != "" && l.t.session(e.Session) == nil {
		return fmt.Errorf("key %q is locked by the unknown session %q", e.Key, e.Session)
	}
	if l.t.kv(e.Key) != nil {
		return fmt.Errorf("key %q is there twice", e.Key)
	}
	l.t.putKV(e.ModifyIndex, e)
	return nil
}

func (l *Loader) addACL(rec *Record) error {
	d := Delta{Policy: rec.Policy, Role: rec.Role, Token: rec.Token, ACLSettings: rec.ACLSettings}
	if err := d.check(); err != nil {
		return err
	}
	var err error
	switch t := l.t; {
	case d.Policy != nil:
		err = once[berth.ACLPolicy](t, tableACLPolicies, aclKey(d.Policy.ID), "policy", d.Policy.ID)
	case d.Role != nil:
		err = once[berth.ACLRole](t, tableACLRoles, aclKey(d.Role.ID), "role", d.Role.ID)
	case d.Token != nil:
		err = once[berth.ACLToken](t, tableACLTokens, aclKey(d.Token.AccessorID), "token", d.Token.AccessorID)
	default:
		err = once[ACLSettings](t, tableACLSettings, globalsKey(), "the settings of", "access control")
	}
	if err != nil {
		return err
	}
	if d.Token != nil {
		for i, link := range d.Token.Grants.Policies {
			if p := lookup[berth.ACLPolicy](&l.t.rows, tableACLPolicies, aclKey(link.ID)); p != nil {
				d.Token.Grants.Policies[i].ID = p.ID // one text in memory for all tokens
			}
		}
	}
	l.t.putACL(0, d) // the index follows
	return nil
}

func (l *Loader) addOther(rec *Record) error {
	t := l.t
	switch {
	case rec.Tombstone != nil:
		d := rec.Tombstone
		if err := once[Tombstone](t, tableTombstones, kvKey(d.Key), "tombstone of", d.Key); err != nil {
			return err
		}
		t.insert(tableTombstones, kvKey(d.Key), d)
		t.raise(&t.g.Tombstones, d.Index)
	case rec.LockDelay != nil:
		d := rec.LockDelay
		if err := once[LockDelay](t, tableLockDelays, kvKey(d.Key), "lock-delay of", d.Key); err != nil {
			return err
		}
		t.insert(tableLockDelays, kvKey(d.Key), d)
	case rec.Coordinate != nil:
		c := rec.Coordinate
		if t.node(c.Node) == nil || c.Coord == nil {
			return fmt.Errorf("coordinate of the unknown node %q", c.Node)
		}
		if err := once[berth.NodeCoordinate](t, tableCoordinates, instanceKey(c.Node, c.Segment), "coordinate of node", c.Node); err != nil {
			return err
		}
		t.insert(tableCoordinates, instanceKey(c.Node, c.Segment), c)
	case rec.Query != nil:
		q := rec.Query
		if err := once[preparedQuery](t, tableQueries, joinKey(fold(q.ID)), "prepared query", q.ID); err != nil {
			return err
		}
		row, _ := compileQuery(q)
		if err := t.queryConflict(row); err != nil {
			return err
		}
		t.putQuery(q.ModifyIndex, row)
	case rec.Autopilot != nil:
		if err := once[berth.AutopilotConfig](t, tableAutopilot, globalsKey(), "the configuration of", "autopilot"); err != nil {
			return err
		}
		t.putAutopilot(rec.Autopilot.ModifyIndex, rec.Autopilot)
	case rec.Roster != nil:
		if err := once[Roster](t, tableRoster, globalsKey(), "the roster of", "hosts"); err != nil {
			return err
		}
		t.insert(tableRoster, globalsKey(), rec.Roster)
	case rec.Pin != nil:
		if err := once[Pin](t, tablePins, joinKey(rec.Pin.Datacenter), "pin of datacenter", rec.Pin.Datacenter); err != nil {
			return err
		}
		t.insert(tablePins, joinKey(rec.Pin.Datacenter), rec.Pin)
	case rec.History != nil:
		e, all := rec.History, t.history
		if e.Node == "" || len(all) > 0 && e.Number <= all[len(all)-1].Number {
			return fmt.Errorf("entry %d of the history is not complete, or not after the one before", e.Number)
		}
		t.appendHistory(e)
	case rec.ACLUse != nil:
		if err := once[berth.ACLUse](t, tableACLUses, useKey(rec.ACLUse), "refusals", "of token "+rec.ACLUse.Accessor); err != nil {
			return err
		}
		t.insert(tableACLUses, useKey(rec.ACLUse), rec.ACLUse)
	default:
		return errEmptyRecord
	}
	return nil
}

// once refuses a row without a name, and a second row with the same key.
func once[T any](t *Tx, in table, k key, what, name string) error {
	if name == "" {
		return fmt.Errorf("%s %q: the key is not complete", what, name)
	}
	if lookup[T](&t.rows, in, k) != nil {
		return fmt.Errorf("%s %q is there twice", what, name)
	}
	return nil
}

// addIndex raises the index of a service or a node: the rows of it alone give a lower one when the last change was
// a removal. It sets the other indexes, which the loading of rows may have made too high. Kinds of newer versions
// are skipped.
func (l *Loader) addIndex(row *IndexRow) error {
	t := l.t
	switch row.Kind {
	case indexOfService:
		if lookup[serviceRow](&t.rows, tableServiceIndex, joinKey(row.Of)) == nil && t.services[row.Of] == nil {
			return fmt.Errorf("index of the unknown service %q", row.Of)
		}
		t.touchService(row.Index, row.Of, 0)
	case indexOfNode:
		if t.node(row.Of) == nil {
			return fmt.Errorf("index of the unknown node %q", row.Of)
		}
		t.removedFrom(row.Index, row.Of)
	default:
		for _, m := range t.g.members() {
			if m.kind == row.Kind {
				*m.index, t.gDirty = row.Index, true
			}
		}
	}
	return nil
}

// Done returns the store with the records as its state at index.
func (l *Loader) Done(index uint64) *Store {
	l.t.complete()
	l.s.loaded = index
	l.s.show(l.t.db, index)
	l.s.writer.Notify()
	for row := range each[serviceRow](l.t.db, nil, tableServiceIndex, nil) {
		row.prepare(l.s.Read())
	}
	l.s.whole.Store(l.s.Read())
	l.s.writing.Unlock()
	return l.s
}
