package consensus

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"berth"
	"berth/internal/testkit/testutil"
)

// leaderOfTwo returns a leader that can serve reads. After delay is set, its follower leaves the responses to
// heartbeats to the test.
func leaderOfTwo(t *testing.T) (l *Log, follower *peer, delay *atomic.Bool, delayed chan func()) {
	l, _ = started(t, t.TempDir(), func(o *Options) { o.Multiplier = 10 })
	follower, delay, delayed = newPeer(t, "n2", 0, l), new(atomic.Bool), make(chan func(), 16)
	go func() {
		for {
			select {
			case rpc := <-follower.Consumer():
				var term uint64
				switch req := rpc.Command.(type) {
				case *raft.AppendEntriesRequest:
					term = req.Term
				case *raft.RequestVoteRequest:
					term = req.Term
				}
				respond := func() {
					rpc.Respond(map[string]any{"ID": []byte("n2"), "Term": term, "Success": true, "Granted": true}, nil)
				}
				if req, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && delay.Load() {
					if isHeartbeat(req) {
						delayed <- respond
					}
					continue
				}
				respond()
			case <-t.Context().Done():
				return
			}
		}
	}()
	testutil.NoError(t, l.Bootstrap([]Server{{"n1", l.opt.Addr, true}, {"n2", string(follower.LocalAddr()), true}}))
	<-l.Leadership()
	wantError(t, l.Verify(), berth.ErrNotLeader) // earlier entries may not be applied yet
	testutil.NoError(t, l.Barrier(time.Minute))
	testutil.NoError(t, l.Verify())
	return l, follower, delay, delayed
}

// The follower accepts a heartbeat, and then votes for another leader. Its response arrives after a read has.
func TestVerify_IgnoresResponsesToEarlierRequests(t *testing.T) {
	l, follower, delay, delayed := leaderOfTwo(t)
	delay.Store(true)
	respond, round := <-delayed, l.rounds.current()
	verified := make(chan error)
	go func() { verified <- l.Verify() }()
	eventually(t, "the round begins", func() bool { return l.rounds.current() > round })
	respond()
	<-delayed // raft has counted the response, and sends the next heartbeat
	follower.term = 9
	testutil.NoError(t, follower.request(&raft.AppendEntriesRequest{RPCHeader: follower.header(), Term: 9}))
	wantError(t, <-verified, berth.ErrNotLeader)
	follower.Close()
}

// Raft's own check would wait for the removed server for ever, and all later reads behind it.
func TestVerify_OutlastsTheRemovalOfTheOtherVoter(t *testing.T) {
	l, follower, delay, delayed := leaderOfTwo(t)
	defer follower.Close()
	delay.Store(true)
	<-delayed
	round, verified := l.rounds.current(), make(chan error, 1)
	go func() { verified <- l.Verify() }()
	eventually(t, "the round begins", func() bool { return l.rounds.current() > round })
	testutil.NoError(t, l.RemoveServer("n2"))
	eventually(t, "the read returns", func() bool { return len(verified) > 0 })
	testutil.NoError(t, <-verified)
	testutil.NoError(t, l.Verify())
}

func TestRounds_WaitingReadsShareTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rounds
		var reads sync.WaitGroup
		end, ran := make(chan struct{}), 0
		read := func() {
			testutil.NoError(t, r.share(func(uint64) error { ran++; <-end; return nil }))
		}
		reads.Go(read)
		synctest.Wait()
		for range 50 {
			reads.Go(read)
		}
		synctest.Wait()
		close(end)
		reads.Wait()
		testutil.Equal(t, ran, 2)
	})
}

func TestRounds_OnlyVotersCount(t *testing.T) {
	var r rounds
	c := voters("n1", "n2", "n3", "n4")
	c.Servers[3].Suffrage = raft.Nonvoter
	want := confirmation{term: 2, round: 7}
	r.confirm("n4", 2, 7)
	r.confirm("n2", 2, 6)
	r.confirm("n3", 1, 7)
	testutil.Equal(t, r.hasQuorum(c.Servers, "n1", want), false)
	r.confirm("n2", 2, 7)
	testutil.Equal(t, r.hasQuorum(c.Servers, "n1", want), true)
}
