package consensus

//lint:file-ignore SA1019 the deprecated fields carry the cluster ID

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

func TestIdentity_RefusesOtherClusters(t *testing.T) {
	l := single(t, t.TempDir())
	testutil.NoError(t, l.Start())
	testutil.Start(t, func(ctx context.Context) error { return errors.Join(l.Run(ctx), l.Stop()) })
	testutil.NoError(t, l.Bootstrap([]Server{{ID: "n1", Addr: l.opt.Addr, Voter: true}}))
	peer, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, 10*time.Second, io.Discard)
	testutil.NoError(t, err)
	defer peer.Close()
	const term = 1000
	to := raft.ServerAddress(l.opt.Addr)
	from := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte(peer.LocalAddr())}
	appendEntries := func(stamp []byte, entries ...*raft.Log) error {
		req := &raft.AppendEntriesRequest{RPCHeader: from, Term: term, Leader: stamp, Entries: entries}
		return peer.AppendEntries("n1", to, req, new(raft.AppendEntriesResponse))
	}
	for _, stamp := range [][]byte{[]byte("berth-cluster-1:OTHER"), from.Addr /* as 0.1.0 */} {
		vote := &raft.RequestVoteRequest{RPCHeader: from, Term: term, Candidate: stamp}
		snapshot := &raft.InstallSnapshotRequest{RPCHeader: from, Term: term, Leader: stamp, Size: 5}
		for what, err := range map[string]error{
			"heartbeat": appendEntries(stamp),
			"append":    appendEntries(stamp, &raft.Log{Index: 1, Term: term}),
			"vote":      peer.RequestVote("n1", to, vote, new(raft.RequestVoteResponse)),
			"snapshot":  peer.InstallSnapshot("n1", to, snapshot, new(raft.InstallSnapshotResponse), strings.NewReader("state")),
		} {
			if err == nil || !strings.Contains(err.Error(), "another cluster") {
				t.Errorf("%s from %s: %v", what, stamp, err)
			}
		}
	}
	testutil.Equal(t, l.raft.Load().CurrentTerm() < term, true)
	testutil.NoError(t, appendEntries([]byte("berth-cluster-1:"+l.ClusterID())))
	testutil.Equal(t, l.raft.Load().CurrentTerm() >= term, true)
}

// withFacts returns a raft directory whose record has the given text.
func withFacts(t *testing.T, text string) (dir string) {
	dir = t.TempDir()
	r, err := createRecord(dir, facts{})
	testutil.NoError(t, err)
	testutil.NoError(t, errors.Join(r.factsAt.store([]byte(text), true), r.f.Close()))
	return dir
}

func TestIdentity_StoredFormat(t *testing.T) {
	l := single(t, withFacts(t, `{"ID":"n1","Stable":{"ClusterID":"QUJD","LastVoteCand":"eA=="},"Shared":true}`))
	defer l.Close()
	testutil.NoError(t, l.AdoptClusterID("too late"))
	testutil.Equal(t, l.ClusterID(), "ABC")
	testutil.Equal(t, l.NeverShared(), false)
}

func TestOpen_ANewerFormatIsNoDamage(t *testing.T) {
	dir := withFacts(t, `{"Format":1,"ID":["another","type"],"Others":2}`)
	before, err := os.ReadFile(filepath.Join(dir, recordName))
	testutil.NoError(t, err)
	_, err = Open(Options{Dir: dir, ID: "n1", Logger: testutil.Logger(t)})
	if !errors.Is(err, errNewerFormat) || strings.Contains(err.Error(), "damaged") {
		t.Errorf("got %v", err)
	}
	after, err := os.ReadFile(filepath.Join(dir, recordName))
	testutil.NoError(t, err)
	testutil.Equal(t, string(after) == string(before), true)
}

func TestIdentity_OnlyTheChosenClusterClaimsAServer(t *testing.T) {
	l := single(t, t.TempDir())
	l.opt.Joining = func() string { return "CHOSEN" }
	testutil.NoError(t, l.Start())
	testutil.Start(t, func(ctx context.Context) error { return errors.Join(l.Run(ctx), l.Stop()) })
	for _, stamp := range []string{stampPrefix + "OTHER", "10.0.0.1:8300"} {
		testutil.Equal(t, l.admit([]byte("n2"), []byte(stamp), true) != nil, true)
	}
	testutil.NoError(t, l.admit([]byte("n2"), []byte(stampPrefix+"CHOSEN"), true))
	testutil.Equal(t, l.ClusterID(), "CHOSEN")
}

// An agent may be stopped in the middle of its first start.
func TestBootstrap_OvertakenByStop(t *testing.T) {
	l := single(t, t.TempDir())
	testutil.NoError(t, l.Start())
	testutil.NoError(t, l.Stop())
	testutil.NoError(t, l.Bootstrap([]Server{{ID: "n1", Addr: l.opt.Addr, Voter: true}}))
	testutil.Equal(t, l.ClusterID(), "")
}
