package store_test

import (
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/command"
)

// A server can be elected before its gossip knows all the other voters.
func TestGuard_ServerThatOnlyRaftKnows(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1})
		server, client := c.Nodes[c.WaitLeader(10*time.Second)], c.Nodes[1]
		seesAlive(t, server, 2)
		for _, x := range []struct {
			node, addr string
			allowed    bool
		}{
			{"unknown", server.IP + ":8301", true},
			{"unknown", client.IP + ":8301", false},
			{"unknown", "", false},
			{client.Name, server.IP + ":8301", false},
		} {
			if err := server.GuardServerWrite(x.node, x.addr); (err == nil) != x.allowed {
				t.Errorf("%+v: got %v", x, err)
			}
		}
	})
}

// A clone that has found its original stops its gossip, and may still have a write to repeat.
func TestGuard_TwinWhoseGossipDoesNotRun(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1})
		server, cfg := c.Nodes[c.WaitLeader(10*time.Second)], *c.Config(1)
		seesAlive(t, server, 2)
		testutil.NoError(t, server.RegisterOwn("web")) // now it takes writes
		cfg.Net.LANPort, cfg.Net.ServerPort = cfg.Net.LANPort+10, cfg.Net.ServerPort+10
		twin, err := store.New(cfg)
		testutil.NoError(t, err)
		defer twin.Close()

		err = twin.ProposeAt(t.Context(), server.Addr(), &command.Catalog{})
		if err == nil || !strings.Contains(err.Error(), "may not write for it") {
			t.Errorf("the twin's write: got %v, want a refusal", err)
		}
	})
}
