package consensus

//lint:file-ignore SA1019 the deprecated fields carry the envelope

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
	"berth/store/fsm"
)

// started runs the server n1 on dir, until stop is called or the test ends.
func started(t *testing.T, dir string, change ...func(*Options)) (l *Log, stop func()) {
	l = single(t, dir)
	for _, f := range change {
		f(&l.opt)
	}
	testutil.NoError(t, l.Start())
	stop = sync.OnceFunc(func() { testutil.NoError(t, l.Stop()) })
	t.Cleanup(stop)
	return l, stop
}

// peer plays another server of the cluster, one message at a time.
type peer struct {
	*raft.NetworkTransport
	t        *testing.T
	id       string
	term     uint64
	to       *Log
	envelope envelope
}

func newPeer(t *testing.T, id string, term uint64, to *Log) *peer {
	trans, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, 10*time.Second, io.Discard)
	testutil.NoError(t, err)
	t.Cleanup(func() { trans.Close() })
	return &peer{trans, t, id, term, to, envelope{to: "n1", nonVoter: true}}
}

func (p *peer) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(p.id), Addr: []byte(p.LocalAddr())}
}

func (p *peer) stamp() []byte {
	return p.envelope.wrap([]byte(stampPrefix + cmp.Or(p.to.ClusterID(), "CLUSTER")))
}

func (p *peer) target() raft.ServerAddress { return raft.ServerAddress(p.to.opt.Addr) }

var errRejected = errors.New("raft has rejected the request")

func accepted(success bool, err error) error {
	if err == nil && !success {
		return errRejected
	}
	return err
}

// send appends entries after prev, which may be nil.
func (p *peer) send(prev *raft.Log, commit uint64, entries ...*raft.Log) error {
	req := &raft.AppendEntriesRequest{RPCHeader: p.header(), Term: p.term, Entries: entries, LeaderCommitIndex: commit}
	if p.envelope.mark = (mark{}); prev != nil {
		req.PrevLogEntry, req.PrevLogTerm, p.envelope.mark = prev.Index, prev.Term, markOf(prev)
	}
	return p.request(req)
}

func (p *peer) heartbeat(committed mark) error {
	p.envelope.mark = committed
	return p.request(&raft.AppendEntriesRequest{RPCHeader: p.header(), Term: p.term})
}

func (p *peer) request(req *raft.AppendEntriesRequest) error {
	var resp raft.AppendEntriesResponse
	req.Leader = p.stamp()
	err := p.AppendEntries("n1", p.target(), req, &resp)
	return accepted(resp.Success, err)
}

// askVote asks as the successor of a leader does, so that it is not refused for the leader's sake.
func (p *peer) askVote(last Position) error {
	var resp raft.RequestVoteResponse
	err := p.RequestVote("n1", p.target(), &raft.RequestVoteRequest{
		RPCHeader: p.header(), Term: p.term, Candidate: p.stamp(), LastLogTerm: last.Term, LastLogIndex: last.Index,
		LeadershipTransfer: true,
	}, &resp)
	return accepted(resp.Granted, err)
}

// install sends the snapshot of an empty state.
func (p *peer) install(upTo Position, c raft.Configuration) error {
	snap, err := fsm.New(testutil.Logger(p.t), nil).Snapshot()
	testutil.NoError(p.t, err)
	state := new(bufferSink)
	testutil.NoError(p.t, snap.Persist(state))
	var resp raft.InstallSnapshotResponse
	err = p.InstallSnapshot("n1", p.target(), &raft.InstallSnapshotRequest{
		RPCHeader: p.header(), SnapshotVersion: 1, Term: p.term, Leader: p.stamp(), Size: int64(state.Len()),
		LastLogTerm: upTo.Term, LastLogIndex: upTo.Index, Configuration: raft.EncodeConfiguration(c), ConfigurationIndex: 1,
	}, &resp, state)
	return accepted(resp.Success, err)
}

type bufferSink struct{ bytes.Buffer }

func (*bufferSink) ID() string    { return "buffer" }
func (*bufferSink) Cancel() error { return nil }
func (*bufferSink) Close() error  { return nil }

// voters is a configuration whose addresses have no server.
func voters(ids ...string) (c raft.Configuration) {
	for i, id := range ids {
		addr := raft.ServerAddress(fmt.Sprintf("127.0.0.%d:1", i+1))
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: addr})
	}
	return c
}

// entries is the log of a peer. Entry i is at index i-1.
type entries []*raft.Log

// grow returns a copy with n more entries.
func (log entries) grow(term uint64, n int) entries {
	log = log[:len(log):len(log)]
	for range n {
		i := uint64(len(log) + 1)
		log = append(log, &raft.Log{
			Index: i, Term: term, Type: raft.LogNoop, Data: fmt.Appendf(nil, "entry %d.", i), AppendedAt: time.Now(),
		})
	}
	return log
}

func (log entries) configure(term uint64, ids ...string) entries {
	log = log.grow(term, 1)
	log.last().Type, log.last().Data = raft.LogConfiguration, raft.EncodeConfiguration(voters(ids...))
	return log
}

func (log entries) last() *raft.Log { return log[len(log)-1] }

func (log entries) end() Position { return markOf(log.last()).Position }

// filled returns the directory of a stopped server that has log, committed up to an index.
func filled(t *testing.T, log entries, committed uint64) (dir string) {
	dir = t.TempDir()
	l, stop := started(t, dir)
	testutil.NoError(t, newPeer(t, "n2", log.last().Term, l).send(nil, committed, log...))
	l.Committed(committed)
	stop()
	return dir
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if got == nil || got.Error() != want.Error() { // only the text crosses the network
		t.Errorf("got %v, want %v", got, want)
	}
}

func eventually(t *testing.T, what string, f func() bool) {
	t.Helper()
	testutil.Eventually(t, 20*time.Second, 5*time.Millisecond, func() error {
		if !f() {
			return errors.New("not yet: " + what)
		}
		return nil
	})
}
