//go:build fault

package fault

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestStuck_OneOfTwoServersWiped_HealthNamesTheCommand(t *testing.T) {
	t.Parallel()
	for _, keepID := range []bool{false, true} {
		t.Run(fmt.Sprint("keeps its ID: ", keepID), func(t *testing.T) {
			beside(t)
			c := newCluster(t, options{servers: 2, configure: quickPromotion})
			wiped, survivor := c.servers[0], c.servers[1]
			c.writeKeys(survivor, "app", 5)
			id, err := os.ReadFile(filepath.Join(wiped.dataDir(), "node-id"))
			testutil.NoError(t, err)
			if keepID {
				wiped.set(map[string]any{"node_id": strings.TrimSpace(string(id))})
			}
			wiped.Kill()
			testutil.NoError(t, wiped.WipeData())
			c.says(survivor, "health", false, "No cluster leader")
			wiped.Start()
			c.says(wiped, "health", false, "run `berth recover` on s2")
			c.says(survivor, "health", false, "run `berth recover` here")

			out, err := survivor.berth("recover", "-yes", "-data-dir", survivor.dataDir())
			if err != nil || !strings.Contains(out, "have lost their data: s1") {
				t.Fatalf("%v: %s", err, out)
			}
			c.isOne(5)
		})
	}
}

func TestStuck_ServerOnAReadOnlyDisk_AnswersFromItsFiles(t *testing.T) {
	t.Parallel()
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			beside(t)
			c := newCluster(t, options{servers: servers, stopped: true, configure: func(h *host) {
				h.set(map[string]any{
					"acl": map[string]any{"root_cli": true}, "raft_snapshot_threshold": 20, "raft_snapshot_interval": "200ms",
					"raft_logstore": map[string]any{"wal": map[string]any{"segment_size_mb": 1}},
				})
			}})
			h := c.servers[0]
			c.SmallDisk(h, 16)
			for _, s := range c.servers {
				s.Start()
			}
			c.waitVoters(servers, patience(30*time.Second))
			c.writeKeys(h, "app", 30)
			c.eventually(patience(10*time.Second), func() error {
				if all, _ := filepath.Glob(filepath.Join(h.dataDir(), "raft", "snapshots", "*[0-9]")); len(all) == 0 {
					return fmt.Errorf("%s has no snapshot", h.name)
				}
				return nil
			})
			name := c.publish(h, "steady")
			c.eventually(patience(10*time.Second), func() error { return h.resolves(name, 1) })
			h.Kill()

			// Agents that were started since have copies of the mount, but none has a file open there.
			testutil.NoError(t, syscall.Mount("", h.dataDir(), "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
			c.Isolate(h)
			h.Start()
			c.eventually(patience(5*time.Second), func() error { return h.resolves(name, 1) })
			c.holdsKeys(h, "app", 30)
			c.says(h, "health", false, "read-only file system")
			if said := h.linesWith("damaged"); len(said) > 0 {
				t.Errorf("it calls its files corrupt: %s", said[0])
			}

			c.Heal()
			if servers > 1 {
				c.eventually(patience(30*time.Second), func() error { return c.servers[1].memberIs(h.name, memberAlive) })
				c.says(c.servers[1], "operator autopilot state", true, "Failure Tolerance: 0")
			}
			for _, pid := range []int{os.Getpid(), h.pid()} {
				command(t, "nsenter", "-m", "-t", fmt.Sprint(pid), "mount", "-o", "remount,rw", h.dataDir())
			}
			c.eventually(patience(20*time.Second), func() error { return h.put("/v1/kv/app/30", "x") })
			c.eventually(patience(30*time.Second), func() error { _, err := h.get("/v1/kv/app/30?stale"); return err })
			c.isOne(31)
			c.says(h, "members -http-addr unix://"+filepath.Join(h.dataDir(), "cli.sock"), true, h.name)
		})
	}
}

func TestStuck_OneFailedFsync_WritesAgain(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1})
	h := c.servers[0]
	acks := startWriters(t, "acked", h)
	h.breakSync("ENOSPC", true)()
	c.eventually(patience(20*time.Second), func() error { return h.put("/v1/kv/after", "x") })
	acks.stop()
	h.Kill()
	h.Start()
	c.has(h, "after")
	acks.present(t, h, "acked")
}

func TestStuck_FormerLeaderReturnsAfterARestore_GetsOneSnapshot(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3, configure: func(h *host) { h.set(map[string]any{"log_level": "debug"}) }})
	former, a, b := c.leaderFirst()
	c.writeKeys(former, "app", 5)
	backup := filepath.Join(a.dir, "backup")
	c.says(a, "snapshot save "+backup, true)
	a.signal(syscall.SIGSTOP)
	b.signal(syscall.SIGSTOP)
	c.Isolate(former)
	c.proposeUncommitted(former, 60)
	former.Kill()
	a.signal(syscall.SIGCONT)
	b.signal(syscall.SIGCONT)
	c.says(c.waitLeader("dc1", patience(20*time.Second)), "snapshot restore "+backup, true)
	c.Heal()
	former.Start()
	c.write(a, "app/5")
	c.eventually(patience(30*time.Second), func() error { _, err := former.get("/v1/kv/app/5?stale"); return err })
	c.isOne(6)
	testutil.Equal(t, len(former.linesWith("Installed remote snapshot")), 1)
}

// proposeUncommitted sends writes to a leader that has just lost its followers.
func (c *Cluster) proposeUncommitted(lead *host, n int) {
	done := make(chan error, n)
	for i := range n {
		go func() { done <- lead.putWithin(time.Second, fmt.Sprint("/v1/kv/uncommitted/", i), "x") }()
	}
	for range n {
		if <-done == nil {
			c.t.Errorf("%s has acknowledged a write without a follower", lead.name)
		}
	}
}
