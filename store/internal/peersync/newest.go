package peersync

import (
	"time"

	"berth"
	"berth/store/member"
	"berth/store/state"
)

// This file has the rule that older knowledge of a host never replaces newer. What an agent has known stays over its
// replica, until that agrees with it or the living host stands by it. DESIGN.md has the transitions.

const (
	// lagMargin is the lag that a server still reports as none.
	lagMargin = time.Second

	// inFlightFor is how long a write that a host has sent may take to reach a current replica.
	inFlightFor = 5 * time.Second

	// provenAfter is well above the time for which gossip has a dead host as alive.
	provenAfter = 90 * time.Second

	// assumedAfter takes its place for a host that has written since, or cannot be asked: its changes are hidden meanwhile.
	assumedAfter = 2 * inFlightFor
)

// standing is how a source relates to the replica. Its value is the reason.
type standing string

// The source stays.
const (
	outage   standing = "this agent is cut off from the catalog"
	apart    standing = "the host may write to another catalog"
	asking   standing = "the first request is under way"
	speaking standing = "the host's reports may be ahead of the replica"
	inFlight standing = "writes from before the host's last report may still arrive"
	lastWord standing = "nothing newer than the host's last report is known"
)

// The source is dropped.
const (
	unheard  standing = "the host has told nothing"
	caughtUp standing = "the replica has what the source has"
	removed  standing = "the catalog has lost the silent host's node"
	vouched  standing = "the living host stands by the catalog"
)

func (s standing) superseded() bool {
	return s == unheard || s == caughtUp || s == removed || s == vouched
}

// evidence is what an agent knows beside a source.
type evidence struct {
	replica         *state.Store
	current         bool // the replica is, and this host's writes do not wait
	lag, currentFor time.Duration
	divided         bool         // see peers.divided
	member          berth.Member // zero if gossip lacks the host
	askable         bool
}

// silentFor is how long a current replica has had to get the writes of a host that no longer speaks.
func (s *source) silentFor(e evidence) time.Duration { return min(e.currentFor, time.Since(s.heardAt)) }

// observe notes what standing needs to know of the past. Call it at each look.
func (s *source) observe(e evidence) {
	if !member.Vouches(e.member) {
		s.vouchedSince = time.Time{}
	} else if s.vouchedSince.IsZero() {
		s.vouchedSince = time.Now()
	}
	if !s.heard && s.silentFor(e) < inFlightFor && s.standing(e) == inFlight { // a later standing costs an overlay
		s.recorded = markRows(e.replica.Read(), s.node.Name)
	}
}

func (s *source) standing(e evidence) standing {
	switch {
	case !e.current:
		return outage
	case e.divided && (s.heard || s.content == nil):
		return apart
	case s.content == nil && s.failed:
		return unheard
	case s.content == nil:
		return asking
	case !s.heard:
		return s.standingInSilence(e)
	case age(s.settledSince) > e.lag+lagMargin && s.agrees(e.replica):
		return caughtUp
	}
	return speaking
}

func (s *source) standingInSilence(e evidence) standing {
	rows, proof := markRows(e.replica.Read(), s.node.Name), provenAfter
	// After a move that gossip has missed, the write may be the leader's, and the tags are those of the former process.
	if written := rows != s.recorded && !hasMoved(e.replica, e.member); written || !e.askable {
		proof = assumedAfter
	}
	switch {
	case s.removed(e.replica.Read()):
		return removed
	case s.content.Version == "" && s.agrees(e.replica): // it is a copy of rows, so no earlier write is on its way
		return caughtUp
	case s.silentFor(e) < inFlightFor:
		return inFlight
	case rows.Rows == 0 && e.member.Status != berth.MemberAlive:
		return removed
	case s.agrees(e.replica):
		return caughtUp
	case e.divided && proof == provenAfter: // only a write shows which catalog it stands by
		return apart
	case min(s.silentFor(e), age(s.vouchedSince)) > proof:
		return vouched
	}
	return lastWord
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
