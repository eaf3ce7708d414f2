//go:build fault

package fault

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// renameTo restarts a host under another node name, and returns the former one. Without a leave the agent stops as it
// does for the systemd unit's restart. The host keeps its DNS name, which the others have in retry_join.
func (h *host) renameTo(name string, leave bool) (former string) {
	h.t.Helper()
	former = h.config["node_name"].(string)
	if leave {
		testutil.NoError(h.t, h.put("/v1/agent/leave", ""))
		testutil.NoError(h.t, h.awaitExit(patience(20*time.Second)))
	}
	h.end(syscall.SIGUSR2)
	h.set(map[string]any{"node_name": name})
	h.Start()
	return former
}

// knowsOnly is an error until the catalog and the gossip pools of h have a node under its name, and not under its
// former one.
func (h *host) knowsOnly(name, former string, server bool) error {
	var nodes []struct{ Node string }
	if err := h.getJSON("/v1/catalog/nodes?stale", &nodes); err != nil {
		return err
	}
	listed := map[string]bool{}
	for _, n := range nodes {
		listed[n.Node] = true
	}
	if !listed[name] || listed[former] {
		return fmt.Errorf("the catalog of %s has %v, want %s and not %s", h.name, nodes, name, former)
	}
	pools := map[string]bool{"": false}
	if server && h.server {
		pools[".dc1"] = true
	}
	for suffix, wan := range pools {
		all, err := h.members(wan)
		if err != nil {
			return err
		}
		if old, ok := all[former+suffix]; ok || all[name+suffix].Status != memberAlive {
			return fmt.Errorf("%s lists %s with status %d and %s with status %d",
				h.name, name+suffix, all[name+suffix].Status, former+suffix, old.Status)
		}
	}
	return nil
}

func (c *Cluster) awaitRenamed(h *host, former string) {
	c.t.Helper()
	for _, at := range c.hosts {
		c.eventually(patience(10*time.Second), func() error {
			return at.knowsOnly(h.config["node_name"].(string), former, h.server)
		})
	}
}

// awaitVoter waits until all servers vote, one of them under this name.
func (c *Cluster) awaitVoter(name string) {
	c.t.Helper()
	c.waitVoters(len(c.servers), patience(30*time.Second))
	all, err := c.servers[0].raft()
	testutil.NoError(c.t, err)
	for _, s := range all {
		if s.Node == name {
			return
		}
	}
	c.t.Fatalf("raft has no voter %s: %+v", name, all)
}

// A new name does not make a copy of a host a node of its own.
func TestPromise_Rename_OfACloneIsRefused(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, clients: 1})
	original := c.clients[0]
	dns := c.servers[0].streamDNS(t, c.serve(original, "web"))
	clone := c.cloneOf(original)
	clone.set(map[string]any{"node_name": "copy"})
	clone.Start()
	c.awaitRefusal(clone, original)
	dns.withoutGap(t)
}

func TestPromise_Rename_AmongOlderServers(t *testing.T) {
	beside(t)
	old := testrelease.Binary(t, testrelease.Second)
	c := newCluster(t, options{servers: 3, clients: 1, key: testKey, configure: func(h *host) {
		if h.server {
			h.binary = old
		}
	}})
	client, server := c.clients[0], c.follower()
	service := c.serve(client, "web")
	client.renameTo("renamed-client", false)
	c.awaitAddress("renamed-client.node.consul", client)
	c.awaitAddress(service, client)
	server.Stop() // that release has no signal for a restart
	server.binary = ""
	server.renameTo("renamed-server", false)
	c.awaitAddress("renamed-server.node.consul", server)
	c.waitVoters(3, patience(30*time.Second))
}
