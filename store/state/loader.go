package state

import (
	"berth"
)

// Loader fills a new store with records. It is for one goroutine.
type Loader struct {
	admission
	s     *Store
	rules *rules // nil unless Strict
}

// NewLoader starts a new store. onCommit is for commits after the loading, see New.
func NewLoader(onCommit func(Commit)) *Loader {
	s := New(onCommit)
	return &Loader{s: s, admission: admission{t: s.Begin()}}
}

// Add stores a record. Records must come in this order: nodes, services, checks, sessions, other rows, indexes.
// After an error the loader cannot be used any more.
func (l *Loader) Add(rec Record) error {
	if l.t.ops == opsPerFlush {
		l.t.pending = Commit{}
		l.t.flushed = 0
		l.t.flush()
	}
	l.t.ops++
	err := l.admit(&rec)
	if err == nil && l.rules != nil {
		err = l.rules.check(&rec)
	}
	if err == nil {
		l.add(&rec)
	}
	return err
}

// add stores a row that has been admitted.
func (l *Loader) add(rec *Record) {
	switch t, d := l.t, rec.delta(); {
	case rec.Node != nil:
		t.applyDelta(rec.Node.ModifyIndex, &d)
	case rec.Service != nil:
		t.applyDelta(rec.Service.ModifyIndex, &d)
	case rec.Check != nil:
		t.applyDelta(rec.Check.ModifyIndex, &d)
	case rec.Session != nil:
		t.insert(tableSessions, joinKey(fold(rec.Session.ID)), rec.Session)
		t.raise(&t.g.Sessions, rec.Session.ModifyIndex)
	case rec.KV != nil:
		t.putKV(rec.KV.ModifyIndex, rec.KV)
	case rec.Index != nil:
		l.addIndex(rec.Index)
	case d.forACL():
		l.addACL(d)
	case rec.Tombstone != nil:
		t.insert(tableTombstones, kvKey(rec.Tombstone.Key), rec.Tombstone)
		t.raise(&t.g.Tombstones, rec.Tombstone.Index)
	case rec.LockDelay != nil:
		t.insert(tableLockDelays, kvKey(rec.LockDelay.Key), rec.LockDelay)
	case rec.Coordinate != nil:
		t.insert(tableCoordinates, instanceKey(rec.Coordinate.Node, rec.Coordinate.Segment), rec.Coordinate)
	case rec.Query != nil:
		row, _ := compileQuery(rec.Query)
		t.putQuery(rec.Query.ModifyIndex, row)
	case rec.Autopilot != nil:
		t.putAutopilot(rec.Autopilot.ModifyIndex, rec.Autopilot)
	case rec.Roster != nil:
		t.insert(tableRoster, globalsKey(), rec.Roster)
	case rec.Pin != nil:
		t.insert(tablePins, joinKey(rec.Pin.Datacenter), rec.Pin)
	case rec.History != nil:
		t.appendHistory(rec.History)
	case rec.ACLUse != nil:
		t.insert(tableACLUses, useKey(rec.ACLUse), rec.ACLUse)
	}
}

func (l *Loader) addACL(d Delta) {
	if d.Token != nil {
		for i, link := range d.Token.Grants.Policies {
			if p := lookup[berth.ACLPolicy](&l.t.rows, tableACLPolicies, aclKey(link.ID)); p != nil && p.ID == link.ID {
				d.Token.Grants.Policies[i].ID = p.ID // one text in memory for all tokens
			}
		}
	}
	l.t.putACL(0, d) // the index follows
}

// addIndex raises the index of a service or a node: the rows of it alone give a lower one when the last change was
// a removal. It sets the other indexes, which the loading of rows may have made too high. Kinds of newer versions
// are skipped.
func (l *Loader) addIndex(row *IndexRow) {
	t := l.t
	switch row.Kind {
	case indexOfService:
		t.touchService(row.Index, row.Of, 0)
	case indexOfNode:
		t.removedFrom(row.Index, row.Of)
	default:
		for _, m := range t.g.members() {
			if m.kind == row.Kind {
				*m.index, t.gDirty = row.Index, true
			}
		}
	}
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
