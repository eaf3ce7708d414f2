package consensus

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"berth/internal/testutil"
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
