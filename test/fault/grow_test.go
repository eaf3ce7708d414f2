//go:build fault

package fault

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

const joinLimit = 15 * time.Second

func quickPromotion(h *host) {
	h.set(map[string]any{"autopilot": map[string]any{"server_stabilization_time": "1s"}})
}

// startAlone starts a server as the package does, with a service named after the host.
func (c *Cluster) startAlone(h *host) {
	c.t.Helper()
	h.set(map[string]any{"bootstrap_expect": 1, "retry_join": []string{}})
	h.Start()
	c.eventually(patience(20*time.Second), func() error { return h.register(h.name, "on-"+h.name, 80) })
	c.eventually(patience(20*time.Second), func() error { return h.resolves("on-"+h.name+".service.consul", 1) })
}

// loneServers starts n servers of a binary, each alone; "" is this version.
func loneServers(t *testing.T, n int, binary string) *Cluster {
	c := newCluster(t, options{servers: n, stopped: true, configure: quickPromotion})
	for _, h := range c.servers {
		h.binary = binary
		c.startAlone(h)
	}
	return c
}

// restartJoined changes the configuration as the shipped berth.yaml says, and restarts.
func (c *Cluster) restartJoined(h *host, binary string) {
	c.t.Helper()
	var join []string
	for _, s := range c.servers {
		join = append(join, s.fqdn())
	}
	h.Stop()
	h.binary = binary
	h.set(map[string]any{"bootstrap_expect": len(join), "retry_join": join})
	h.Start()
	c.eventually(patience(20*time.Second), func() error { _, err := h.get("/v1/agent/members"); return err })
}

func (c *Cluster) writeKeys(h *host, prefix string, n int) {
	c.t.Helper()
	for i := range n {
		c.write(h, fmt.Sprint(prefix, "/", i))
	}
}

// holdsKeys waits until a server's own state has n keys with a prefix.
func (c *Cluster) holdsKeys(h *host, prefix string, n int) {
	c.t.Helper()
	c.eventually(patience(joinLimit), func() error {
		state, err := h.state()
		if got := strings.Count(state["/v1/kv/?recurse&stale"], `"`+prefix+"/"); err == nil && got != n {
			err = fmt.Errorf("%s has %d keys below %s, want %d", h.name, got, prefix, n)
		}
		return err
	})
}

// says waits until a command succeeds, or fails, with all of the words.
func (c *Cluster) says(h *host, command string, succeeds bool, words ...string) {
	c.t.Helper()
	testutil.Eventually(c.t, patience(joinLimit), 300*time.Millisecond, func() error {
		out, err := h.berth(strings.Fields(command)...)
		if (err == nil) != succeeds || !containsAll(out, words...) {
			return fmt.Errorf("berth %s on %s: %v, want %q in:\n%s", command, h.name, err, words, out)
		}
		return nil
	})
}

// isOne waits until the servers are one healthy cluster with n keys below app/.
func (c *Cluster) isOne(n int) {
	c.t.Helper()
	c.waitVoters(len(c.servers), patience(joinLimit))
	for _, h := range c.servers {
		c.holdsKeys(h, "app", n)
		c.says(h, "health", true)
	}
	c.says(c.servers[0], "operator raft verify", true, "same state")
}

func (c *Cluster) resolveEachOther() {
	c.t.Helper()
	for _, h := range c.servers {
		for _, of := range c.servers {
			c.eventually(patience(joinLimit), func() error { return h.resolves("on-"+of.name+".service.consul", 1) })
		}
	}
}

func TestGrow_LoneServersBecomeOneCluster(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		keysAt, keys int
		old, stopAll bool
	}{
		"keys on the first":            {keys: 20},
		"keys on the last to start":    {keys: 20, keysAt: 2, stopAll: true},
		"no keys":                      {},
		"upgraded, keys on the first":  {keys: 20, old: true},
		"upgraded, keys on the last":   {keys: 20, old: true, keysAt: 2},
		"upgraded, all stopped before": {keys: 20, old: true, keysAt: 1, stopAll: true},
	} {
		t.Run(name, func(t *testing.T) {
			beside(t)
			binary := ""
			if tc.old {
				binary = testrelease.Binary(t, testrelease.Second)
			}
			c := loneServers(t, 3, binary)
			c.writeKeys(c.servers[tc.keysAt], "app", tc.keys)
			for _, h := range c.servers {
				if tc.stopAll {
					h.Stop()
				}
			}
			for i, h := range c.servers {
				c.restartJoined(h, "")
				switch {
				case i == 1 && tc.stopAll && tc.keysAt == 2:
					c.says(h, "health", false, "2 of 3")
				case i == 0 && tc.old && !tc.stopAll:
					c.says(h, "health", false, "s2 (runs 0.1.0)", "s3 (runs 0.1.0)", "Upgrade")
				}
			}
			c.isOne(tc.keys)
			c.resolveEachOther()
			aside := 0
			for _, h := range c.servers {
				files, _ := filepath.Glob(filepath.Join(h.dataDir(), "raft.before-join-*", "record"))
				aside += len(files)
			}
			testutil.Equal(t, aside, 2)
		})
	}
}

func TestGrow_OneHostWithAContainerGrowsToThree(t *testing.T) {
	beside(t)
	engine := dockertest.Start(t)
	c := newCluster(t, options{servers: 3, stopped: true, configure: quickPromotion})
	first := c.servers[0]
	first.env = []string{"DOCKER_HOST=" + engine.Host()}
	c.startAlone(first)
	c.startAlone(c.servers[1]) // the third gets its configuration before its first start
	engine.Docker("run", "-d", "-l", "SERVICE_8080_NAME=web", "-p", "8080", dockertest.Image)
	c.writeKeys(first, "app", 20)
	for _, h := range c.servers {
		c.restartJoined(h, "")
	}
	c.isOne(20)
	for _, h := range c.servers {
		c.eventually(patience(joinLimit), func() error { return h.resolves("web.service.consul", 1) })
	}
}

// A leader of 0.1.0 adds every server that it sees. If it promoted one that refuses its log, it
// would lose its quorum.
func TestGrow_AnOldLeaderGetsNothing(t *testing.T) {
	beside(t)
	c := loneServers(t, 2, testrelease.Binary(t, testrelease.Second))
	upgraded, old := c.servers[0], c.servers[1]
	c.writeKeys(upgraded, "app", 3)
	c.writeKeys(old, "other", 30)
	old.Restart() // the same term as the other one will have
	c.restartJoined(upgraded, "")
	c.eventually(patience(joinLimit), func() error { return old.logged("belongs to another cluster") })
	for end := time.Now().Add(4 * time.Second); time.Now().Before(end); { // 4 stabilization times
		c.says(old, "kv put other/0 y", true)
		c.says(old, "operator raft list-peers", true, "false")
	}
	c.holdsKeys(upgraded, "app", 3)
	c.holdsKeys(upgraded, "other", 0)
}

func TestGrow_TwoWithDataKeepIt(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3, clients: 1, stopped: true, configure: quickPromotion})
	a, b, client := c.servers[0], c.servers[1], c.clients[0]
	for _, h := range c.servers {
		c.startAlone(h)
	}
	client.set(map[string]any{"retry_join": []string{a.fqdn()}})
	client.Start()
	c.says(client, "health", true)
	c.writeKeys(client, "app", 20)
	c.writeKeys(b, "other", 5)
	for _, h := range c.servers {
		c.restartJoined(h, "")
	}
	for _, h := range []*host{a, b} {
		c.says(h, "health", false, "cluster conflict", "s1 (cluster", "s2 (cluster", "keys", "berth kv export")
		testutil.NoError(t, h.logged("cluster conflict", "berth kv export"))
	}
	client.Restart()
	c.says(client, "health", false, "cluster conflict")
	c.writeKeys(client, "app", 30)
	c.writeKeys(b, "other", 6)
	c.holdsKeys(a, "app", 30)
	c.holdsKeys(a, "other", 0)
	c.holdsKeys(b, "other", 6)
	c.holdsKeys(b, "app", 0)

	b.Stop() // the remedy
	testutil.NoError(t, os.Rename(filepath.Join(b.dataDir(), "raft"), filepath.Join(b.dir, "raft")))
	b.Start()
	c.isOne(30)
	c.resolveEachOther()
}

func TestGrow_ReplacementFromThePackage(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"new node ID", "same node ID", "berth join"} {
		t.Run(how, func(t *testing.T) {
			beside(t)
			c := newCluster(t, options{servers: 3, configure: quickPromotion})
			c.writeKeys(c.servers[0], "app", 20)
			h := c.servers[2]
			h.Kill()
			id, err := os.ReadFile(filepath.Join(h.dataDir(), "node-id"))
			testutil.NoError(t, err)
			if how == "same node ID" {
				h.set(map[string]any{"node_id": strings.TrimSpace(string(id))})
			}
			testutil.NoError(t, h.WipeData())
			c.Isolate(h)
			c.startAlone(h)
			c.Heal()
			if how == "berth join" {
				c.says(h, "join "+c.servers[0].addr(), true)
			} else {
				c.restartJoined(h, "")
			}
			c.isOne(20)
			c.eventually(patience(joinLimit), func() error { return c.servers[0].resolves("on-s3.service.consul", 1) })
		})
	}
}

// The old cluster still knows a client that was killed, and the client knows it. That must not
// connect the two clusters.
func TestGrow_ClientMovesToAnotherCluster(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 2, clients: 1, stopped: true})
	from, to, client := c.servers[0], c.servers[1], c.clients[0]
	c.startAlone(from)
	c.startAlone(to)
	c.writeKeys(from, "app", 50) // a higher index than the other cluster has
	client.set(map[string]any{"retry_join": []string{from.fqdn()}})
	client.Start()
	c.eventually(patience(joinLimit), func() error { return client.register("web", "web", 80) })
	c.eventually(patience(joinLimit), func() error { return from.resolves("web.service.consul", 1) })
	client.set(map[string]any{"retry_join": []string{to.fqdn()}, "leave_on_terminate": false})
	c.eventually(patience(joinLimit), func() error { // serf writes its file with a delay
		_, _ = client.berth("event", "-name", "flush")
		if b, _ := os.ReadFile(filepath.Join(client.dataDir(), "serf", "local.snapshot")); !strings.Contains(string(b), "s1") {
			return fmt.Errorf("the client has not stored its server: %q", b)
		}
		return nil
	})
	for range 2 {
		client.Kill()
		client.Start()
		c.eventually(patience(joinLimit), func() error { return client.resolves("on-s2.service.consul", 1) })
		c.eventually(patience(joinLimit), func() error { return to.resolves("web.service.consul", 1) })
		testutil.NoError(t, client.resolves("on-s1.service.consul", 0))
		c.says(from, "members", true, "failed")
		c.says(from, "join "+client.addr(), false) // as serf does with failed members
	}
	for h, stranger := range map[*host]string{from: "s2", to: "s1", client: "s1"} {
		c.says(h, "health", true)
		if out, _ := h.berth("members"); strings.Contains(out, stranger) {
			t.Errorf("%s knows %s:\n%s", h.name, stranger, out)
		}
	}
}
