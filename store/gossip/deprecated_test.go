package gossip

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestAdvertisePort_IsWhatMembersSee(t *testing.T) {
	port := testutil.FreePort(t)
	p := runPool(t, "a", func(c *Config) { c.AdvertisePort = port })
	awaitMembers(t, p, 1)
	testutil.Equal(t, int(p.Members()[0].Port), port)
}
