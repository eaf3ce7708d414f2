package consensus

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

func TestLibLogger_WarnsOnceOfASilentServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log := newLibLogger(slog.New(slog.NewTextHandler(&out, nil)), "raft")
		silentFor := func(seconds int) (warnings int) {
			for range seconds {
				log.Error("failed to heartbeat to", "peer", raft.ServerAddress("a:8300"))
				log.Error("failed to appendEntries to", "peer", raft.Server{Address: "a:8300"})
				log.Error("failed to get log", "index", 7, "error", raft.ErrLogNotFound)
				log.Error("failed to install snapshot", "peer", raft.ServerID("a"))
				log.Error("failed to send snapshot to", "peer", raft.Server{Address: "a:8300"})
				log.Warn("unable to get address for server")
				time.Sleep(time.Second)
			}
			return strings.Count(out.String(), "level=WARN")
		}
		log.Error("Error when computing next state", "error", context.Canceled)
		testutil.Equal(t, silentFor(5), 0)
		testutil.Equal(t, silentFor(300), 1)
		testutil.Equal(t, strings.Count(out.String(), "unable to get address"), 2)
		log.Error("failed to commit logs", "error", "no space left")
		testutil.Equal(t, silentFor(0), 2)
	})
}
