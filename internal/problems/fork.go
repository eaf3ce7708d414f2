package problems

import (
	"slices"
	"strings"
)

// Conflict is the What of a finding about servers that belong to several clusters.
const Conflict = "cluster conflict"

// ExportRemedy is that of KindExportPending.
const ExportRemedy = "Keep that directory, make space there and in /tmp or TMPDIR, and run `berth init -join TOKEN` on " +
	"that host. For corrupt files, see \"What is saved\" in docs/reference/repairs.md."

// Apart has the hosts on the other side of a fork.
type Apart struct{ Nodes []string }

// explains reports whether a problem is only how the other side looks from this one. Its remedy would discard that side's
// writes, or fork the cluster once more.
func (a *Apart) explains(p Problem) bool {
	switch p.Kind {
	case KindNoLeader, KindNoFailureTolerance:
		return true
	case KindHostSilent, KindHostMissing, KindHostCheck, KindTwoClusters, KindStaleReplica, KindTCPBlocked, KindUDPBlocked:
		return slices.ContainsFunc(a.Nodes, func(node string) bool { return strings.EqualFold(node, p.Node) })
	}
	return false
}

func isFork(f Finding) bool { return f.Kind == KindFork || f.Kind == KindForkClaimed }

// withFork puts a fork, if there is one, in place of the problems that it explains.
func (f *Facts) withFork(list []Problem) []Problem {
	i := slices.IndexFunc(f.Findings, isFork)
	if i < 0 {
		return list
	}
	apart, fork := f.Findings[i].Apart, f.Findings[i].ofCluster()
	return append(slices.DeleteFunc(list, func(p Problem) bool {
		return p.ID == fork.ID || apart != nil && apart.explains(p)
	}), fork)
}

// IsConflict reports whether an operator must choose a side before following any other remedy.
func (p Problem) IsConflict() bool {
	return p.Kind == KindACLConflict || p.Kind == KindCluster && strings.EqualFold(p.What, Conflict)
}

func (p Problem) rank() int {
	if p.IsConflict() {
		return 0
	}
	return 1
}
