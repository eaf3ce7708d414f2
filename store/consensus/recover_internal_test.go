package consensus

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

// A peers.json that would leave the server without a leader is refused, and stays to be mended.
func TestLog_peersFileIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		`{`: "it must be a list of",
		`[{"id": "other", "address": "10.0.0.2:8300"}]`: `this server, "own", is not in the list`,
		`[{"id": "own", "address": "10.0.0.1"}]`:        `the address of server "own" is "10.0.0.1": give host and server port`,
	} {
		l := &Log{opt: Options{Dir: t.TempDir(), ID: "own"}}
		file := filepath.Join(l.opt.Dir, "peers.json")
		testutil.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		if err := l.recover(nil); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), file) {
			t.Errorf("%s: got %v, want file and %q in it", text, err, want)
		}
		if _, err := os.Stat(file); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestReadPeers_AsSaved(t *testing.T) {
	const text = `[
  {"id": "a", "address": "10.0.0.1:8300"},
  {"id": "b\u00a0", "address": "10.0.0.2:8300", "non_voter": true}
]`
	testutil.AsSaved(t, text, func(t *testing.T, saved string) {
		file := filepath.Join(t.TempDir(), "peers.json")
		testutil.NoError(t, os.WriteFile(file, []byte(saved), 0o600))
		conf, err := readPeers(file)
		testutil.NoError(t, err)
		testutil.Equal(t, conf.Servers, []raft.Server{
			{ID: "a", Address: "10.0.0.1:8300", Suffrage: raft.Voter},
			{ID: "b", Address: "10.0.0.2:8300", Suffrage: raft.Nonvoter},
		})
	})
}

// recovered starts a server with a peers.json of the IDs, and returns its cluster ID.
func recovered(t *testing.T, dir string, ids ...string) string {
	var list []string
	for _, s := range voters(ids...).Servers {
		list = append(list, fmt.Sprintf(`{"id": %q, "address": %q}`, s.ID, s.Address))
	}
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, peersFile), []byte("["+strings.Join(list, ",")+"]"), 0o600))
	l, stop := started(t, dir)
	defer stop()
	return l.ClusterID()
}

func TestRecover_ChangesTheClusterIDIfAVoterIsLeftOut(t *testing.T) {
	five := func() string { return filled(t, entries{}.configure(1, "n1", "n2", "n3", "n4", "n5").grow(1, 2), 3) }
	testutil.Equal(t, recovered(t, five(), "n1", "n2", "n3", "n4", "n5"), "CLUSTER")
	testutil.Equal(t, recovered(t, five(), "n1", "n2", "n3", "n4") != "CLUSTER", true)
	want := recovered(t, five(), "n1", "n2")
	testutil.Equal(t, want, "CLUSTER.1.fe05e350")
	lagging := filled(t, entries{}.configure(1, "n1", "n2", "n3"), 1)
	testutil.Equal(t, recovered(t, lagging, "n2", "n1"), want)

	dir := five()
	testutil.Equal(t, recovered(t, dir, "n1", "typo") != want, true)
	testutil.Equal(t, recovered(t, dir, "n1", "n2"), want)
	testutil.Equal(t, recovered(t, dir, "n1", "n2"), want)

	dir = five()
	recovered(t, dir, "n1", "n2", "n3")
	testutil.Equal(t, recovered(t, dir, "n1", "n2"), want)
}

func TestRecover_AFailureKeepsTheClusterID(t *testing.T) {
	dir := filled(t, entries{}.configure(1, "n1", "n2", "n3"), 1)
	twice := `[{"id": "n1", "address": "127.0.0.1:1"}, {"id": "n1", "address": "127.0.0.1:2"}]`
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, peersFile), []byte(twice), 0o600))
	testutil.Equal(t, single(t, dir).Start() != nil, true)
	l := single(t, dir)
	defer l.Close()
	testutil.Equal(t, l.ClusterID(), "CLUSTER")
}
