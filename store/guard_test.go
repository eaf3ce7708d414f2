package store_test

import (
	"errors"
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
)

// A server can be elected before its gossip knows all the other voters.
func TestGuard_ServerThatOnlyRaftKnows(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1})
	server, client := c.Nodes[c.WaitLeader(10*time.Second)], c.Nodes[1]
	testutil.Eventually(t, 10*time.Second, 5*time.Millisecond, func() error {
		if len(server.Members(false)) < 2 {
			return errors.New("the client has not joined")
		}
		return nil
	})
	for _, x := range []struct {
		node, addr string
		allowed    bool
	}{
		{"unknown", server.IP + ":8301", true},
		{"unknown", client.IP + ":8301", false},
		{"unknown", "", false},
		{client.Name, server.IP + ":8301", false},
	} {
		if err := server.GuardServerWrite(x.node, x.addr); (err == nil) != x.allowed {
			t.Errorf("%+v: got %v", x, err)
		}
	}
}
