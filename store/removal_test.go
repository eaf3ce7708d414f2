package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/join/removal"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// These stores have no daemon, so none of them leaves when it is asked to.
func TestRemover_LeaderThatDoesNotLeave(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := certified(t, testcluster.Options{Servers: 3})[0]
		i := c.WaitLeader(30 * time.Second)
		removed, stays := c.Nodes[i], c.Nodes[(i+1)%3]
		defer c.Stop(i) // at the end, all running servers must have the same state
		testutil.NoError(t, removed.RegisterOwn("web"))
		oldKey := gossipKeyOf(removed)

		testutil.NoError(t, stays.RemoveUntil(t.Context(), removed.Name, "rotate the gossip key"))
		unfinished := func(n *testcluster.Node) bool {
			return strings.Contains(fmt.Sprint(n.LeaderFindings()), "`berth remove -datacenter dc1 "+removed.Name+"`")
		}
		testutil.Equal(t, unfinished(stays), true)
		settles(t, func() error { return holds(unfinished(c.Nodes[(i+2)%3]), "the other server to know") })

		_, err := store.NewRemover(stays.Store).Remove(t.Context(), "dc1", removed.Name)
		testutil.NoError(t, err)
		testutil.Equal(t, unfinished(stays), false)
		testutil.Equal(t, gossipKeyOf(removed), oldKey)
		testutil.Equal(t, gossipKeyOf(stays) != oldKey, true)
		isRemoved := func(m berth.Member) bool { return m.Addr == removed.IP }
		for _, n := range []*testcluster.Node{stays, c.Nodes[(i+2)%3]} {
			settles(t, func() error {
				listed := slices.ContainsFunc(slices.Concat(n.Members(false), n.Members(true)), isRemoved)
				return holds(!listed && len(n.Peers()) == 2 && len(n.View().Service("web")) == 0, "the removal on "+n.Name)
			})
		}
	})
}

// silentFor returns the hosts that a server would remove without being asked.
func silentFor(t *testing.T, server *testcluster.Node, d time.Duration) string {
	t.Helper()
	plan, err := store.NewRemover(server.Store).PlanClients(t.Context(), "", removal.Clients{SilentFor: &d})
	testutil.NoError(t, err)
	return strings.Join(plan.Hosts, " ")
}

func TestRemover_SilentClients(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 3, Clients: 5})[0]
		server := c.Nodes[0]
		leaveForGood(t, c, 3)
		shutDown(t, c, 4)
		for _, i := range []int{2, 5, 6} {
			c.PowerOff(i)
		}
		time.Sleep(3 * time.Minute)
		testutil.Equal(t, silentFor(t, server, 4*time.Minute), "")
		testutil.Equal(t, silentFor(t, server, 2*time.Minute), "n3 n4 n5 n6")

		c.Restart(0)
		c.WaitLeader(time.Minute)
		time.Sleep(10 * time.Second)
		testutil.Equal(t, silentFor(t, server, time.Minute), "")
		time.Sleep(time.Minute)
		c.Start(6) // between the plan and the removal
		time.Sleep(time.Second)
		oldKey := gossipKeyOf(server)
		done, err := store.NewRemover(server.Store).RemoveClients(t.Context(), "",
			removal.Clients{Nodes: []string{"n3", "n5", "n6"}, SilentFor: new(time.Minute)})
		testutil.NoError(t, err)
		testutil.Equal(t, done.Hosts, []string{"n3", "n5"})
		testutil.Equal(t, gossipKeyOf(server) != oldKey, true)
		time.Sleep(5 * time.Second)
		testutil.Equal(t, silentFor(t, server, 0), "n4")
	})
}

func TestRemover_ACutOffServerFindsNoSilentClient(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 1, Clients: 3})[0]
		server := c.Nodes[0]
		c.PowerOff(3)
		c.Isolate(0)
		for range 40 {
			time.Sleep(10 * time.Second)
			testutil.Equal(t, silentFor(t, server, 0), "")
		}
		plan, err := store.NewRemover(server.Store).PlanClients(t.Context(), "", removal.Clients{SilentFor: new(time.Duration), Attended: true})
		testutil.NoError(t, err)
		testutil.Equal(t, len(plan.Hosts) == 3 && strings.Contains(plan.Notes[0], "cut off"), true)

		c.Heal()
		plan, err = store.NewRemover(server.Store).PlanClients(t.Context(), "", removal.Clients{SilentFor: new(time.Duration), Attended: true})
		testutil.NoError(t, err)
		testutil.Equal(t, plan.Hosts, []string{"n3"}) // the others respond before gossip has them back
		time.Sleep(2 * time.Minute)
		testutil.Equal(t, silentFor(t, server, 5*time.Minute), "")
		testutil.Equal(t, silentFor(t, server, 0), "n3")
	})
}

func TestRemover_FinishesAnInterruptedRemovalOfClients(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 1, Clients: 2})[0]
		server := c.Nodes[0]
		for i := 1; i <= 2; i++ {
			shutDown(t, c, i)
			testutil.NoError(t, server.RemoveUntil(t.Context(), c.Nodes[i].Name, "rotate the gossip key"))
		}
		testutil.Equal(t, kindsAt(server), "removing")
		testutil.Equal(t, strings.Contains(fmt.Sprint(server.LeaderFindings()), "`berth remove n1 n2`"), true)
		_, err := store.NewRemover(server.Store).RemoveClients(t.Context(), "", removal.Clients{SilentFor: new(time.Hour)})
		testutil.NoError(t, err)
		testutil.Equal(t, kindsAt(server), "")
		testutil.Equal(t, silentFor(t, server, 0), "")
	})
}
