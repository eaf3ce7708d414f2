package fork

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"berth/internal/join/clusterid"
	"berth/internal/join/recovery"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

// side is one of the clusters. Server is the account with the most writes, since a follower may lag.
type side struct {
	Server
	nodes []string
}

func (s side) String() string {
	return plain.Line(problems.Names(slices.Compact(slices.Sorted(slices.Values(s.nodes)))))
}

func (s *side) add(srv Server) {
	s.nodes, s.NoLeader = append(s.nodes, srv.Node), s.NoLeader && srv.NoLeader
	s.count(srv)
}

func (s *side) count(srv Server) {
	if srv.Counted && total(srv.Writes) >= total(s.Writes) {
		s.Counted, s.Writes, s.Complete = true, srv.Writes, s.Complete || srv.Complete
	}
}

func total(writes recovery.Writes) (n int) {
	for _, c := range writes {
		n += c.N
	}
	return n
}

// sides groups the servers by cluster. own comes first.
func sides(own side, met []meeting) []side {
	own.add(own.Server)
	all := []side{own}
	for _, m := range met {
		i := slices.IndexFunc(all, func(s side) bool { return s.Cluster == m.other.Cluster })
		if i < 0 {
			i, all = len(all), append(all, side{Server: m.other})
		}
		all[i].add(m.other)
		all[0].count(m.own)
	}
	return all
}

// finding has the same texts on every side, so that none is the default. joinTokens is false if the cluster has none.
func finding(all []side, joinTokens bool) problems.Finding {
	apart, parted := new(problems.Apart), clusterid.Parted(all[0].Cluster, all[1].Cluster)
	for _, s := range all[1:] {
		apart.Nodes = slices.Concat(apart.Nodes, s.nodes, s.Hosts)
		if p := clusterid.Parted(all[0].Cluster, s.Cluster); p.Index < parted.Index {
			parted = p
		}
	}
	slices.SortFunc(all, func(a, b side) int { return cmp.Compare(a.String(), b.String()) })
	counts := "Written since"
	if parted.Index == 0 {
		counts = "Data that the other side may lack"
	}
	return problems.Finding{
		Kind: problems.KindFork, What: problems.Conflict, Apart: apart, Remedy: remedy(all, joinTokens),
		Why: fmt.Sprintf("%s. The two clusters parted %s. %s: %s", cause(all), recovery.When(parted), counts,
			strings.Join(plain.Each(all, func(s side) string { return written(s.Server) + " on " + s.String() }), "; ")),
	}
}

func written(s Server) string {
	if !s.Counted { // it runs 0.4.0 or earlier, or its server port is closed
		return "an unknown amount"
	}
	if !s.Complete { // one of the sides runs 0.5.0
		return plain.Line(s.Writes.String()) + " (not counting all deletions, until both sides are upgraded)"
	}
	return plain.Line(s.Writes.String())
}

func cause(all []side) string {
	var recovered, old []string
	for _, s := range all {
		later := func(other side) bool { return clusterid.Supersedes(other.Cluster, s.Cluster) }
		if clusterid.IsRecovered(s.Cluster) && !slices.ContainsFunc(all, later) {
			recovered = append(recovered, s.String())
		} else {
			old = append(old, s.String())
		}
	}
	text := "the cluster was recovered on " + strings.Join(recovered, " and separately on ")
	if len(old) > 0 {
		text += ", and the old data on " + strings.Join(old, ", ") + " stays apart"
	}
	if slices.ContainsFunc(all, func(s side) bool { return clusterid.Origin(s.Cluster) != clusterid.Origin(all[0].Cluster) }) {
		text += ". A recovery without a backup has started a new, empty cluster, so each side resolves only the names of its own hosts"
	}
	return text
}

func remedy(all []side, joinTokens bool) string {
	text := "Choose the side that stays."
	for i, keep := range all {
		others := strings.Join(plain.Each(slices.Delete(slices.Clone(all), i, i+1), side.String), ", ")
		at := plain.Line(slices.Min(keep.nodes))
		text += fmt.Sprintf(" To keep %s: ", keep)
		if keep.NoLeader {
			text += fmt.Sprintf("that side needs a leader, so start its other servers, or else stop berth on %s and run "+
				"`berth recover` on %s; then ", others, at)
		}
		if joinTokens {
			text += fmt.Sprintf("run `berth join-token create` on %s, and `berth init -join TOKEN -server` on %s.", at, others)
		} else {
			text += fmt.Sprintf("on %s, stop what writes and run `berth kv export -stale >keys.json`, stop berth on all of "+
				"them, move the directory raft out of each data_dir, and start them.", others)
		}
	}
	text += " That saves the other side's keys for `berth kv import`"
	if joinTokens && slices.ContainsFunc(all, func(s side) bool { return !s.Counted }) {
		text += ", but only from berth 0.5.0 on, so upgrade an older server before its join"
	} else if joinTokens {
		text += ", and a report of its other changes"
	}
	return text + `; "Old servers have returned" in docs/reference/repairs.md has more.`
}

func loss(own string, other Server) string {
	return fmt.Sprintf("%s is a server of a second cluster, which parted from this one %s, and has written since: %s. "+
		"A removal saves none of its data, unlike the `berth init -join TOKEN -server` that `berth doctor` describes.",
		other.Node, recovery.When(clusterid.Parted(own, other.Cluster)), written(other))
}
