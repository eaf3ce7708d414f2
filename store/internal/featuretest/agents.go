// Package featuretest gives the tests of a feature the owners that its Config needs, without the store's root. Gossip,
// TLS and the state machine are real, and run on a simulated clock and network.
package featuretest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/host/hostnet"
	"berth/internal/join/hostcert"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store/fsm"
	"berth/store/gossip"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/ports"
	"berth/store/internal/storedir"
	"berth/store/transport"
)

// The ports of every agent.
const (
	serverPort = 18300
	gossipPort = 18301
)

// Key is the gossip key of every agent, unless Options.Configure changes it.
const Key = "YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE="

// Options describe the agents of datacenter dc1. Their names are n0, n1 and so on, with the servers first.
type Options struct {
	Servers, Clients int
	Certified        bool // all have host certificates of one roster
	Apart            bool // they do not join each other
	Configure        func(i int, cfg *ports.Config)
	Prepare          func(*Agent) // runs before the ports are served
}

// Agent has running gossip and a server port, and no feature.
type Agent struct {
	*ports.Ports
	Logger   *slog.Logger
	DataDir  storedir.Dir
	Mux      *http.ServeMux // serves the server port
	Store    *Store         // this agent's own: nothing is replicated
	PowerOff func()
}

// GossipAddr is the address at which others join this agent.
func (a *Agent) GossipAddr() string {
	return net.JoinHostPort(a.Self.AdvertiseAddr, strconv.Itoa(gossipPort))
}

var lastSubnet atomic.Uint32

// Run starts the agents, and calls test once they have met.
func Run(t *testing.T, o Options, test func(*testing.T, []*Agent)) {
	// A socket that escapes the simulation stays on loopback.
	subnet := netip.PrefixFrom(netip.AddrFrom4([4]byte{127, 251, byte(lastSubnet.Add(1)), 0}), hostnet.SubnetBits)
	network, today := memnet.New(testutil.Rand(t)), time.Now().Round(0)
	defer hostnet.Simulate(subnet, func(ip netip.Addr) hostnet.Network { return network.Process(ip) })()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(today))                      // files have real dates
		t.Cleanup(func() { time.Sleep(10 * time.Minute) }) // for the libraries' last timers
		configs, ip := make([]ports.Config, o.Servers+o.Clients), subnet.Addr().Next()
		for i := range configs {
			ip = ip.Next()
			if configs[i] = newConfig(t, fmt.Sprint("n", i), ip.String(), i < o.Servers); o.Configure != nil {
				o.Configure(i, &configs[i])
			}
		}
		if o.Certified {
			certify(t, configs)
		}
		var agents []*Agent
		for _, cfg := range configs {
			a := start(t, cfg, o.Prepare)
			a.PowerOff = func() { network.PowerOff(netip.MustParseAddr(cfg.BindAddr)) }
			if len(agents) > 0 && !o.Apart {
				_, err := a.Directory.LAN.Join(t.Context(), plain.Each(agents, (*Agent).GossipAddr))
				testutil.NoError(t, err)
			}
			agents = append(agents, a)
		}
		time.Sleep(time.Second)
		test(t, agents)
	})
}

func newConfig(t *testing.T, name, ip string, server bool) ports.Config {
	log := testutil.Logger(t).With("agent", name)
	self := &identity.Node{
		NodeName: name, ID: berth.NewUUID(), Datacenter: "dc1", Primary: "dc1", Server: server,
		AdvertiseAddr: ip, AdvertiseAddrWAN: ip,
	}
	return ports.Config{
		BindAddr: ip, ServerPort: serverPort, Transport: transport.Config{Logger: log},
		Config: membership.Config{
			Logger: log, Self: self, DataDir: storedir.Dir{Path: t.TempDir()}, ACLMode: berth.ACLOff,
			LAN: gossip.Config{BindAddr: ip, BindPort: gossipPort, Key: Key}, WAN: gossip.Config{BindPort: -1},
		},
	}
}

// certify saves the credentials that `berth init` would give the agents.
func certify(t *testing.T, configs []ports.Config) {
	roster, err := hostcert.NewRoster([]string{Key})
	testutil.NoError(t, err)
	var keys []hostcert.Key
	for i, cfg := range configs {
		keys = append(keys, hostcert.NewKey())
		h := hostcert.Host{
			Identity: hostcert.Identity{Node: cfg.Self.NodeName, Datacenter: cfg.Self.Datacenter, Server: cfg.Self.Server},
			Key:      keys[i].Public(), Gossip: net.JoinHostPort(cfg.BindAddr, strconv.Itoa(gossipPort)),
		}
		if h.Server {
			h.WasServer, h.NodeID, h.Addr = true, cfg.Self.ID, net.JoinHostPort(cfg.BindAddr, strconv.Itoa(serverPort))
		}
		roster.Hosts = append(roster.Hosts, h)
	}
	for i, h := range roster.Hosts {
		c := hostcert.Credentials{Key: keys[i]}
		c.Grant, err = roster.Issue(h.Identity, h.Key)
		testutil.NoError(t, err)
		testutil.NoError(t, c.Save(configs[i].DataDir.Path))
	}
}

func start(t *testing.T, cfg ports.Config, prepare func(*Agent)) *Agent {
	var err error
	cfg.Credentials, err = credentials.Load(credentials.Config{
		Logger: cfg.Logger, Dir: cfg.DataDir.Path, NodeName: cfg.Self.NodeName, Datacenter: cfg.Self.Datacenter,
		Server: cfg.Self.Server, SetUpByInit: cfg.Self.SetUpByInit,
	})
	testutil.NoError(t, err)
	a := &Agent{Logger: cfg.Logger, DataDir: cfg.DataDir, Mux: http.NewServeMux(), Store: &Store{FSM: fsm.New(cfg.Logger, nil)}}
	a.Ports, err = ports.Open(cfg)
	testutil.NoError(t, err)
	if prepare != nil {
		prepare(a)
	}
	testutil.Start(t, func(ctx context.Context) error { return a.RPC.Transport.Serve(ctx, a.Mux) })
	testutil.Start(t, a.Directory.LAN.Run)
	synctest.Wait()
	return a
}

// Fails ends the test unless err has a text.
func Fails(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}
