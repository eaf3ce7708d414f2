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
	if f.Autopilot == nil { // no-leader names them
		return f
	}
	next, silent := *f, map[string]bool{}
	next.Members, next.Nodes, next.Reports = slices.Clone(f.Members), slices.Clone(f.Nodes), maps.Clone(f.Reports)
	for i, m := range f.Members {
		if m.Status == berth.MemberAlive && f.isSilent(m.Name) {
			next.Members[i].Status = berth.MemberFailed
			delete(next.Reports, m.Name)
		}
		silent[m.Name] = next.Members[i].Status == berth.MemberFailed // the catalog follows gossip a moment later
	}
	for i, n := range f.Nodes {
		if silent[n.Node.Name] {
			failed := *n
			failed.Checks = append(slices.Clip(n.Checks), silentToLeader)
			next.Nodes[i] = &failed
		}
	}
	return &next
}

// isSilent does not wait again for a host that has failed before: gossip revives a dead member when it exchanges states
// with an agent that has yet to notice the death.
func (f *Facts) isSilent(node string) bool {
	r, failed := f.Reports[node], f.Rules.Failed.Has(node)
	if r == nil {
		return failed
	}
	return r.noSignOfLife && (failed || r.Silence >= silenceLimit)
}
