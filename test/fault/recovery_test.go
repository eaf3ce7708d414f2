//go:build fault

package fault

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// grownToThree makes a cluster as `berth init` does. The first server takes keys below alone/ before
// the others join.
func grownToThree(t *testing.T, keys int) *Cluster {
	t.Helper()
	c := newCluster(t, options{servers: 3, stopped: true, configure: func(h *host) {
		likeInit(h)
		h.set(map[string]any{"raft_logstore": map[string]any{"wal": map[string]any{"segment_size_mb": 1}}})
	}})
	c.initFirst(c.servers[0])
	c.writeMany(c.servers[0], "alone", keys)
	for _, h := range c.servers[1:] {
		initJoin(h, c.servers)
		h.Start()
	}
	c.waitVoters(3, patience(30*time.Second))
	return c
}

// leaderFirst returns the leader, and then its two followers.
func (c *Cluster) leaderFirst() (lead, a, b *host) {
	c.t.Helper()
	lead = c.waitLeader("dc1", patience(10*time.Second))
	i := slices.Index(c.servers, lead)
	return lead, c.servers[(i+1)%3], c.servers[(i+2)%3]
}

// takesNoWrite fails the test if a server without a quorum acknowledges a write. It tries for several
// election timeouts.
func (c *Cluster) takesNoWrite(h *host) {
	c.t.Helper()
	c.eventually(patience(20*time.Second), func() error { _, err := h.get("/v1/agent/self"); return err })
	for end := time.Now().Add(4 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if h.putWithin(time.Second, "/v1/kv/minority", "x") == nil {
			c.t.Errorf("%s has acknowledged a write without any other server", h.name)
			return
		}
	}
}

// allHold waits until the servers are one cluster, in which each has n keys with a prefix.
func (c *Cluster) allHold(prefix string, n int) {
	c.t.Helper()
	c.waitLeader("dc1", patience(30*time.Second))
	for _, h := range c.servers {
		c.holdsKeys(h, prefix, n)
	}
	c.waitVoters(len(c.servers), patience(30*time.Second))
	c.write(c.servers[0], "afterwards")
	c.agree(patience(10 * time.Second))
	c.holdsKeys(c.servers[0], prefix, n)
}

// The refill of the first server passes through the configuration in which it was the only voter.
func TestRecovery_FirstServerIsCutOffDuringItsRefill(t *testing.T) {
	beside(t)
	const keys = 1500
	c := grownToThree(t, keys)
	first := c.servers[0]
	c.writeKeys(first, "grown", 20)
	first.Kill()
	first.flipText("raft/wal/0*.wal", "alone/700")
	c.write(c.waitLeader("dc1", patience(10*time.Second)), "meanwhile")

	fast := c.slowRefill(first, 0)
	first.Start()
	c.eventually(patience(30*time.Second), func() error { return first.refilledTo(200) })
	c.Isolate(first)
	stats, err := first.raftStats()
	t.Logf("cut off with %+v, %v", stats, err)
	c.takesNoWrite(first)
	fast()
	c.Heal()

	c.allHold("alone", keys)
	c.allHold("grown", 20)
	if len(first.setAside()) == 0 {
		t.Error("the corrupt files were not set aside")
	}
}

// The two older copies form a quorum, and write other entries at indexes that the newest has applied.
func TestRecovery_DiskCopiesOfDifferentAges(t *testing.T) {
	beside(t)
	c := grownToThree(t, 0)
	newest, oldest, middle := c.leaderFirst()
	oldest.Kill()
	c.writeKeys(newest, "early", 5)
	image := filepath.Join(middle.dir, "image")
	middle.signal(syscall.SIGSTOP)
	command(t, "cp", "-a", middle.dataDir(), image)
	middle.signal(syscall.SIGCONT)
	c.writeKeys(newest, "late", 20)
	c.holdsKeys(newest, "late", 20)
	middle.Kill()
	newest.Stop()
	testutil.NoError(t, middle.WipeData())
	testutil.NoError(t, os.Rename(image, middle.dataDir()))

	oldest.Start()
	middle.Start()
	c.writeKeys(c.waitLeader("dc1", patience(20*time.Second)), "app", 30)
	newest.Start()
	c.allHold("app", 30)
	c.holdsKeys(newest, "late", 0)

	// The keys below late/ were acknowledged, and are now only in the files that were set aside.
	aside, _ := filepath.Glob(filepath.Join(newest.dataDir(), "raft", "diverged-*"))
	if len(aside) != 1 {
		t.Fatalf("%s has set aside %q, want one directory", newest.name, aside)
	}
	c.awaitProblems(newest, "history-set-aside "+newest.name)
	if out, _ := newest.berth("health"); !strings.Contains(out, filepath.Base(aside[0])) {
		t.Errorf("berth health does not name %s: %s", aside[0], out)
	}
	testutil.NoError(t, os.RemoveAll(aside[0]))
	c.awaitProblems(newest)
	c.awaitHealth(newest, "healthy")
}

// Responses that waited in the sockets of a paused leader must not confirm reads that arrived later.
func TestRecovery_ConsistentReadsAtADeposedLeader(t *testing.T) {
	beside(t)
	c := grownToThree(t, 0)
	rec := newRecorder(c)
	for round := range 12 {
		c.readAtDeposedLeader(rec, fmt.Sprint("round/", round))
	}
	checkHistory(t, rec, patience(20*time.Second))
}
