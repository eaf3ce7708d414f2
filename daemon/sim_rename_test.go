package daemon_test

import (
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func (h *host) rename(name string) (former string) {
	former = h.name()
	h.set(settings{"node_name": name})
	return former
}

// awaitRenamed waits until the catalog, gossip and raft have a host under its name, and not under its former one.
func (c *cluster) awaitRenamed(h *host, former string) {
	c.t.Helper()
	for _, at := range c.hosts() {
		c.within(usual, at.sees(former, berth.MemberNone), at.sees(former+".dc1", berth.MemberNone), func() error {
			nodes, _, err := at.agent().Nodes(c.t.Context(), berth.QueryOptions{Consistency: berth.ConsistencyStale})
			listed := func(name string) bool {
				return slices.ContainsFunc(nodes, func(n *berth.Node) bool { return n.Name == name })
			}
			return expect(listed(h.name()) && !listed(former), "the catalog of %s has missed the rename: %v", at.label, err)
		})
	}
	c.within(usual, c.whole)
}

func TestPromise_Rename_ServerStaysOneVoter(t *testing.T) {
	testutil.Long(t)
	type variant struct {
		servers int
		pick    func(*cluster) *host
		leaves  bool
	}
	simulateEach(t, map[string]variant{
		"follower":           {3, (*cluster).follower, false},
		"leader":             {3, (*cluster).leader, false},
		"follower that left": {3, (*cluster).follower, true},
		"lone server":        {1, (*cluster).leader, false},
	}, func(c *cluster, v variant) {
		c.start(v.servers, 1)
		h := v.pick(c)
		h.writeKeys("before", 1)
		for _, name := range []string{"renamed", h.name()} {
			if v.leaves {
				testutil.NoError(c.t, h.put("/v1/agent/leave", ""))
			}
			former := h.rename(name)
			h.restart()
			c.awaitRenamed(h, former)
		}
		c.allHold("before", 1)
		if !v.leaves {
			testutil.Equal(c.t, c.sim.Logged("removing it from raft"), []string(nil))
		}
	})
}

func TestPromise_Rename_ClientIsBackWithin3s(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.start(3, 2)
		h, server := c.clients[0], c.servers[0]
		h.deploy("web")
		for _, name := range []string{"renamed", "Renamed", "c1"} {
			former := h.rename(name)
			h.restart()
			c.within(3*time.Second,
				server.resolves(name+".node", h.ip), server.sees(name, berth.MemberAlive), server.resolves("web.service", h.ip))
			c.awaitRenamed(h, former)
		}
		testutil.Equal(c.t, h.logged("cloned"), []string(nil))
	})
}

func TestPromise_Rename_WithANewAddress(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.start(1, 1)
		h, server := c.clients[0], c.servers[0]
		h.deploy("web")
		h.move()
		former := h.rename("renamed")
		h.start()
		c.within(usual, server.resolves("renamed.node", h.ip), server.resolves("web.service", h.ip))
		c.awaitRenamed(h, former)
	})
}
