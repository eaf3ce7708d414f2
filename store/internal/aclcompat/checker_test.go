package aclcompat

import (
	"context"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/internal/featuretest"
	"berth/store/internal/ports"
)

type connected bool

func (c connected) Connected(context.Context, string) bool { return bool(c) }

// Neither release of 0.1.0 announces features. The clients of the one with ACLs connect to a server.
func TestChecker_HoldsACLsForAnAgentThatCannotReadThem(t *testing.T) {
	deny := func(_ int, cfg *ports.Config) { cfg.ACLMode = berth.ACLDeny }
	for readsACLs, want := range map[connected][]string{false: {"n2"}, true: nil} {
		featuretest.Run(t, featuretest.Options{Servers: 1, Clients: 2, Configure: deny}, func(t *testing.T, agents []*featuretest.Agent) {
			a, tags := agents[0], agents[2].Announcer.GossipTags()
			delete(tags, "features")
			testutil.NoError(t, agents[2].Directory.LAN.SetTags(tags))
			_, err := a.Store.Propose(t.Context(), &command.ACL{Mode: berth.ACLDryRun})
			testutil.NoError(t, err)
			checker := New(Config{
				Logger: a.Logger, Self: a.Self, Directory: a.Directory, Announcer: a.Announcer, RPC: a.RPC, State: a.Store.State, Agents: readsACLs,
			})
			testutil.Start(t, checker.Run)
			time.Sleep(3 * versionsEvery)
			testutil.Equal(t, checker.HoldsACL(), want)
			testutil.Equal(t, strings.Contains(checker.Problem().What, "NOT in force"), want != nil)
		})
	}
}
