package store_test

import (
	"net/http"
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
)

// If the leader of two lost its term over that entry, neither server could ever be elected.
func TestLeader_LeavesItsOwnRemovalToItsSuccessor(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 2})
		c.WaitVoters(2, time.Minute)
		i := c.WaitLeader(time.Minute)
		leader, other := c.Nodes[i], c.Nodes[1-i]
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+leader.Addr()+"/internal/store/leave?id="+leader.ID(), nil)
		testutil.NoError(t, err)
		resp, err := other.PortRoundTrip(req)
		testutil.NoError(t, err)
		testutil.NoError(t, resp.Body.Close())
		testutil.Equal(t, len(leader.Peers()), 2)
		testutil.Equal(t, c.WaitLeader(time.Minute), 1-i)
	})
}
