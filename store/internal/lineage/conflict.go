package lineage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"berth/internal/join/clusterid"
	"berth/internal/problems"
)

// Problem describes why the servers are not one cluster, with the remedy. It is zero if they are,
// or are about to be.
func (p Plan) Problem(v View) problems.Finding {
	keepers := slices.DeleteFunc(slices.Clone(p.Foreign), Server.Disposable)
	switch {
	case p.Join != nil, len(p.Foreign)+len(p.Held) == 0:
		return problems.Finding{}
	case slices.ContainsFunc(p.Foreign, v.Self.forkedFrom):
		return fork(v.Self, p.Foreign)
	case v.Self.Disposable() && v.Self.Unasked && len(p.Foreign) > 0:
		return problems.OfCluster("this lone server has met "+p.Foreign[0].Name+", of another cluster",
			"to join it, set retry_join and restart, or run `berth join` here")
	case len(keepers) > 0:
		return conflict(v.Self, keepers)
	case v.Self.Disposable() && (v.Silent > 0 || 1+len(v.Others) < v.Expect):
		return problems.OfCluster("the servers are not one cluster yet", fmt.Sprintf(
			"%d of %d (bootstrap_expect) respond; start the others, and check retry_join and the server port",
			1+len(v.Others), max(v.Expect, 1+len(v.Others)+v.Silent)))
	}
	return problems.OfCluster("server "+slices.Concat(p.Foreign, p.Held)[0].Name+" has not joined this cluster yet",
		"if this lasts, run `berth health` there")
}

func (s Server) forkedFrom(other Server) bool {
	return clusterid.Supersedes(s.Cluster, other.Cluster) || clusterid.Supersedes(other.Cluster, s.Cluster)
}

// fork describes servers that were left out of a recovery, and have returned.
func fork(self Server, others []Server) problems.Finding {
	all := append([]Server{self}, others...)
	var recovered, leftOut []string
	for _, s := range all {
		switch {
		case slices.ContainsFunc(all, func(o Server) bool { return clusterid.Supersedes(o.Cluster, s.Cluster) }):
			leftOut = append(leftOut, s.Name)
		case slices.ContainsFunc(all, s.forkedFrom):
			recovered = append(recovered, s.Name)
		}
	}
	slices.Sort(recovered)
	slices.Sort(leftOut)
	return LeftOut(recovered, leftOut)
}

// LeftOut says what to do with servers that have returned after a recovery without them.
func LeftOut(recovered, leftOut []string) problems.Finding {
	why := fmt.Sprintf("the cluster was recovered on %s, and the old data on %s stays apart. On every server that was left "+
		"out, save what you need (`berth kv export -stale`), and run `berth init -join TOKEN -server` with a token from "+
		"`berth join-token create` on %s. Without join tokens, stop them all, move the directory raft out of each data_dir, "+
		"and start them", strings.Join(recovered, ", "), strings.Join(leftOut, ", "), recovered[0])
	return problems.OfCluster("cluster conflict", why)
}

func conflict(self Server, others []Server) problems.Finding {
	var all []string
	for _, s := range append([]Server{self}, others...) {
		all = append(all, s.describe())
	}
	remedy := "Choose the cluster that stays. On each server of another one, save what you need " +
		"(`berth kv export`, `berth snapshot save`), and stop berth. When all are stopped, move the " +
		"directory raft out of each data_dir, start them, run `berth kv import`, and create tokens, " +
		"queries and external services again"
	if slices.ContainsFunc(others, func(s Server) bool { return s.Legacy }) {
		remedy = "Upgrade those that run 0.1.0; a lone server without user data then joins by itself"
	}
	return problems.OfCluster("cluster conflict",
		"these servers have unrelated data, and each keeps its own: "+strings.Join(all, "; ")+". "+remedy)
}

func (s Server) describe() string {
	if s.Legacy {
		return s.Name + " (runs 0.1.0)"
	}
	size := ""
	if len(s.Peers) > 1 {
		size = fmt.Sprintf(" of %d servers", len(s.Peers))
	}
	return fmt.Sprintf("%s (cluster %.8s%s, %s)", s.Name, cmp.Or(s.Cluster, "unnamed"), size,
		cmp.Or(strings.Join(s.UserData, ", "), "no user data"))
}
