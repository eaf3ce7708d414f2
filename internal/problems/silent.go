package problems

import (
	"maps"
	"slices"

	"berth"
)

// silentToLeader stands in for the check that the leader writes once gossip has failed a host.
var silentToLeader = &berth.Check{CheckID: berth.NodeHealthCheckID, Status: berth.StatusCritical}

// withSilentHostsFailed returns the facts as they will be when gossip has failed the hosts that give no sign of life.
// That takes minutes if many die together, and each rule would meanwhile report its own symptom of their death.
func (f *Facts) withSilentHostsFailed() *Facts {
	silent := func(node string) bool {
		r := f.Reports[node]
		return r != nil && r.noSignOfLife && r.Silence >= silenceLimit
	}
	next := *f
	next.Members, next.Nodes, next.Reports = slices.Clone(f.Members), slices.Clone(f.Nodes), maps.Clone(f.Reports)
	for i, m := range f.Members {
		if silent(m.Name) {
			next.Members[i].Status = berth.MemberFailed
			delete(next.Reports, m.Name)
		}
	}
	for i, n := range f.Nodes {
		if silent(n.Node.Name) {
			failed := *n
			failed.Checks = append(slices.Clip(n.Checks), silentToLeader)
			next.Nodes[i] = &failed
		}
	}
	return &next
}
