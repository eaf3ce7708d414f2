package joiner_test

import (
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

func TestJoin_CommandsOnlyFromTheConfiguration(t *testing.T) {
	t.Parallel()
	configure := func(i int, cfg *store.Config) {
		echo := "exec=echo " + cfg.Join.LAN[0]
		cfg.Join.LAN = [][]string{nil, {"exec=false", "exec=yes", echo}, {echo + " | cat"}}[i]
	}
	c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 2, Configure: configure, RealTime: true})
	c.WaitLeader(10 * time.Second)
	for _, client := range c.Nodes[1:] {
		testutil.NoError(t, client.RegisterOwn("web"))
	}
	joined, _ := c.Nodes[1].Join([]string{"exec=echo " + c.Nodes[0].IP}, false)
	testutil.Equal(t, joined, 0)
}
