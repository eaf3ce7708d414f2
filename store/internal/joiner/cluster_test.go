package joiner

import (
	"net"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/internal/featuretest"
)

func joinerOf(a *featuretest.Agent, addrs ...string) *Joiner {
	return New(Config{
		Logger: a.Logger, Self: a.Self, Directory: a.Directory, RPC: a.RPC, Credentials: a.Credentials,
		LAN: Target{Addrs: addrs, Interval: time.Second}, State: a.Store.State, Roster: noRoster{},
	})
}

func TestJoin_CommandsOnlyFromTheConfiguration(t *testing.T) {
	_, _ = net.LookupHost("no name") // sends nothing, but makes the resolver's global channels outside the simulation
	featuretest.Run(t, featuretest.Options{Servers: 1, Clients: 2, Apart: true}, func(t *testing.T, agents []*featuretest.Agent) {
		echo := "exec=echo " + agents[0].GossipAddr()
		joined, _ := joinerOf(agents[1]).Join([]string{echo}, false)
		testutil.Equal(t, joined, 0)
		testutil.Start(t, joinerOf(agents[1], "exec=false", "exec=yes", echo).RunLAN)
		testutil.Start(t, joinerOf(agents[2], echo+" | cat").RunLAN)
		time.Sleep(time.Second)
		testutil.Equal(t, len(agents[0].Directory.Members(false)), 3)
	})
}

func TestFindHosts_JoinsTheHostsOfTheRoster(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 1, Clients: 2, Certified: true, Apart: true}, func(t *testing.T, agents []*featuretest.Agent) {
		agents[1].PowerOff()
		testutil.Start(t, joinerOf(agents[0]).FindHosts)
		time.Sleep(time.Second)
		testutil.Equal(t, agents[2].Directory.AliveServers(), []string{agents[0].Self.Addr})
	})
}
