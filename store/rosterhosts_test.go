package store_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// located is certified, once the roster has every host's address.
func located(t *testing.T, datacenters ...testcluster.Options) []*testcluster.Cluster {
	t.Helper()
	all := certified(t, datacenters...)
	time.Sleep(15 * time.Second)
	return all
}

// shutDown stops a client as SIGTERM does.
func shutDown(t *testing.T, c *testcluster.Cluster, i int) {
	t.Helper()
	testutil.NoError(t, c.Nodes[i].Leave(t.Context()))
	c.Stop(i)
}

// leaveForGood is `berth leave`.
func leaveForGood(t *testing.T, c *testcluster.Cluster, i int) {
	t.Helper()
	testutil.NoError(t, store.MarkLeft(c.Nodes[i].Store))
	shutDown(t, c, i)
}

// forgetGossip leaves a stopped node as a backup would: without the members of its last run.
func forgetGossip(t *testing.T, c *testcluster.Cluster, i int) {
	t.Helper()
	for _, file := range []*datadir.Spec{datadir.LANMembers, datadir.WANMembers} {
		testutil.NoError(t, os.Remove(file.In(c.Config(i).DataDir).Path))
	}
}

func isAliveAt(n *testcluster.Node, wan bool, name string) bool {
	return slices.ContainsFunc(n.Members(wan), func(m berth.Member) bool { return m.Name == name && m.Status == berth.MemberAlive })
}

func TestRoster_AServerAtANewAddressFindsItsClients(t *testing.T) {
	for name, later := range map[string]time.Duration{"they boot first": 0, "they boot later": time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testcluster.Simulate(t, func(t *testing.T) {
				c := located(t, testcluster.Options{Servers: 1, Clients: 3})[0]
				for i := 1; i <= 3; i++ {
					shutDown(t, c, i)
				}
				c.Stop(0)
				c.Readdress(0)
				c.PowerOff(1) // its address stays silent
				limit := 3 * time.Second
				if later > 0 {
					c.Start(0)
					time.Sleep(later)
					limit = 20 * time.Second
				}
				c.Start(2)
				c.Start(3)
				if later == 0 {
					time.Sleep(time.Minute)
					c.Start(0)
				}
				testutil.Eventually(t, limit, 100*time.Millisecond, func() error {
					return holds(isAliveAt(c.Nodes[2], false, "n0") && isAliveAt(c.Nodes[3], false, "n0"), "the server")
				})
				writesTo(t, c.Nodes[3], c.Nodes[0])
			})
		})
	}
}

func TestRoster_AServerThatMovesAtOnceKeepsItsClient(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 1, Clients: 1})[0]
		c.Readdress(0)
		c.Start(0)
		began := time.Now()
		writesTo(t, c.Nodes[1], c.Nodes[0])
		if took := time.Since(began); took > 20*time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

func TestRoster_AServerFindsOtherDatacentersAtItsStart(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		all := located(t, testcluster.Options{Servers: 1}, testcluster.Options{Servers: 1})
		all[0].Readdress(0)
		all[1].Stop(0)
		all[1].Start(0)
		time.Sleep(2 * time.Minute)
		forgetGossip(t, all[0], 0)
		all[0].Start(0)
		testutil.Eventually(t, 3*time.Second, 100*time.Millisecond, func() error {
			return holds(isAliveAt(all[0].Nodes[0], true, "n0.dc2"), "dc2")
		})
	})
}

func TestRoster_AClientsAddressWakesNoClient(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		all := located(t, testcluster.Options{Servers: 1}, testcluster.Options{Servers: 1, Clients: 2})
		c := all[1]
		before := c.Nodes[2].HostTrust().Roster
		all[0].Stop(0)
		shutDown(t, c, 1)
		c.Readdress(1)
		c.Start(1)
		writesTo(t, c.Nodes[1], c.Nodes[0])
		all[0].Start(0)
		time.Sleep(2 * time.Minute)
		settled := c.Nodes[0].HostTrust().Roster
		h, _ := settled.Named("dc2", "n1")
		testutil.Equal(t, h.Gossip, c.Nodes[1].IP+":18301")
		testutil.Equal(t, c.Nodes[2].HostTrust().Roster, before)
		time.Sleep(10 * time.Minute)
		testutil.Equal(t, c.Nodes[0].HostTrust().Roster.Serial, settled.Serial)
	})
}

func TestRoster_AHostThatHasLeftGetsNoCalls(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 2, Clients: 1})[0]
		leaveForGood(t, c, 2)
		leaveForGood(t, c, 1)
		time.Sleep(5 * time.Second)
		for _, name := range []string{"n1", "n2"} {
			h, listed := c.Nodes[0].HostTrust().Roster.Named("dc1", name)
			testutil.Equal(t, listed, true)
			testutil.Equal(t, h.Gossip+h.WANGossip+h.Addr+h.WANAddr, "")
		}
	})
}
