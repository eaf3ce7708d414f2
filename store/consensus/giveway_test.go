package consensus

import (
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

// deserted is a Network in which no other server runs. It waits without a socket, which would stop a simulated clock.
type deserted struct {
	net.Listener
	closed chan struct{}
}

func (n deserted) RaftListener() net.Listener { return n }
func (deserted) CloseRaft()                   {}

func (deserted) DialRaft(string, time.Duration) (net.Conn, error) { return nil, syscall.ECONNREFUSED }

func (n deserted) Accept() (net.Conn, error) {
	<-n.closed
	return nil, net.ErrClosed
}

func (n deserted) Close() error {
	err := n.Listener.Close()
	if err == nil {
		close(n.closed)
	}
	return err
}

func TestGiveWay_ASnapshotThatWaitsForADeadFollowerEndsOnceItIsOutdated(t *testing.T) {
	dead := Server{"n2", "127.0.0.1:2", false}
	snapshot := func(l *Log) error {
		if err := l.Barrier(time.Minute); err != nil {
			return err
		}
		return l.raft.Load().Snapshot().Error()
	}
	for name, outdate := range map[string]func(*Log) error{
		"a newer snapshot":   snapshot,
		"another address":    func(l *Log) error { return l.AddServer(Server{dead.ID, "127.0.0.1:3", false}) },
		"the server removed": func(l *Log) error { return l.RemoveServer(dead.ID) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, _ := started(t, t.TempDir(), func(o *Options) {
					o.Network, o.SnapshotInterval = deserted{o.Network.RaftListener(), make(chan struct{})}, time.Hour
				})
				testutil.NoError(t, l.Bootstrap([]Server{{"n1", l.opt.Addr, true}}))
				<-l.Leadership()
				testutil.NoError(t, l.AddServer(dead))
				testutil.NoError(t, snapshot(l))

				req := &raft.InstallSnapshotRequest{Term: l.raft.Load().CurrentTerm(), LastLogIndex: l.disk.snaps.newestIndex()}
				ended := make(chan error, 1)
				go func() {
					ended <- raftTransport{l.trans, l}.InstallSnapshot("n2", raft.ServerAddress(dead.Addr), req, new(raft.InstallSnapshotResponse), nil)
				}()
				time.Sleep(time.Minute)
				testutil.Equal(t, len(ended), 0)
				testutil.NoError(t, outdate(l))
				time.Sleep(baseHeartbeat)
				testutil.Equal(t, len(ended), 1)
			})
		})
	}
}
