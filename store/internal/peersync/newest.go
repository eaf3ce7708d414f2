package peersync

import (
	"slices"
	"strings"
	"time"

	"berth"
	"berth/store/internal/membership"
	"berth/store/member"
	"berth/store/state"
)

// This file has the rule that older knowledge of a host never replaces newer. What an agent has known stays over its
// replica, until that agrees with it or the living host stands by it. Time alone ends nothing.

const (
	// lagMargin is the lag that a server still reports as none.
	lagMargin = time.Second

	// inFlightFor is how long a write that a host has sent may take to reach a current replica.
	inFlightFor = 5 * time.Second

	// provenAfter is well above the time for which gossip has a dead host as alive.
	provenAfter = 90 * time.Second

	// assumedAfter takes its place for a host that cannot be asked, since its changes are hidden meanwhile.
	assumedAfter = 10 * time.Second
)

// evidence is what an agent with a current replica knows beside a source.
type evidence struct {
	replica         *state.Store
	lag, currentFor time.Duration
	member          berth.Member // zero if gossip lacks the host
	askable         bool
}

// superseded reports whether the replica is at least as new as the source. Call it at each look.
func (s *source) superseded(e evidence) bool {
	if !member.Vouches(e.member) {
		s.vouchedSince = time.Time{}
	} else if s.vouchedSince.IsZero() {
		s.vouchedSince = time.Now()
	}
	switch {
	case s.content == nil:
		return s.failed
	case s.heard:
		return age(s.settledSince) > e.lag+lagMargin && s.agrees(e.replica)
	case s.removed(e.replica.Read()), s.content.Version == "" && s.agrees(e.replica):
		return true
	}
	rows, quiet := markRows(e.replica.Read(), s.node.Name), min(e.currentFor, time.Since(s.heardAt))
	if quiet < inFlightFor { // what arrives now may be older than the host's last report
		s.recorded, s.movedAt = rows, time.Time{}
		return false
	}
	if rows != s.recorded && s.movedAt.IsZero() {
		s.movedAt = time.Now()
	}
	vouched := min(quiet, age(s.vouchedSince))
	return vouched > provenAfter || !e.askable && vouched > assumedAfter || min(vouched, age(s.movedAt)) > inFlightFor ||
		rows.Rows == 0 && e.member.Status != berth.MemberAlive || s.agrees(e.replica)
}

// age is 0 for what has not happened.
func age(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Since(t)
}

// removed reports whether the catalog has lost the node of a host that does not speak. A server that has yet to read its
// log has lost nothing.
func (s *source) removed(replica *state.Reader) bool {
	_, n := replica.Node(nil, s.node.Name)
	return n == nil && !s.heard && s.recorded.Rows > 0 && replica.Index() > s.recorded.Newest
}

// agrees ignores the checks' output, which reaches the catalog minutes later.
func (s *source) agrees(replica *state.Store) bool {
	n := s.nodeContent()
	n.Checks = nil
	for _, c := range s.content.Checks {
		row := *c
		row.Output = ""
		n.Checks = append(n.Checks, &row)
	}
	_, differs := replica.Overlay(n)
	return !differs
}

// rebase notices a replica that has been replaced. Where the new one is older, as after a restore or a recovery, the
// former rows count as the host's last report. It needs the lock.
func (x *Exchange) rebase() {
	former, replica := x.base.Load(), x.cfg.Replica.State()
	if former == replica || former == x.cfg.Former && replica.Index() == 0 { // a server has yet to read its log
		return
	}
	before, now, kept := former.Read(), replica.Read(), false
	for _, n := range x.owned(before, now) {
		if !now.Undoes(before, n.Name) {
			continue
		}
		s := x.source(n)
		if s.content == nil {
			s.content, kept = copyRows(before.NodeNamed(n.Name)), true
		}
		s.recorded, s.movedAt, s.vouchedSince = markRows(now, n.Name), time.Time{}, time.Time{}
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

// rowsMark changes whenever a node's agent writes to the catalog, or the node is removed.
type rowsMark struct {
	Rows   int
	Newest uint64
}

func markRows(r *state.Reader, node string) (m rowsMark) {
	n := r.NodeNamed(node)
	if n == nil {
		return m
	}
	m = rowsMark{1 + len(n.Services) + len(n.Checks), n.Node.ModifyIndex}
	for _, s := range n.Services {
		m.Newest = max(m.Newest, s.ModifyIndex)
	}
	for _, c := range n.Checks {
		if c.CheckID != berth.NodeHealthCheckID {
			m.Newest = max(m.Newest, c.ModifyIndex)
		}
	}
	return m
}
