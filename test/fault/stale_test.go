//go:build fault

package fault

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// publish registers an external service through a host, and returns its DNS name.
func (c *Cluster) publish(h *host, service string) string {
	c.t.Helper()
	body := fmt.Sprintf(`{"Node":"ext","Address":"10.214.200.3","Service":{"Service":%q}}`, service)
	c.eventually(patience(10*time.Second), func() error { return h.put("/v1/catalog/register", body) })
	return service + ".service.consul"
}

// pin makes all clients follow one server.
func (c *Cluster) pin(server *host) {
	c.t.Helper()
	for _, client := range c.clients {
		client.Kill()
		for _, other := range c.servers {
			if other != server {
				c.Refuse(other, client)
			}
		}
	}
	name := c.publish(server, fmt.Sprint("pin-", time.Now().UnixNano()))
	for _, client := range c.clients {
		client.Start()
		c.eventually(patience(20*time.Second), func() error { return client.resolves(name, 1) })
	}
	c.Heal()
}

// smallDisk prepares a server for exhaustDisk.
func (c *Cluster) smallDisk(h *host, megabytes int) {
	c.t.Helper()
	h.set(map[string]any{"raft_logstore": map[string]any{"wal": map[string]any{"segment_size_mb": 1}}})
	c.SmallDisk(h, megabytes)
}

// exhaustDisk fills a server's disk, and then the space that its log has allocated in advance.
func (c *Cluster) exhaustDisk(h *host) (free func()) {
	c.t.Helper()
	const full = "no space left on device"
	before := len(h.linesWith(full, "raft"))
	free = c.FillDisk(h)
	c.eventually(patience(20*time.Second), func() error {
		err := h.putWithin(2*time.Second, "/v1/kv/large", strings.Repeat("x", 200<<10))
		if len(h.linesWith(full, "raft")) == before {
			return fmt.Errorf("%s can still write its log (last write: %v)", h.name, err)
		}
		return nil
	})
	return free
}

// reachesClients registers a service through a host, and times its way into all clients' DNS.
func (c *Cluster) reachesClients(through *host, service string) {
	c.t.Helper()
	name := c.publish(through, service)
	began := time.Now()
	for _, client := range c.clients {
		c.eventually(patience(5*time.Second), func() error { return client.resolves(name, 1) })
	}
	c.t.Logf("%s: the clients were current after %v", service, time.Since(began))
}

// machineWarnings come from small disks, and from hosts without an engine.
var machineWarnings = regexp.MustCompile(`(?m)^warning: (The disk|Docker does not answer).*\n`)

// awaitHealth waits until the output of `berth health` begins with want.
func (c *Cluster) awaitHealth(h *host, want string) {
	c.t.Helper()
	c.eventually(patience(15*time.Second), func() error {
		out, err := h.berth("health")
		out = machineWarnings.ReplaceAllString(out, "")
		if !strings.HasPrefix(out, want) || (err == nil) != (want == "healthy") {
			return fmt.Errorf("berth health on %s: %q, %v; want %q", h.name, out, err, want)
		}
		return nil
	})
}

// newStaleCluster has three servers on small disks, and clients that follow the returned follower.
// With new servers one client runs 0.1.0.
func newStaleCluster(t *testing.T, oldServers bool) (c *Cluster, lead, followed *host) {
	old := testrelease.Binary(t, testrelease.Second)
	c = newCluster(t, options{servers: 3, clients: 2, stopped: true})
	if !oldServers {
		c.clients[1].binary = old
	}
	for _, h := range c.servers {
		if oldServers {
			h.binary = old
		}
		c.smallDisk(h, 32)
		h.Start()
	}
	c.waitVoters(3, patience(30*time.Second))
	followed = c.follower()
	c.pin(followed)
	lead = c.waitLeader("dc1", patience(10*time.Second))
	if lead == followed { // an election came between: any other server takes writes
		lead = c.follower()
	}
	return c, lead, followed
}

func TestPromise_StaleServer_FullDisk(t *testing.T) {
	beside(t)
	c, lead, stale := newStaleCluster(t, false)
	free := c.exhaustDisk(stale)
	c.reachesClients(lead, "full-disk")
	c.awaitHealth(c.clients[0], "healthy")
	c.awaitHealth(stale, "unhealthy")

	_, header, err := stale.do(t.Context(), http.MethodGet, "/v1/catalog/services?stale", "")
	testutil.NoError(t, err)
	if ms, _ := strconv.Atoi(header.Get("X-Consul-LastContact")); ms < 1000 {
		t.Errorf("X-Consul-LastContact of the stale server is %d", ms)
	}
	b, err := stale.get("/v1/catalog/services?max_stale=1s")
	if err == nil && !strings.Contains(string(b), "full-disk") {
		t.Errorf("max_stale gave stale data: %s", b)
	}
	free()
	c.awaitHealth(stale, "healthy")
}

func TestPromise_StaleServer_Of010(t *testing.T) {
	beside(t)
	c, lead, stale := newStaleCluster(t, true)
	free := c.exhaustDisk(stale)
	c.reachesClients(lead, "full-disk")
	free()

	c.Refuse(lead, c.clients[0]) // old followers relay requests of the API too
	c.write(c.clients[0], "relayed")
}

func TestPromise_StaleServer_CutOffFromServers(t *testing.T) {
	beside(t)
	c, lead, stale := newStaleCluster(t, false)
	c.CutFromServers(stale)
	c.reachesClients(lead, "cut-off")
	c.awaitHealth(c.clients[0], "healthy")
	c.awaitHealth(stale, "unhealthy")

	// Without a leader no server is better than another: clients keep still, and answer.
	const ended = "change stream ended"
	before, dns := map[*host]int{}, map[*host]*dnsStream{}
	for _, h := range c.clients {
		before[h], dns[h] = len(h.linesWith(ended)), h.streamDNS(t, "cut-off.service.consul")
	}
	c.CutFromServers(lead)
	c.awaitHealth(c.clients[0], "unhealthy")
	time.Sleep(4 * time.Second) // the period in which reconnects are counted
	for _, h := range c.clients {
		if lines := h.linesWith(ended)[before[h]:]; len(lines) > 4 {
			t.Errorf("%s reconnects again and again: %q", h.name, lines)
		}
		dns[h].withoutGap(t)
	}
}

func TestPromise_LeaderRefusesConnections_ClientUsesAFollower(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3, clients: 1})
	lead, client := c.waitLeader("dc1", patience(10*time.Second)), c.clients[0]
	c.pin(lead)
	c.write(client, "before")
	c.Refuse(lead, client)
	c.reachesClients(lead, "refused")

	began := time.Now()
	c.write(client, "relayed")
	c.has(client, "relayed")
	testutil.NoError(t, client.register("web", "web", 80))
	c.eventually(patience(10*time.Second), func() error {
		return lead.resolves("web.service.consul", 1)
	})
	t.Logf("a write, a read and a registration took %v", time.Since(began))
	c.awaitHealth(client, "healthy")
}
