package state

import (
	"cmp"
	"maps"
	"slices"

	"berth"
)

// The health entries of a service are computed at the first read and kept with its serviceRow. When one of them
// changes, the next serviceRow starts with the old entries and a note of which are out of date. So a change in a
// service with thousands of instances costs readers only that change.

// slot is the place of an entry in its service: node and instance ID in lower case.
type slot struct{ node, id string }

// stale has the entries of an earlier row, and which of them are out of date.
type stale struct {
	entries []*berth.HealthEntry
	dirty   dirt
}

// dirt names changed entries of a service: single ones, and all on some nodes.
type dirt struct {
	slots map[slot]bool
	nodes map[string]bool
}

func (d *dirt) addSlot(node, id string) {
	if d.slots == nil {
		d.slots = make(map[slot]bool)
	}
	d.slots[slot{fold(node), fold(id)}] = true
}

func (d *dirt) addNode(node string) {
	if d.nodes == nil {
		d.nodes = make(map[string]bool)
	}
	d.nodes[node] = true
}

func (d *dirt) size() int { return len(d.slots) + len(d.nodes) }

// with returns the union of d and e in new maps.
func (d *dirt) with(e *dirt) dirt {
	var sum dirt
	for _, x := range []*dirt{d, e} {
		for s := range x.slots {
			sum.addSlot(s.node, s.id)
		}
		for n := range x.nodes {
			sum.addNode(n)
		}
	}
	return sum
}

// inherit gives row the entries of its predecessor, unless more than half of them changed.
func (row *serviceRow) inherit(old *serviceRow, d *dirt) {
	var from *stale
	if memo := old.entries.Load(); memo != nil {
		from = &stale{entries: *memo, dirty: *d}
	} else if before := old.before.Load(); before != nil {
		from = &stale{entries: before.entries, dirty: before.dirty.with(d)}
	}
	if from != nil && from.dirty.size()*2 <= len(from.entries) {
		row.before.Store(from)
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
		r.instances(nil, nameRefs(row.key), func(s *berth.ServiceInstance) {
			if e := r.entry(s); e != nil {
				all = append(all, e)
			}
		})
	}
	row.entries.Store(&all)
	row.before.Store(nil)
	return all
}

// entry is nil on a replica that has the instance and not yet its node.
func (r *Reader) entry(s *berth.ServiceInstance) *berth.HealthEntry {
	host := r.host(s.Node)
	if host.node == nil {
		return nil
	}
	return &berth.HealthEntry{Node: host.node, Service: s, Checks: r.db.checksOf(host.checks, s.Node, s.ID)}
}

// host is a node with its own checks. All instances on the node share them.
type host struct {
	node   *berth.Node
	checks []*berth.Check
}

func (r *Reader) host(node string) host {
	if h, ok := r.hosts.Load(node); ok {
		return h.(host)
	}
	_, n := r.Node(nil, node)
	h := host{n, slices.Clip(r.db.checksOf(nil, node, ""))}
	r.hosts.Store(node, h)
	return h
}

// patched returns the entries of an earlier row with the changed ones computed again.
func (row *serviceRow) patched(r *Reader, before *stale) []*berth.HealthEntry {
	all := slices.Clone(before.entries)
	slots := maps.Clone(before.dirty.slots)
	for node := range before.dirty.nodes {
		i, _ := slices.BinarySearchFunc(all, slot{node: node}, compareSlot)
		for ; i < len(all) && fold(all[i].Service.Node) == node; i++ {
			if slots == nil {
				slots = make(map[slot]bool)
			}
			slots[slot{node, fold(all[i].Service.ID)}] = true
		}
	}
	for at := range slots {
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
