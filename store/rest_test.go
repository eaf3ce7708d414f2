package store_test

import (
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store/gossip"
)

func TestRest_IdleServersWriteSeldomAndStillKnowDistances(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 2})
		leader, near, far := c.Nodes[c.WaitLeader(10*time.Second)], c.Nodes[3], c.Nodes[4]
		for _, from := range c.Nodes {
			for _, to := range c.Nodes {
				c.Impair(from, to, memnet.Link{Jitter: time.Millisecond})
			}
		}
		requireRTT := func(to *testcluster.Node, least, most time.Duration) {
			t.Helper()
			all, _, err := leader.Coordinates(t.Context(), "", berth.QueryOptions{})
			testutil.NoError(t, err)
			of := map[string]*berth.Coordinate{}
			for _, row := range all {
				of[row.Node] = row.Coord
			}
			if rtt, ok := gossip.Distance(of[leader.Name], of[to.Name]); !ok || rtt < least || rtt > most {
				t.Errorf("the round trip to %s is %v (known: %v), want %v to %v", to.Name, rtt, ok, least, most)
			}
		}
		time.Sleep(time.Minute)
		requireRTT(far, 0, 10*time.Millisecond)

		time.Sleep(150 * time.Second)
		before := raftStat(t, leader, "last_log_index")
		time.Sleep(8 * time.Minute)
		if n := raftStat(t, leader, "last_log_index") - before; n > 4 {
			t.Errorf("%d log entries in 8 idle minutes", n)
		}

		for _, n := range c.Nodes[:4] {
			c.Impair(far, n, memnet.Link{Delay: 80 * time.Millisecond})
		}
		time.Sleep(6 * time.Minute)
		requireRTT(far, 60*time.Millisecond, 100*time.Millisecond)
		requireRTT(near, 0, 15*time.Millisecond)
	})
}
