//go:build fault

package fault

import (
	"fmt"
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

func TestGrow_UpgradedLoneServersBecomeOneCluster(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		keysAt  int
		stopAll bool
	}{
		"keys on the first":  {},
		"keys on the last":   {keysAt: 2},
		"all stopped before": {keysAt: 1, stopAll: true},
	} {
		t.Run(name, func(t *testing.T) {
			beside(t)
			c := loneServers(t, 3, testrelease.Binary(t, testrelease.Second))
			c.writeKeys(c.servers[tc.keysAt], "app", 20)
			for _, h := range c.servers {
				if tc.stopAll {
					h.Stop()
				}
			}
			for i, h := range c.servers {
				c.restartJoined(h, "")
				if i == 0 && !tc.stopAll {
					c.says(h, "health", false, "s2 (runs 0.1.0)", "s3 (runs 0.1.0)", "Upgrade")
				}
			}
			c.isOne(20)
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
