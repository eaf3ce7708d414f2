package consensus

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

// Otherwise two entries would have the same index and term, and raft would take one for the other.
func TestHeartbeat_DeposedLeaderWritesNothingInTheNewTerm(t *testing.T) {
	l, _ := started(t, t.TempDir(), func(o *Options) { o.Multiplier = 10 })
	testutil.NoError(t, l.Bootstrap([]Server{{"n1", l.opt.Addr, true}}))
	<-l.Leadership()
	testutil.NoError(t, l.Barrier(time.Minute))
	r := l.raft.Load()
	successor := newPeer(t, "n2", r.CurrentTerm()+1, l)

	testutil.NoError(t, successor.heartbeat(mark{}))
	wantError(t, r.Barrier(time.Minute).Error(), raft.ErrNotLeader)

	var last raft.Log
	testutil.NoError(t, l.logs.GetLog(r.LastIndex(), &last))
	if last.Term == successor.term {
		t.Errorf("n1 wrote entry %d in term %d, which n2 leads", last.Index, last.Term)
	}
}

// Otherwise a slow fsync on the followers would depose the leader.
func TestHeartbeat_BusyFollowerResponds(t *testing.T) {
	l, _ := started(t, t.TempDir(), func(o *Options) { o.Multiplier = 10 })
	leader, log := newPeer(t, "n2", 2, l), entries{}.configure(2, "n1", "n2", "n3")
	testutil.NoError(t, leader.send(nil, 1, log...))

	// Raft's main loop calls an observer's filter, so this one stops it.
	busy := make(chan struct{})
	l.raft.Load().RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if _, ok := o.Data.(raft.RequestVoteRequest); ok {
			close(busy)
			<-t.Context().Done()
		}
		return false
	}))
	go l.handle(raft.RPC{Command: &raft.RequestVoteRequest{RPCHeader: leader.header()}})
	<-busy

	testutil.NoError(t, leader.heartbeat(mark{}))
}
