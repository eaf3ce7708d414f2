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
	dirty   dirt
}

// dirt has the changed entries of a service.
type dirt map[slot]bool

// with returns the union of d and e in a new map.
func (d dirt) with(e dirt) dirt {
	sum := make(dirt, len(d)+len(e))
	maps.Copy(sum, d)
	maps.Copy(sum, e)
	return sum
}

// inherit gives row the entries of its predecessor, unless more than half of them changed.
func (row *serviceRow) inherit(old *serviceRow, d dirt) {
	var from *stale
	if memo := old.entries.Load(); memo != nil {
		from = &stale{entries: *memo, dirty: d}
	} else if before := old.before.Load(); before != nil {
		from = &stale{entries: before.entries, dirty: before.dirty.with(d)}
	}
	if from != nil && len(from.dirty)*2 <= len(from.entries) {
		row.before.Store(from)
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
	all := slices.Clone(before.entries)
	for at := range before.dirty {
		i, found := slices.BinarySearchFunc(all, at, compareSlot)
		var e *berth.HealthEntry
		if s := r.Instance(at.node, at.id); s != nil && fold(s.Name) == row.key {
			e = r.entry(s)
		}
		switch {
		case found && e != nil:
			all[i] = e
		case found:
			all = slices.Delete(all, i, i+1)
		case e != nil:
			all = slices.Insert(all, i, e)
		}
	}
	return all
}

// compareSlot orders entries as the tables order their keys.
func compareSlot(e *berth.HealthEntry, at slot) int {
	return cmp.Or(cmp.Compare(fold(e.Service.Node), at.node), cmp.Compare(fold(e.Service.ID), at.id))
}
