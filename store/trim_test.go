package store_test

import (
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// trimmed returns servers that keep one full file of their log, which takes four writes of overwrite.
func trimmed(t *testing.T, servers int, raft store.RaftConfig) (c *testcluster.Cluster, leader int) {
	raft.SegmentBytes, raft.TrailingBytes = 64<<10, 64<<10
	c = testcluster.New(t, testcluster.Options{Servers: servers, Disk: true, Configure: func(_ int, c *store.Config) { c.Raft = raft }})
	c.WaitVoters(servers, time.Minute)
	return c, c.WaitLeader(time.Minute)
}

func overwrite(t *testing.T, n *testcluster.Node, key string, times int) {
	for i := range times {
		entry := berth.KVEntry{Key: key, Value: make([]byte, 16<<10), Flags: uint64(i + 1)}
		_, err := n.KVApply(t.Context(), berth.KVOp{Verb: berth.KVSet, Entry: entry})
		testutil.NoError(t, err)
		time.Sleep(20 * time.Millisecond)
	}
}

func requireLogFiles(t *testing.T, c *testcluster.Cluster, i, least, most int) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(c.Config(i).DataDir, "raft/wal/*.wal"))
	testutil.NoError(t, err)
	if len(files) < least || len(files) > most {
		t.Errorf("server %d has %d log files, want %d to %d", i, len(files), least, most)
	}
}

func raftStat(t *testing.T, n *testcluster.Node, name string) int {
	value, err := strconv.Atoi(n.Stats()["raft"][name])
	testutil.NoError(t, err)
	return value
}

func TestTrim_YieldsOnlyToOptionsAndALargeState(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		raft              store.RaftConfig
		keys, least, most int
	}{
		"defaults":                   {least: 2, most: 2},
		"a large state":              {keys: 30, least: 8, most: 10},
		"trailing logs":              {raft: store.RaftConfig{TrailingLogs: 40}, least: 11, most: 12},
		"trailing logs set as given": {raft: store.RaftConfig{HasTrailingLogs: true}, least: 25, most: 26},
		"threshold":                  {raft: store.RaftConfig{SnapshotThreshold: 1000}, least: 25, most: 26},
		"interval":                   {raft: store.RaftConfig{SnapshotInterval: time.Hour}, least: 25, most: 26},
		"short interval":             {raft: store.RaftConfig{SnapshotInterval: time.Second}, least: 2, most: 2},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulate(t, func(t *testing.T) {
				c, _ := trimmed(t, 1, tc.raft)
				for i := range tc.keys {
					overwrite(t, c.Nodes[0], strconv.Itoa(i), 1)
				}
				overwrite(t, c.Nodes[0], "k", 100)
				time.Sleep(2 * time.Second)
				requireLogFiles(t, c, 0, tc.least, tc.most)

				c.Kill(0)
				c.Config(0).Raft = store.RaftConfig{SegmentBytes: 64 << 10, TrailingBytes: 64 << 10}
				c.Start(0)
				time.Sleep(15 * time.Second)
				requireLogFiles(t, c, 0, 2, 2+tc.keys)
				entry, _, err := c.Nodes[0].KVGet(t.Context(), "k", berth.QueryOptions{})
				testutil.NoError(t, err)
				testutil.Equal(t, entry.Flags, uint64(100))
			})
		})
	}
}

func TestTrim_WaitsForASlowFollowerAndNotForADeadOne(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c, lead := trimmed(t, 3, store.RaftConfig{})
		slow := (lead + 1) % 3
		c.Kill(slow)
		for i := range 40 {
			overwrite(t, c.Nodes[lead], strconv.Itoa(i%11), 1)
		}
		requireLogFiles(t, c, lead, 4, 5)

		// Five files are written while one message is on its way.
		c.Impair(c.Nodes[slow], c.Nodes[lead], memnet.Link{Delay: 450 * time.Millisecond})
		c.Start(slow)
		behind := raftStat(t, c.Nodes[lead], "last_log_index")
		overwrite(t, c.Nodes[lead], "0", 400)
		// A follower that gets one snapshot after another learns of no commit.
		if index := raftStat(t, c.Nodes[slow], "commit_index"); index < behind+200 {
			t.Errorf("the follower has committed up to %d of %d", index, behind+400)
		}
		time.Sleep(25 * time.Second)
		for i := range c.Nodes {
			requireLogFiles(t, c, i, 1, 4)
		}
	})
}

func TestTrim_KeepsNoLongLogForAFollowerOfASmallState(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c, lead := trimmed(t, 3, store.RaftConfig{})
		slow := c.Nodes[(lead+1)%3]
		c.Impair(slow, c.Nodes[lead], memnet.Link{Delay: time.Second})
		for range 20 {
			overwrite(t, c.Nodes[lead], "k", 10)
			requireLogFiles(t, c, lead, 2, 4)
		}
		written := raftStat(t, c.Nodes[lead], "last_log_index")
		time.Sleep(15 * time.Second)
		testutil.Equal(t, raftStat(t, slow, "applied_index") >= written, true)
	})
}

func TestTrim_AReloadEndsALongInterval(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c, _ := trimmed(t, 1, store.RaftConfig{SnapshotInterval: time.Hour, SnapshotThreshold: 16384, TrailingLogs: 10240})
		overwrite(t, c.Nodes[0], "k", 20)
		next := c.Config(0).Raft
		next.SnapshotInterval = 30 * time.Second
		apply, err := c.Nodes[0].PrepareReload(store.Limits{}, next)
		testutil.NoError(t, err)
		apply()
		time.Sleep(time.Second)
		requireLogFiles(t, c, 0, 2, 2)
	})
}

func TestTrim_ADeadFollowerGetsItsSnapshotWhenItReturns(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c, lead := trimmed(t, 3, store.RaftConfig{})
		dead := (lead + 1) % 3
		for _, away := range []time.Duration{60, 63, 66} { // raft's own attempts are 10 s apart
			c.Kill(dead)
			overwrite(t, c.Nodes[lead], "k", 40)
			time.Sleep(away * time.Second)
			written := raftStat(t, c.Nodes[lead], "last_log_index")
			c.Start(dead)
			time.Sleep(2 * time.Second)
			testutil.Equal(t, raftStat(t, c.Nodes[dead], "applied_index") >= written, true)
		}
	})
}
