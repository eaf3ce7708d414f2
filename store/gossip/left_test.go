package gossip_test

import (
	"errors"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/gossip"
	"berth/store/internal/featuretest"
)

// Store.Run goes on after Store.Leave.
func TestLeave_ThePoolSurvivesWhenMemberlistForgetsIt(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Clients: 3}, func(t *testing.T, agents []*featuretest.Agent) {
		pool := agents[0].Directory.LAN
		testutil.NoError(t, errors.Join(pool.Leave(), agents[1].Directory.Leave()))
		time.Sleep(2 * time.Minute)
		testutil.NoError(t, pool.SetTags(agents[0].Announcer.GossipTags()))
		testutil.Equal(t, pool.Keyring("list", "", 0, false).Error, gossip.ErrNotRunning.Error())
	})
}
