package peersync

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/store/internal/membership"
	"berth/store/state"
)

// rebase notices a replica that has been replaced. Where the new one is older, as after a restore or a recovery, the
// former rows count as the host's last report. It needs the lock.
func (x *Exchange) rebase() {
	former, replica := x.base.Load(), x.cfg.Replica.State()
	cluster := x.cfg.Directory.Home.ID()
	x.cluster = cmp.Or(x.cluster, cluster)
	if former == replica || former == x.cfg.Former && replica.Index() == 0 { // a server has yet to read its log
		return
	}
	before, now, kept := former.Read(), replica.Read(), false
	// The indexes of two clusters do not tell which rows are older, so the hosts that can be asked decide.
	incomparable := cluster != x.cluster && x.Possible()
	x.cluster = cluster
	for _, n := range x.owned(before, now) {
		m := x.peers.members()[strings.ToLower(n.Name)]
		ask := incomparable && m.Status == berth.MemberAlive && TakesPart(m)
		if !ask && !now.Undoes(before, n.Name) {
			continue
		}
		s := x.source(n)
		if s.content == nil {
			s.content, kept = copyRows(before.NodeNamed(n.Name)), true
		}
		s.recorded, s.vouchedSince = markRows(now, n.Name), time.Time{}
	}
	if kept {
		x.publish() // before State can take the new replica without the lock
	}
	x.base.Store(replica)
}

// Saw notes a node that a commit has changed or removed. It never blocks.
func (x *Exchange) Saw(node string) { x.seen.Store(strings.ToLower(node), true) }

// owned returns the nodes of which this agent may know more than a new replica. One that it has seen go has no instances.
func (x *Exchange) owned(before, now *state.Reader) []*berth.Node {
	for _, n := range membership.AgentNodes(before) {
		x.Saw(n.Name)
	}
	members := x.peers.members()
	is := func(n *berth.Node, status berth.MemberStatus) bool {
		return members[strings.ToLower(n.Name)].Status == status
	}
	return slices.Concat(
		slices.DeleteFunc(membership.AgentNodes(before), func(n *berth.Node) bool { return !membership.HasAgent(now, n.Name) && !is(n, berth.MemberAlive) }),
		slices.DeleteFunc(membership.AgentNodes(now), func(n *berth.Node) bool {
			_, seen := x.seen.Load(strings.ToLower(n.Name))
			return membership.HasAgent(before, n.Name) || !seen && !is(n, berth.MemberLeft)
		}),
	)
}

// isPassing takes a node that has an agent.
func isPassing(r *state.Reader, n *berth.Node) bool {
	return r.Check(n.Name, berth.NodeHealthCheckID).Status == berth.StatusPassing
}

// copyRows makes a content of a node's rows, which may be nil. The host's next report replaces it.
func copyRows(n *berth.NodeServices) *content {
	if n == nil {
		return new(content)
	}
	return &content{Services: n.Services, Checks: n.Checks}
}
