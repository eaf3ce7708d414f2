//go:build fault

package fault

import (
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
