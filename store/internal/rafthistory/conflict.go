package rafthistory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"berth/internal/join/clusterid"
	"berth/internal/problems"
)

// Problem describes why the servers are not one cluster, with the remedy. It is zero if they are,
// or are about to be, and for a fork, which package fork reports.
func (p Plan) Problem(v View) problems.Finding {
	keepers := slices.DeleteFunc(slices.Clone(p.Foreign), Server.Disposable)
	switch {
	case p.Join != nil, len(p.Foreign)+len(p.Held) == 0, slices.ContainsFunc(p.Foreign, v.Self.forkedFrom):
		return problems.Finding{}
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
	return clusterid.Relate(s.Cluster, other.Cluster) == clusterid.Forked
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
	return problems.OfCluster(problems.Conflict,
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
