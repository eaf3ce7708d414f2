package state

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"berth"
)

// HTTP clients match on these texts.
var (
	errMissingKey     = errors.New("Must provide key")
	errMissingSession = errors.New("missing session")
)

// KV applies one write. ok is false when a compare failed or a lock was not free. now is the
// leader's wall clock in Unix nanoseconds.
func (t *Tx) KV(idx uint64, now int64, op berth.KVOp) (ok bool, err error) {
	t.began(idx)
	ok, _, err = command{t, idx, now}.kvOp(&op)
	return ok, err
}

// kvOp also returns the row as it is after the write, nil when there is none.
func (t command) kvOp(op *berth.KVOp) (bool, *berth.KVEntry, error) {
	e := &op.Entry
	if e.Key == "" && op.Verb != berth.KVDeleteTree {
		return false, nil, errMissingKey
	}
	old := t.kv(e.Key)
	switch op.Verb {
	case berth.KVSet:
		return true, t.setKV(old, e), nil
	case berth.KVCAS:
		if old == nil && e.ModifyIndex != 0 || old != nil && old.ModifyIndex != e.ModifyIndex {
			return false, old, nil
		}
		return true, t.setKV(old, e), nil
	case berth.KVLock:
		return t.lockKV(old, e)
	case berth.KVUnlock:
		return t.unlockKV(old, e)
	case berth.KVDelete:
		if old != nil {
			t.deleteKV(old)
		}
		return true, nil, nil
	case berth.KVDeleteCAS:
		if old == nil {
			return true, nil, nil
		}
		if old.ModifyIndex != e.ModifyIndex {
			return false, old, nil
		}
		t.deleteKV(old)
		return true, nil, nil
	case berth.KVDeleteTree:
		t.deleteTree(e.Key)
		return true, nil, nil
	}
	return false, nil, fmt.Errorf("unknown KV operation: %s", op.Verb)
}

func (t *rows) kv(k string) *berth.KVEntry {
	return lookup[berth.KVEntry](t, tableKV, kvKey(k))
}

// setKV writes value and flags and keeps the lock.
func (t command) setKV(old, e *berth.KVEntry) *berth.KVEntry {
	row := &berth.KVEntry{Key: e.Key, Flags: e.Flags, Value: e.Value}
	if old != nil {
		row.Session, row.LockIndex = old.Session, old.LockIndex
	}
	return t.putChangedKV(old, row)
}

func (t command) lockKV(old, e *berth.KVEntry) (bool, *berth.KVEntry, error) {
	if e.Session == "" {
		return false, nil, errMissingSession
	}
	s := t.session(e.Session)
	if s == nil {
		return false, nil, fmt.Errorf("invalid session %q", e.Session)
	}
	row := &berth.KVEntry{Key: e.Key, Flags: e.Flags, Value: e.Value, Session: s.ID, LockIndex: 1}
	switch {
	case old != nil && old.Session == s.ID:
		row.LockIndex = old.LockIndex
	case old != nil && old.Session != "":
		return false, old, nil
	case t.lockDelayed(e.Key):
		return false, old, nil
	case old != nil:
		row.LockIndex = old.LockIndex + 1
	}
	return true, t.putChangedKV(old, row), nil
}

func (t command) unlockKV(old, e *berth.KVEntry) (bool, *berth.KVEntry, error) {
	if e.Session == "" {
		return false, nil, errMissingSession
	}
	if old == nil || !strings.EqualFold(old.Session, e.Session) {
		return false, old, nil
	}
	row := &berth.KVEntry{Key: e.Key, Flags: e.Flags, Value: e.Value, LockIndex: old.LockIndex}
	return true, t.putChangedKV(old, row), nil
}

// lockDelayed is whether the key's lock-delay lasts; a lock-delay that is over is removed.
func (t command) lockDelayed(k string) bool {
	d := lookup[LockDelay](&t.rows, tableLockDelays, kvKey(k))
	if d == nil {
		return false
	}
	if t.now < d.Until {
		return true
	}
	t.remove(tableLockDelays, kvKey(d.Key))
	return false
}

// putChangedKV stores row and sets its indexes, unless old has the same content.
func (t command) putChangedKV(old, row *berth.KVEntry) *berth.KVEntry {
	row.CreateIndex, row.ModifyIndex = t.idx, t.idx
	if old != nil {
		if old.Flags == row.Flags && old.Session == row.Session && old.LockIndex == row.LockIndex && bytes.Equal(old.Value, row.Value) {
			return old
		}
		row.CreateIndex = old.CreateIndex
	}
	t.putKV(t.idx, row)
	return row
}

// putKV stores a row as it is.
func (t *rows) putKV(idx uint64, row *berth.KVEntry) {
	t.insert(tableKV, kvKey(row.Key), row)
	t.raise(&t.g.KV, idx)
}

func (t command) deleteKV(e *berth.KVEntry) {
	t.remove(tableKV, kvKey(e.Key))
	t.addTombstone(e.Key)
}

// deleteTree deletes all keys below prefix and leaves one tombstone for all.
func (t command) deleteTree(prefix string) {
	found := false
	for e := range each[berth.KVEntry](t.db, nil, tableKV, kvKey(prefix)) {
		t.remove(tableKV, kvKey(e.Key))
		found = true
	}
	if found {
		t.addTombstone(prefix)
	}
}

func (t command) addTombstone(k string) {
	t.raise(&t.g.KV, t.idx)
	t.raise(&t.g.Tombstones, t.idx)
	if k == "" { // all keys: a read of "" has the index of the table
		t.raise(&t.g.Reaped, t.idx)
		return
	}
	t.insert(tableTombstones, kvKey(k), &Tombstone{Key: k, Index: t.idx})
}

// Reap removes the tombstones of deletions at or before index upTo, and the lock-delays that are over at
// now, the leader's wall clock in Unix nanoseconds.
func (t *Tx) Reap(now int64, upTo uint64) {
	for d := range each[Tombstone](t.db, nil, tombstonesByIndex, nil) {
		if d.Index > upTo {
			break
		}
		t.remove(tableTombstones, kvKey(d.Key))
		t.raise(&t.g.Reaped, d.Index)
	}
	for d := range each[LockDelay](t.db, nil, tableLockDelays, nil) {
		if d.Until <= now {
			t.remove(tableLockDelays, kvKey(d.Key))
		}
	}
}
