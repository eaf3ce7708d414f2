//go:build fault

package fault

import (
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testrelease"
)

// renameTo restarts a host under another node name, as the systemd unit does: without a leave. The host keeps its DNS
// name, which the others have in retry_join.
func (h *host) renameTo(name string) {
	h.t.Helper()
	h.end(syscall.SIGUSR2)
	h.set(map[string]any{"node_name": name})
	h.Start()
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
	client.renameTo("renamed-client")
	c.awaitAddress("renamed-client.node.consul", client)
	c.awaitAddress(service, client)
	server.Stop() // that release has no signal for a restart
	server.binary = ""
	server.renameTo("renamed-server")
	c.awaitAddress("renamed-server.node.consul", server)
	c.waitVoters(3, patience(30*time.Second))
}
