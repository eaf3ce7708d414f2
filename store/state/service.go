package state

import (
	"slices"

	"berth"
)

func (t *rows) instance(node, id string) *berth.ServiceInstance {
	return lookup[berth.ServiceInstance](t, tableServices, instanceKey(node, id))
}

func instanceID(s *berth.ServiceInstance) string {
	if s.ID == "" {
		return s.Name
	}
	return s.ID
}

func defaultWeights() *berth.Weights { return &berth.Weights{Passing: 1, Warning: 1} }

// applyInstance registers s, which it does not change, on an existing node; node is the name as stored.
func (t command) applyInstance(node string, s *berth.ServiceInstance) *berth.ServiceInstance {
	row := *s
	row.Node, row.ID = node, instanceID(s)
	if row.Weights == nil {
		row.Weights = defaultWeights()
	}
	row.CreateIndex, row.ModifyIndex = t.idx, t.idx
	old := t.instance(node, row.ID)
	if old != nil {
		if old.Same(&row) {
			return old
		}
		row.CreateIndex = old.CreateIndex
	}
	t.watchInstance(old, &row)
	t.putInstance(t.idx, old, &row)
	if old != nil && (old.Name != row.Name || old.ID != row.ID || !slices.Equal(old.Tags, row.Tags)) {
		t.relabelChecks(&row)
	}
	return &row
}

// relabelChecks copies ID, name and tags of an instance to its checks.
func (t command) relabelChecks(s *berth.ServiceInstance) {
	for _, c := range t.checksOf(s.Node, s.ID) {
		row := *c
		row.ServiceID, row.ServiceName, row.ServiceTags, row.ModifyIndex = s.ID, s.Name, s.Tags, t.idx
		t.putCheck(t.idx, c, &row)
	}
}

// putInstance stores row in the place of old, nil for none, and raises the indexes that depend on it.
func (t *rows) putInstance(idx uint64, old, row *berth.ServiceInstance) {
	switch {
	case old == nil:
		t.g.InstanceCount++
		t.raise(&t.g.Usage, idx)
		t.touchTags(idx, t.touchInstance(idx, row, 1))
	case fold(old.Name) != fold(row.Name):
		t.raise(&t.g.Usage, idx)
		t.touchTags(idx, t.touchInstance(idx, old, -1))
		t.touchTags(idx, t.touchInstance(idx, row, 1))
	default:
		touched := t.touchInstance(idx, row, 0)
		if old.Name != row.Name || !slices.Equal(old.Tags, row.Tags) {
			t.touchTags(idx, touched)
		}
	}
	t.replaced = append(t.replaced, [2]*berth.ServiceInstance{old, row})
	t.insert(tableServices, instanceKey(row.Node, row.ID), row)
	t.pending.Deltas = append(t.pending.Deltas, Delta{Service: row})
	t.changedOn(max(idx, row.ModifyIndex), row.Node)
	t.raise(&t.g.Services, idx)
}

// deleteInstance deletes an instance with its checks.
func (t command) deleteInstance(s *berth.ServiceInstance) {
	t.watchInstance(s, nil)
	for _, c := range t.checksOf(s.Node, s.ID) {
		t.deleteCheck(c)
	}
	t.dropInstance(t.idx, s)
}

// dropInstance removes only the row of the instance.
func (t *rows) dropInstance(idx uint64, s *berth.ServiceInstance) {
	t.remove(tableServices, instanceKey(s.Node, s.ID))
	t.replaced = append(t.replaced, [2]*berth.ServiceInstance{s, nil})
	t.pending.Deltas = append(t.pending.Deltas, Delta{Deleted: true, Service: &berth.ServiceInstance{Node: s.Node, ID: s.ID}})
	t.g.InstanceCount--
	t.raise(&t.g.Usage, idx)
	t.raise(&t.g.Services, idx)
	t.touchTags(idx, t.touchInstance(idx, s, -1))
	t.removedFrom(idx, s.Node)
}
