//go:build fault

package fault

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// runAs restarts a host with a binary; "" is this version.
func (c *Cluster) runAs(h *host, binary string) {
	c.t.Helper()
	h.Stop()
	h.binary = binary
	h.Start()
	if h.server {
		c.waitVoters(len(c.servers), patience(joinLimit))
	}
}

// clusterID waits until all servers have one cluster ID.
func (c *Cluster) clusterID() (id string) {
	c.t.Helper()
	field := regexp.MustCompile(`"cluster_id": ?"(\w+)"`)
	c.eventually(patience(joinLimit), func() error {
		id = ""
		for _, h := range c.servers {
			self, err := h.get("/v1/agent/self")
			m := field.FindSubmatch(self)
			if m == nil || id != "" && id != string(m[1]) {
				return fmt.Errorf("%s has %q, the one before %q: %v", h.name, m, id, err)
			}
			id = string(m[1])
		}
		return nil
	})
	return id
}

func TestVersions_RollingUpgradeNamesTheCluster(t *testing.T) {
	t.Parallel()
	for _, release := range []string{testrelease.First, testrelease.Second} { // later ones have a cluster ID
		t.Run(release, func(t *testing.T) {
			beside(t)
			old := testrelease.Binary(t, release)
			c := newCluster(t, options{servers: 3, configure: func(h *host) {
				h.binary = old // snapshots keep what each version made of the log
				h.set(map[string]any{"raft_snapshot_threshold": 2, "raft_snapshot_interval": "200ms"})
			}})
			for i, h := range c.servers {
				c.runAs(h, "")
				c.writeKeys(h, "app", 5*(i+1))
				for _, at := range c.servers {
					body := fmt.Sprintf(`{"Name":"s%d","Check":{"TTL":"1h"}}`, i)
					c.eventually(patience(joinLimit), func() error { return at.put("/v1/agent/service/register", body) })
				}
				c.says(h, "maint -enable -reason upgrade", true)
				if i == 0 {
					c.says(h, "operator raft verify", false, "s2 (0.1.0), s3 (0.1.0)")
				}
			}
			id := c.clusterID()
			c.isOne(15)
			if release == testrelease.First {
				return // it cannot read the log of any later version
			}
			for _, binary := range []string{old, ""} { // a rollback, and the upgrade once more
				for _, h := range c.servers {
					c.runAs(h, binary)
					c.holdsKeys(h, "app", 15)
				}
			}
			testutil.Equal(t, c.clusterID(), id)
			c.isOne(15)
		})
	}
}

// Two lone servers of 0.1.0 merge: raft takes entries with the same index and term for the same.
func TestVersions_AMergedClusterFindsOut(t *testing.T) {
	beside(t)
	old := testrelease.Binary(t, testrelease.Second)
	c := loneServers(t, 2, old)
	a, b := c.servers[0], c.servers[1]
	c.writeKeys(a, "app", 20)
	c.writeKeys(b, "other", 2)
	a.Restart()
	a.Restart() // a higher term, so that it leads
	c.restartJoined(b, old)
	c.waitVoters(2, patience(joinLimit))
	c.holdsKeys(b, "other", 2)
	for _, h := range c.servers {
		h.set(map[string]any{"telemetry": map[string]any{"prometheus_retention_time": "1m"}})
		c.restartJoined(h, "")
	}
	for _, h := range c.servers {
		c.says(h, "health", false, "diverged", "snapshot restore")
	}
	c.says(a, "operator raft verify", false, "differs in", "keys")
	c.eventually(patience(joinLimit), func() error {
		if err := c.voters(2); err == nil || !strings.Contains(err.Error(), "not healthy") {
			return fmt.Errorf("autopilot: %v", err)
		}
		metrics, err := c.waitLeader("dc1", patience(joinLimit)).get("/v1/agent/metrics?format=prometheus")
		if !regexp.MustCompile(`berth_cluster_server_diverged\{.*\} 1`).Match(metrics) {
			return fmt.Errorf("no metric shows it: %v", err)
		}
		return nil
	})
	c.holdsKeys(b, "other", 2)

	id, file := c.clusterID(), filepath.Join(a.dir, "right.snap") // the remedy
	c.says(a, "snapshot save -stale "+file, true)
	c.says(a, "snapshot restore "+file, true)
	c.isOne(20)
	testutil.Equal(t, c.clusterID(), id)
}

func TestVersions_ACLsWaitForOldAgents(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, clients: 2, key: otherKey, configure: func(h *host) {
		if release, ok := map[string]string{"c1": testrelease.First, "c2": testrelease.Second}[h.name]; ok {
			h.binary = testrelease.Binary(t, release)
		}
	}})
	server, oldest := c.servers[0], c.clients[0]
	first := oldest.binary
	allResolve := func(name string) {
		t.Helper()
		c.eventually(patience(joinLimit), func() error { return server.register(name, name, 80) })
		for _, h := range c.clients {
			c.eventually(patience(joinLimit), func() error { return h.resolves(name+".service.consul", 1) })
		}
	}
	allResolve("before")
	server.set(map[string]any{"acl": map[string]any{"enabled": true, "default_policy": "deny", "dry_run": true}})
	server.Restart()
	c.says(server, "health", false, "mode stays off", ": c1; upgrade")
	c.says(server, "acl status", true, "mode stays", "ACLs: c1.")
	c.says(server, "acl bootstrap", false)
	allResolve("held")

	c.runAs(oldest, "")
	const secret = "b0000000-0000-4000-8000-000000000001"
	c.eventually(patience(joinLimit), func() error {
		return server.put("/v1/acl/bootstrap", `{"BootstrapSecret":"`+secret+`"}`)
	})
	server.env = []string{"CONSUL_HTTP_TOKEN=" + secret}
	c.says(server, "health", true)
	allResolve("on")

	oldest.Stop() // an old agent that comes too late
	testutil.NoError(t, os.RemoveAll(oldest.dataDir()))
	c.runAs(oldest, first)
	c.says(server, "health", false, "enforce", ": c1; upgrade")
	allResolve("late")
	file := filepath.Join(server.dir, "acl.snap")
	c.says(server, "snapshot save "+file, true)
	c.says(server, "snapshot restore "+file, false, "ACL records", "c1")

	server.set(map[string]any{"acl": map[string]any{"enabled": true, "default_policy": "deny"}})
	server.Restart()
	c.says(server, "health", false, "mode stays dry", ": c1; upgrade")
	c.runAs(oldest, "")
	c.says(oldest, "maint -enable", false, "403")
	c.says(server, "health", true)
}

// A leader of 0.5.0 gives no second opinion, and its clients ask for none. Both releases exchange instances without a leader.
func TestVersions_NamesFollowFailuresBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	for _, oldHosts := range [][]int{{0, 2}, {1, 3}} {
		t.Run(fmt.Sprint(oldHosts), func(t *testing.T) {
			beside(t)
			c := newCluster(t, options{servers: 1, clients: 3, stopped: true, configure: likeInit})
			c.certify()
			for _, i := range oldHosts {
				c.hosts[i].binary = testrelease.Binary(t, testrelease.Sixth)
			}
			for _, h := range c.hosts {
				h.Start()
			}
			server, a, b, primary := c.hosts[0], c.hosts[1], c.hosts[2], c.hosts[3]
			c.deploy(primary, "web", `"Port":80`)
			c.deploy(a, "web", `"Port":80,"Meta":{"dns_backup":"true"}`)
			for _, h := range c.hosts {
				c.answers(h, rackName, primary.addr())
			}
			c.unplug([]*host{primary})
			for _, h := range []*host{server, a, b} {
				c.answers(h, rackName, a.addr())
			}
			server.Kill()
			c.deploy(a, "db", `"Port":80`)
			c.deploy(b, "web", `"Port":80`)
			c.answers(a, rackName, b.addr())
			c.answers(b, "db.service.consul", a.addr())
		})
	}
}
