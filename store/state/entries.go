package state

import (
	"cmp"
	"maps"
	"slices"

	"berth"
)

// The health entries of a service are computed once, see prepare, and kept with its serviceRow. When one of them
// changes, the next serviceRow starts with the old entries and a note of which are out of date. So a change in a
// service with thousands of instances costs readers only that change.

// slot is the place of an entry in its service: node and instance ID in lower case.
type slot struct{ node, id string }

// stale has the entries of an earlier row, and which of them are out of date.
type stale struct {
	entries []*berth.HealthEntry

	// dirty may have a slot several times. The next row shares its array, and appends where no reader of this row looks.
	dirty []slot
}

// dirt has the changed entries of a service.
type dirt map[slot]bool

// inherit gives row the entries of its predecessor, unless there were more than half as many changes as entries.
// The row of an overlay is not the next one, and so may not append to the shared array.
func (row *serviceRow) inherit(old *serviceRow, d dirt, overlay bool) {
	var from stale
	if memo := old.entries.Load(); memo != nil {
		from.entries = *memo
	} else if before := old.before.Load(); before != nil {
		from = *before
	} else {
		return
	}
	if overlay {
		from.dirty = slices.Clip(from.dirty)
	}
	if (len(from.dirty)+len(d))*2 <= len(from.entries) {
		row.before.Store(&stale{from.entries, slices.AppendSeq(from.dirty, maps.Keys(d))})
	}
}

// fewInstances is the size up to which a service gets its entries when it is written.
const fewInstances = 4

// prepare computes the entries of a small service. That is cheap for the writer, which has just used the rows, and would be a
// third of the work for the first DNS answer.
func (row *serviceRow) prepare(r *Reader) {
	if row != nil && row.instances <= fewInstances {
		row.health(r)
	}
}

// health returns the health entries of the service, by node and ID.
func (row *serviceRow) health(r *Reader) []*berth.HealthEntry {
	if memo := row.entries.Load(); memo != nil {
		return *memo
	}
	var all []*berth.HealthEntry
	if before := row.before.Load(); before != nil {
		all = row.patched(r, before)
	} else {
		all = make([]*berth.HealthEntry, 0, row.instances)
		for s := range each[berth.ServiceInstance](r.db, nil, servicesByName, joinKey(row.key)) {
			if e := r.entry(s); e != nil {
				all = append(all, e)
			}
		}
	}
	row.entries.Store(&all)
	row.before.Store(nil)
	return all
}

// entry is nil on a replica that has the instance and not yet its node.
func (r *Reader) entry(s *berth.ServiceInstance) *berth.HealthEntry {
	node := get[berth.Node](r.db, nil, tableNodes, joinKey(fold(s.Node)))
	if node == nil {
		return nil
	}
	return &berth.HealthEntry{Node: node, Service: s, Checks: r.db.checksOf(r.db.checksOf(nil, s.Node, ""), s.Node, s.ID)}
}

// patched returns the entries of an earlier row with the changed ones computed again.
func (row *serviceRow) patched(r *Reader, before *stale) []*berth.HealthEntry {
	dirty := slices.Compact(slices.SortedFunc(slices.Values(before.dirty), slot.compare))
	all, rest := make([]*berth.HealthEntry, 0, row.instances), before.entries
	for _, at := range dirty {
		i, found := slices.BinarySearchFunc(rest, at, compareSlot)
		all, rest = append(all, rest[:i]...), rest[i:]
		if found {
			rest = rest[1:]
		}
		if s := r.Instance(at.node, at.id); s != nil && fold(s.Name) == row.key {
			if e := r.entry(s); e != nil {
				all = append(all, e)
			}
		}
	}
	return append(all, rest...)
}

// compare orders slots as the tables order their keys.
func (s slot) compare(other slot) int {
	return cmp.Or(cmp.Compare(s.node, other.node), cmp.Compare(s.id, other.id))
}

func compareSlot(e *berth.HealthEntry, at slot) int {
	return slot{fold(e.Service.Node), fold(e.Service.ID)}.compare(at)
}
