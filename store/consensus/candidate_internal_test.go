package consensus

//lint:file-ignore SA1019 the deprecated fields carry the envelope

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

// following returns a follower of n2 in term 2. None of its timeouts ends during a test.
func following(t *testing.T) (l *Log, leader *peer, log entries) {
	l, _ = started(t, t.TempDir(), func(o *Options) { o.Multiplier = 1000 })
	leader, log = newPeer(t, "n2", 2, l), entries{}.configure(2, "n1", "n2", "n3")
	testutil.NoError(t, leader.send(nil, 1, log...))
	return l, leader, log
}

// campaign asks for a pre-vote and for a vote, as a server does whose leader is silent.
func (p *peer) campaign(last Position) (preVote, vote error) {
	var first raft.RequestPreVoteResponse
	preVote = p.RequestPreVote("n1", p.target(), &raft.RequestPreVoteRequest{
		RPCHeader: p.header(), Term: p.term, LastLogTerm: last.Term, LastLogIndex: last.Index,
	}, &first)
	var second raft.RequestVoteResponse
	vote = p.RequestVote("n1", p.target(), &raft.RequestVoteRequest{
		RPCHeader: p.header(), Term: p.term, Candidate: p.stamp(), LastLogTerm: last.Term, LastLogIndex: last.Index,
	}, &second)
	return accepted(first.Granted, preVote), accepted(second.Granted, vote)
}

// Otherwise two servers of three elect nobody, if the one with the shorter log has heard from a leader that then died.
func TestCandidate_HasNoLeader(t *testing.T) {
	for name, send := range map[string]func(*peer){
		"a heartbeat during a handover": func(p *peer) { testutil.NoError(p.t, p.heartbeat(mark{})) },
		"a snapshot that is cut short": func(p *peer) {
			p.to.handle(raft.RPC{Reader: strings.NewReader(""), Command: &raft.InstallSnapshotRequest{
				RPCHeader: p.header(), SnapshotVersion: 1, Term: p.term, LastLogTerm: p.term, LastLogIndex: 2, Size: 100,
				Configuration: raft.EncodeConfiguration(voters("n1", "n2", "n3")), ConfigurationIndex: 1,
			}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, leader, log := following(t)
			l.elect()
			leader.term++
			send(leader)
			r := l.raft.Load()
			if _, id := r.LeaderWithID(); r.State() != raft.Candidate || id != "n2" {
				t.Fatalf("raft is a %v with the leader %q: candidate.go may no longer be needed", r.State(), id)
			}
			if addr := l.Leader(); addr != "" {
				t.Errorf("a candidate names the leader %s", addr)
			}

			preVote, vote := newPeer(t, "n3", 3, l).campaign(Position{}) // the other rules still hold
			wantError(t, preVote, errRejected)
			wantError(t, vote, errRejected)

			preVote, vote = newPeer(t, "n3", 4, l).campaign(log.end())
			if preVote != nil || vote != nil {
				t.Errorf("pre-vote: %v; vote: %v", preVote, vote)
			}
		})
	}
}

// Otherwise a server that is cut off from the leader would depose it.
func TestCandidate_IsRefusedByAFollower(t *testing.T) {
	l, leader, log := following(t)
	preVote, vote := newPeer(t, "n3", 3, l).campaign(log.end())
	wantError(t, preVote, errRejected)
	wantError(t, vote, errRejected)
	testutil.Equal(t, l.Leader(), string(leader.LocalAddr()))
}

// Raft's own timeout can elect a new server while Bootstrap still stores the cluster's ID.
func TestElect_LeavesALeaderAlone(t *testing.T) {
	l, _ := started(t, t.TempDir())
	testutil.NoError(t, l.Bootstrap([]Server{{"n1", l.opt.Addr, true}}))
	testutil.Equal(t, <-l.Leadership(), true)
	term := l.raft.Load().CurrentTerm()
	l.elect()
	testutil.NoError(t, l.Barrier(time.Minute))
	testutil.Equal(t, l.raft.Load().CurrentTerm(), term)
}
