package consensus

import (
	"net"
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

// cuttable is a Network whose connections a test can end.
type cuttable struct {
	Network
	dialed []*net.TCPConn
}

func (n *cuttable) DialRaft(addr string, timeout time.Duration) (net.Conn, error) {
	c, err := n.Network.DialRaft(addr, timeout)
	if err == nil {
		n.dialed = append(n.dialed, c.(*net.TCPConn))
	}
	return c, err
}

func TestAppendEntries_AfterItsConnectionHasEnded(t *testing.T) {
	network := new(cuttable)
	l, _ := started(t, "", func(o *Options) { network.Network, o.Network = o.Network, network })
	follower := newPeer(t, "n2", 1, l)
	follower.SetHeartbeatHandler(func(rpc raft.RPC) {
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: follower.header(), Success: true}, nil)
	})
	heartbeat := func() error {
		req := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{Addr: []byte(l.opt.Addr)}, Term: 1}
		return raftTransport{l.trans, l}.AppendEntries("n2", follower.LocalAddr(), req, new(raft.AppendEntriesResponse))
	}
	testutil.NoError(t, heartbeat())
	for i, end := range []func(*net.TCPConn) error{(*net.TCPConn).Close, (*net.TCPConn).CloseWrite} {
		testutil.NoError(t, end(network.dialed[i]))
		testutil.NoError(t, heartbeat())
	}
}
