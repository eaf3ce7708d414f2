// Package testcluster runs several real Stores in one process, with their default timings, on a simulated clock and a
// network in memory:
//
//	testcluster.Simulate(t, func(t *testing.T) {
//		c := testcluster.New(t, testcluster.Options{Servers: 3})
//		c.Kill(c.WaitLeader(2 * time.Second))
//		...
//	})
//
// Time passes only while every goroutine waits, so a bound on it holds on any machine. Computing takes none, nor does a disk
// without SlowDisk. All clusters of a test share its network. When the test ends, each cluster's servers must
// agree on the state.
//
// Inside Simulate, t.Run and t.Parallel are not allowed, and a real socket stops the clock: connect with Dial. So does
// waiting for a sync.Mutex whose holder waits for time: make that one a signal.Mutex.
package testcluster

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// Ports of every node; nodes differ by address.
const (
	ServerPort = 18300
	LANPort    = 18301
	WANPort    = 18302
)

// segmentBytes keeps data directories small, since Kill copies them.
const segmentBytes = 128 << 10

// Options of a cluster.
type Options struct {
	Servers    int
	Clients    int
	Datacenter string // "" is dc1
	Disk       bool   // data directories instead of memory
	Key        string // gossip key
	Configure  func(i int, c *store.Config)
	Handler    func(n *Node) http.Handler // what runs requests on the server port; called at each start

	// RealTime runs the cluster outside Simulate, on loopback, for tests that need real sockets or programs. Nodes can
	// then be stopped and started, but not killed or cut off.
	RealTime bool
}

// Cluster is a set of nodes that can be stopped, started again and cut off.
type Cluster struct {
	t     testing.TB
	opts  Options
	env   environment
	Nodes []*Node
}

// environment is where nodes run: a Simulation, or loopback.
type environment interface {
	NewAddress() string
	NewDir() string
	Logger() *slog.Logger
}

// Node is one member. Each start replaces Store.
type Node struct {
	Name string
	IP   string
	*store.Store
	cfg store.Config
	run *run // nil: stopped

	slowDisks atomic.Int32 // calls of SlowDisk that are in force
}

// RegisterOwn registers an instance on the node itself, as its agent does. From nodes that are no servers, servers take only that.
func (n *Node) RegisterOwn(service string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return n.Register(ctx, &berth.Registration{Node: n.Name, Address: n.IP, Service: &berth.ServiceInstance{ID: service, Name: service, Port: 80}})
}

// New makes and starts a cluster; servers come first in Nodes.
func New(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := &Cluster{t: t, opts: o, env: loopback{t}}
	if !o.RealTime {
		c.env = Of(t)
	}
	var join []string
	for i := range o.Servers + o.Clients {
		if c.Add(i < o.Servers); i < o.Servers {
			join = append(join, net.JoinHostPort(c.Nodes[i].IP, fmt.Sprint(LANPort)))
		}
	}
	for i, n := range c.Nodes {
		if n.cfg.Join.LAN = join; n.cfg.Server {
			n.cfg.BootstrapExpect = o.Servers
		}
		if o.Configure != nil {
			o.Configure(i, &n.cfg)
		}
	}
	t.Cleanup(c.finish)
	for i := range c.Nodes {
		c.Start(i)
	}
	return c
}

// Add appends a stopped node that knows no other, and returns its number. Options.Configure is not called for it.
func (c *Cluster) Add(server bool) int {
	i := len(c.Nodes)
	n := &Node{Name: fmt.Sprintf("n%d", i), IP: c.env.NewAddress()}
	dc := cmp.Or(c.opts.Datacenter, "dc1")
	n.cfg = store.Config{
		Logger: c.env.Logger().With("at", n.Name+"."+dc), NodeName: n.Name, Datacenter: dc, Version: "0.0.1",
		Server: server, EncryptKey: c.opts.Key, Raft: store.RaftConfig{SegmentBytes: segmentBytes},
		Net: store.NetConfig{BindAddr: n.IP, ServerPort: ServerPort, LANPort: LANPort, WANPort: WANPort},
	}
	if c.opts.Disk {
		n.cfg.DataDir = c.env.NewDir()
	}
	c.Nodes = append(c.Nodes, n)
	return i
}

// Config gives a stopped node's configuration, to be changed before the next Start.
func (c *Cluster) Config(i int) *store.Config { return &c.Nodes[i].cfg }

// finish checks the invariants and stops everything.
func (c *Cluster) finish() {
	if !c.t.Failed() {
		if !c.opts.RealTime {
			c.Heal()
		}
		c.checkStates()
	}
	var wg sync.WaitGroup
	for i := range c.Nodes {
		wg.Go(func() { c.Stop(i) })
	}
	wg.Wait()
}

// loopback is the environment of Options.RealTime.
type loopback struct{ t testing.TB }

// lastHost numbers the nodes of this process.
var lastHost atomic.Uint32

// NewAddress returns one that no other test process uses.
func (loopback) NewAddress() string {
	pid, n := os.Getpid(), lastHost.Add(1)
	return fmt.Sprintf("127.%d.%d.%d", 1+pid>>8%250, pid%256, 1+n%250)
}

func (l loopback) NewDir() string       { return l.t.TempDir() }
func (l loopback) Logger() *slog.Logger { return testutil.Logger(l.t) }
