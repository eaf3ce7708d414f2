package store_test

import (
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

func TestGiveWay_ASnapshotThatWaitsForADeadFollowerDelaysNoStop(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c, lead := trimmed(t, 3, store.RaftConfig{})
		dead := (lead + 1) % 3
		c.Kill(dead)
		overwrite(t, c.Nodes[lead], "k", 40)
		time.Sleep(30 * time.Second)
		began := time.Now()
		c.Stop(lead)
		testutil.Equal(t, time.Since(began) < 15*time.Second, true)
	})
}
