package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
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
