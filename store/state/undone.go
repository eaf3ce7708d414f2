package state

import "berth"

// Undoes reports whether this state cannot have come from an earlier one as far as a node's agent has written it, as
// after a restore. A difference is explained only by an index that the earlier state has not reached.
func (r *Reader) Undoes(earlier *Reader, node string) bool {
	before, lastRemoval := earlier.agentRows(node), r.removalIndex(node)
	if _, n := r.Node(nil, node); n == nil || n.CreateIndex > earlier.index { // it must have gone as a whole
		lastRemoval = r.globals(nil).NodeExtinction
	}
	for row, index := range r.agentRows(node) {
		if index <= earlier.index && index != before[row] {
			return true
		}
		delete(before, row)
	}
	return len(before) > 0 && r.HasExactIndexes() && lastRemoval <= earlier.index
}

type rowID struct{ service, check string }

// agentRows has the ModifyIndex of a node's instances and checks, without those of the leader.
func (r *Reader) agentRows(node string) map[rowID]uint64 {
	all := map[rowID]uint64{}
	for s := range each[berth.ServiceInstance](r.db, nil, tableServices, nodeKey(node)) {
		all[rowID{service: fold(s.ID)}] = s.ModifyIndex
	}
	for c := range each[berth.Check](r.db, nil, tableChecks, nodeKey(node)) {
		all[rowID{check: fold(c.CheckID)}] = c.ModifyIndex
	}
	delete(all, rowID{service: berth.ConsulServiceID})
	delete(all, rowID{check: fold(berth.NodeHealthCheckID)})
	return all
}
