package consensus

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/fsm"
)

// loopback is a Network of one server.
type loopback struct{ net.Listener }

func (l loopback) RaftListener() net.Listener { return l.Listener }
func (loopback) CloseRaft()                   {}
func (loopback) DialRaft(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

// single opens the log of a server that is in no cluster; dir is "" for one in memory.
func single(t *testing.T, dir string) *Log {
	port, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.NoError(t, err)
	machine := func() Machine { return fsm.New(testutil.Logger(t), nil) }
	l, err := Open(Options{
		Dir: dir, ID: "n1", Addr: port.Addr().String(), Logger: testutil.Logger(t), Network: loopback{port}, Machine: machine(), NewMachine: machine,
		AddressOf: func(string) string { return "" }, Fatal: func(err error) { t.Error(err) },
		Settings: Settings{Multiplier: 1, SnapshotThreshold: 16384, SnapshotInterval: 30 * time.Second, TrailingLogs: 10240, SegmentBytes: 1 << 20},
	})
	testutil.NoError(t, err)
	return l
}

// A proposal that is refused never gets to the disk. The next one must not wait for that.
func TestPropose_AfterARefusal(t *testing.T) {
	l := single(t, t.TempDir())
	testutil.NoError(t, l.Start())
	testutil.Start(t, func(ctx context.Context) error { return errors.Join(l.Run(ctx), l.Stop()) })
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	for range 3 {
		if _, err := l.Propose(ctx, []byte("x")); !errors.Is(err, berth.ErrNotLeader) {
			t.Fatalf("got %v, want %v", err, berth.ErrNotLeader)
		}
	}
}

// A reload that comes before raft has started is neither refused nor lost.
func TestTune_BeforeRaftRuns(t *testing.T) {
	l := single(t, "")
	want := Settings{SnapshotThreshold: 7, SnapshotInterval: time.Hour, TrailingLogs: 8}
	l.Tune(want)
	testutil.NoError(t, l.Start())
	testutil.Start(t, func(ctx context.Context) error {
		<-ctx.Done()
		return l.Stop()
	})
	now := l.raft.Load().ReloadableConfig()
	testutil.Equal(t, Settings{SnapshotThreshold: now.SnapshotThreshold, SnapshotInterval: now.SnapshotInterval, TrailingLogs: now.TrailingLogs}, want)
}

// Raft queues some requests even while it shuts down, and never resolves their futures.
func TestStop_EndsPendingFutures(t *testing.T) {
	l, stop := started(t, "")
	stop()
	for range 20 { // raft either queues or refuses each one, at random
		wantError(t, l.wait(l.raft.Load().VerifyLeader()), raft.ErrRaftShutdown)
	}
}
