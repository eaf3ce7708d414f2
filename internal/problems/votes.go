package problems

import (
	"slices"

	"berth"
	"berth/internal/text/plain"
)

// wantsVote reports whether a member is a server that runs, and no read replica.
func wantsVote(m berth.Member) bool {
	return isServer(m) && m.Status == berth.MemberAlive && m.Tags["nonvoter"] != "1"
}

// strayVote describes a voter that belongs to no host.
func (f *Facts) strayVote(id string) Problem {
	return Problem{
		Datacenter: f.Datacenter, Why: "a vote belongs to no host, as after a server was installed again as a client",
		Remedy: "Run `berth operator raft remove-peer -id " + plain.Shell(id) + "` on a server. Then add a server in its place.",
	}
}

// WithVotes adds the running servers that lack a vote, and the votes that lack a server.
func (f *Facts) WithVotes(list []Problem) []Problem {
	if f.Autopilot == nil || slices.ContainsFunc(list, Problem.IsConflict) { // those two problems name such servers themselves
		return list
	}
	for _, m := range f.Members { // raft and the catalog lack a server that the leader cannot reach
		if !wantsVote(m) {
			continue
		}
		var inRaft berth.ServerHealth
		if i := slices.IndexFunc(f.Autopilot.Servers, func(s berth.ServerHealth) bool { return s.Name == m.Name }); i >= 0 {
			inRaft = f.Autopilot.Servers[i]
		}
		if !inRaft.Voter && f.Now.Sub(inRaft.StableSince) >= promotedWithin {
			p := Problem{Datacenter: f.Datacenter, Node: m.Name, Since: inRaft.StableSince}
			p.Why = "the server " + m.Name + " runs, but has no vote"
			list = append(list, KindNoVote.New(p, m.Name))
		}
	}
	if q := f.quorum(); q.tolerance > 0 { // else tolerance reports them
		for _, id := range q.strays {
			list = append(list, KindStrayVote.New(f.strayVote(id), id))
		}
	}
	return list
}
