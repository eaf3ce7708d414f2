package consensus

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

// fakeLeader is both ends of a pipeline: it has a commit index, and keeps what is sent.
type fakeLeader struct {
	term, commit atomic.Uint64
	late         atomic.Bool
	commits      signal.Broadcast
	sent         chan raft.AppendEntriesRequest
}

func (f *fakeLeader) nextCommit() <-chan struct{} { return f.commits.Wait() }

func (f *fakeLeader) wary() bool { return f.late.Load() }

func (f *fakeLeader) commitIn(term uint64) uint64 {
	if term != f.term.Load() {
		return 0
	}
	return f.commit.Load()
}

func (f *fakeLeader) AppendEntries(
	req *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	f.sent <- *req
	return nil, nil
}

func (*fakeLeader) Consumer() <-chan raft.AppendFuture { return nil }
func (*fakeLeader) Close() error                       { return nil }

func TestPipeline_AnnouncesCommitsOfEntriesThatItHasSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := &fakeLeader{sent: make(chan raft.AppendEntriesRequest, 10)}
		leader.term.Store(3)
		p := newPipeline(leader, "", leader)
		defer p.Close()
		send := func(index, commit uint64) {
			_, err := p.AppendEntries(&raft.AppendEntriesRequest{
				Term: 3, PrevLogEntry: index - 1, PrevLogTerm: 2, LeaderCommitIndex: commit,
				Entries: []*raft.Log{{Index: index, Term: 3}},
			}, nil)
			testutil.NoError(t, err)
			<-leader.sent
			synctest.Wait()
		}
		commit := func(index uint64) {
			time.Sleep(announcePause)
			leader.commit.Store(index)
			leader.commits.Fire()
			synctest.Wait()
		}
		announced := func(index uint64) {
			t.Helper()
			if len(leader.sent) != 1 {
				t.Fatalf("%d requests tell of commit %d, want 1", len(leader.sent), index)
			}
			testutil.Equal(t, <-leader.sent, raft.AppendEntriesRequest{
				Term: 3, PrevLogEntry: index, PrevLogTerm: 3, LeaderCommitIndex: index,
			})
		}

		send(8, 7)
		commit(8)
		announced(8)
		commit(8)
		testutil.Equal(t, len(leader.sent), 0)

		// The follower may have another entry 9, from an earlier leader.
		commit(9)
		testutil.Equal(t, len(leader.sent), 0)
		send(9, 8)
		announced(9)
	})
}

func TestPipeline_LeavesOutEmptyRequestsOnlyWhileHeartbeatsArePrompt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := &fakeLeader{sent: make(chan raft.AppendEntriesRequest, 100)}
		leader.term.Store(3)
		leader.commit.Store(7)
		p := newPipeline(leader, "", leader)
		defer p.Close()
		sent := func() (n int) {
			for synctest.Wait(); len(leader.sent) > 0; n++ {
				<-leader.sent
			}
			return n
		}
		ask := func(commit uint64) {
			_, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 8, PrevLogTerm: 3, LeaderCommitIndex: commit}, nil)
			testutil.NoError(t, err)
		}
		idle := func(length time.Duration, commit uint64) int {
			for range length / idleAppend {
				ask(commit)
				time.Sleep(idleAppend)
			}
			return sent()
		}
		testutil.Equal(t, idle(2*maxQuiet, 7), 2)
		testutil.Equal(t, idle(time.Second, 7), 1)
		leader.commit.Store(8)
		testutil.Equal(t, idle(time.Second, 8), 1)
		for range 5 { // as during a handover
			ask(8)
		}
		testutil.Equal(t, sent(), 4)

		time.Sleep(2 * idleAppend)
		leader.late.Store(true)
		leader.commits.Fire()
		testutil.Equal(t, sent(), 1) // before the library's next one
		testutil.Equal(t, idle(time.Second, 8), 10)
	})
}

func TestCommitIn_IsZeroForAnotherTerm(t *testing.T) {
	c := raft.DefaultConfig()
	c.LocalID, c.LogLevel = "only", "off"
	c.HeartbeatTimeout, c.ElectionTimeout = 5*time.Millisecond, 5*time.Millisecond
	c.LeaderLeaseTimeout = c.HeartbeatTimeout
	logs := raft.NewInmemStore()
	addr, trans := raft.NewInmemTransport("")
	r, err := raft.NewRaft(c, new(raft.MockFSM), logs, logs, raft.NewInmemSnapshotStore(), trans)
	testutil.NoError(t, err)
	defer func() { testutil.NoError(t, r.Shutdown().Error()) }()
	servers := raft.Configuration{Servers: []raft.Server{{ID: c.LocalID, Address: addr}}}
	testutil.NoError(t, r.BootstrapCluster(servers).Error())
	<-r.LeaderCh()
	testutil.NoError(t, r.Barrier(0).Error())

	l := new(Log)
	l.raft.Store(r)
	testutil.Equal(t, l.commitIn(r.CurrentTerm()), r.LastIndex())
	testutil.Equal(t, l.commitIn(r.CurrentTerm()-1), uint64(0))
}
