package store_test

import (
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
)

func TestWrite_IsRefusedIfTheLogCouldNotReadItBack(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Disk: true})
		n := c.Nodes[c.WaitLeader(time.Minute)]
		_, err := n.KVApply(t.Context(), berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: "k", Value: make([]byte, 64<<20)}})
		refusedWith(t, err, "limit of a raft entry")
		c.Restart(0)
		c.WaitLeader(time.Minute)
		testutil.NoError(t, n.RegisterOwn("web"))
	})
}
