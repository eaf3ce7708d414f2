package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

const (
	consulBackup = "../test/e2e/testdata/consul-1.21/backup.snap"
	consulHeader = "\x81\xa9LastIndex\x09"
	consulKey    = "\x02\x83\xa3Key\xa1k\xabCreateIndex\x01\xabModifyIndex" // and its value
)

func restoreFile(t *testing.T, s *store.Store, name string) {
	t.Helper()
	b, err := os.ReadFile(name)
	testutil.NoError(t, err)
	// A leader that was just elected is not ready. The API waits for it, too.
	testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
		if err = s.SnapshotRestore(t.Context(), bytes.NewReader(b)); errors.Is(err, berth.ErrNotLeader) {
			return err
		}
		return nil
	})
	testutil.NoError(t, err)
}

func TestConsulSnapshot_Cluster(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{
			Servers: 3, Clients: 1, Disk: true, Datacenter: "new", Configure: denying,
		})
		c.WaitVoters(3, 20*time.Second)
		lead := c.Nodes[c.WaitLeader(10*time.Second)]
		hasMode(t, berth.ACLDeny, c.Nodes...)
		// The snapshot has a node n1 too, with another ID and a session.
		testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error {
			if _, ok := lead.View().Node("n1"); !ok {
				return errors.New("the leader has not registered n1")
			}
			return nil
		})
		testutil.NoError(t, lead.Register(t.Context(), &berth.Registration{
			Node: "n1", SkipNodeUpdate: true, Service: &berth.ServiceInstance{Name: "live"},
		}))
		restoreFile(t, lead.Store, consulBackup)

		verify := func() {
			t.Helper()
			knows(t, "22222222-2222-3333-4444-555555555555", true, c.Nodes...)
			hasMode(t, berth.ACLDeny, c.Nodes...)
			for _, n := range c.Nodes {
				testutil.Equal(t, len(n.View().Service("live")), 1)
				testutil.Equal(t, n.View().Service("db")[0].Node.Datacenter, "new")
			}
			lead := c.Nodes[c.WaitLeader(20*time.Second)]
			wantKey(t, lead.Store, "shop/lock")
			lock, _, err := lead.KVGet(t.Context(), "shop/lock", berth.QueryOptions{})
			testutil.NoError(t, err)
			testutil.Equal(t, lock.Session, "b48406f5-74e3-f38e-e7b8-76b7276b6632")
			status, err := lead.ACLStatus(t.Context())
			testutil.NoError(t, err)
			testutil.Equal(t, status.Bootstrapped, uint64(6))
		}
		verify()
		for i := range c.Nodes {
			c.Config(i).Raft.Multiplier = 1 // for a quick election
			c.Restart(i)
		}
		verify()
	})
}

func TestConsulSnapshot_AgentJoinsLater(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		for id, keepsLock := range map[string]bool{
			"15880524-5126-14b6-2a55-366212e76532": true, "aaaaaaaa-5126-14b6-2a55-366212e76532": false,
		} {
			c := testcluster.New(t, testcluster.Options{
				Servers: 1, Clients: 1,
				Configure: func(i int, c *store.Config) { c.NodeName = fmt.Sprint("other", i) },
			})
			lead := c.Nodes[c.WaitLeader(10*time.Second)]
			c.Stop(1)
			restoreFile(t, lead.Store, consulBackup)
			c.Config(1).NodeName, c.Config(1).NodeID = "n1", id
			c.Start(1)
			testutil.Eventually(t, 15*time.Second, 10*time.Millisecond, func() error {
				if n, ok := lead.View().Node("n1"); !ok || n.ID != id || n.Address != c.Nodes[1].IP {
					return fmt.Errorf("n1 is %+v", n)
				}
				return nil
			})
			lock, _, err := lead.KVGet(t.Context(), "shop/lock", berth.QueryOptions{})
			testutil.NoError(t, err)
			testutil.Equal(t, lock.Session != "", keepsLock)
		}
	})
}

func TestConsulSnapshot_IndexesNeverGoBack(t *testing.T) {
	s, _ := run(t, serverConfig(t, ""))
	waitLeader(t, s)
	testutil.NoError(t, put(s, "first")) // waits until the leader is ready, as the API does for a restore
	restoreFile(t, s, "../internal/dropin/consulsnap/testdata/mesh.snap")
	testutil.NoError(t, put(s, "shop/colour"))
	before := wantKey(t, s, "shop/colour").Index
	restoreFile(t, s, consulBackup)
	_, list, err := s.KVList(t.Context(), "shop/", berth.QueryOptions{})
	testutil.NoError(t, err)
	_, usage, err := s.Usage(t.Context(), berth.QueryOptions{})
	testutil.NoError(t, err)
	key := wantKey(t, s, "shop/colour")
	if min(key.Index, list.Index, usage.Index) <= before {
		t.Errorf("indexes %d, %d and %d after %d", key.Index, list.Index, usage.Index, before)
	}
	testutil.Equal(t, wantKey(t, s, "shop/bytes").Index, uint64(17))
	testutil.NoError(t, put(s, "next"))
	testutil.Equal(t, wantKey(t, s, "next").Index > list.Index, true)
}

func TestConsulSnapshot_Refusals(t *testing.T) {
	s, _ := run(t, serverConfig(t, ""))
	waitLeader(t, s)
	testutil.NoError(t, put(s, "mine"))
	for _, c := range []struct {
		index         uint64
		records, want string
	}{
		{8, "", "meta.json has the index"},
		{math.MaxUint64, "", "no cluster gets that far"},
		{9, consulKey, "ends too early"},
		{9, consulKey + "\x7f", "its index is 127"},
		{9, consulKey + "\x01" + consulKey + "\x01", "twice"},
	} {
		refuse(t, s, c.want, archiveOf(t, c.index, []byte(consulHeader+c.records)), c.want)
	}
}

func TestConsulSnapshot_WithoutACLsKeepsTokens(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Configure: denying})
		lead := c.Nodes[c.WaitLeader(10*time.Second)]
		_, err := lead.ACLBootstrap(t.Context(), secretA)
		testutil.NoError(t, err)
		snapshot := archiveOf(t, 9, []byte(consulHeader+consulKey+"\x01"))
		testutil.NoError(t, lead.SnapshotRestore(t.Context(), bytes.NewReader(snapshot)))
		wantKey(t, lead.Store, "k")
		knows(t, secretA, true, lead)
	})
}
