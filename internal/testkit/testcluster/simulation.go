package testcluster

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/host/hostnet"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
)

// lastTimers is how long the libraries' goroutines may wait for a timeout after their store has stopped.
const lastTimers = 10 * time.Minute

// Simulation is the network, the disks and the log of one test.
type Simulation struct {
	Net *memnet.Net

	t        testing.TB
	dir      string
	lastAddr netip.Addr
	log      sharedLog
}

var (
	simulations sync.Map // by testing.TB
	lastSubnet  atomic.Uint32
)

// Simulate runs f on a simulated clock and network. If it fails, the logs of all nodes are printed.
//
// No run can be repeated exactly: Go's scheduler, and the libraries' random timeouts, differ each time.
func Simulate(t *testing.T, f func(*testing.T)) {
	t.Helper()
	SimulateUpTo(t, runLimit, f)
}

// SimulateUpTo is Simulate with another limit on the simulated time.
func SimulateUpTo(t *testing.T, limit time.Duration, f func(*testing.T)) {
	t.Helper()
	subnet := newSubnet()
	s := &Simulation{Net: memnet.New(rand.New(rand.NewPCG(1, 1))), dir: scratchDir(t), lastAddr: subnet.Addr().Next()}
	defer hostnet.Simulate(subnet, func(ip netip.Addr) hostnet.Network { return s.Net.Process(ip) })()
	clock := watchClock(t.Name(), &s.log, limit)
	defer clock.stop()
	defer s.log.printIfFailed(t)
	defer excuseBlocked()
	s.log.began = time.Now().Round(0)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(s.log.began)) // from the year 2000: files and fixtures have real dates
		clock.tick()
		s.t = t
		simulations.Store(t, s)
		t.Cleanup(func() {
			simulations.Delete(t)
			time.Sleep(lastTimers)
		})
		f(t)
	})
}

// excuseBlocked recovers from synctest's panic about goroutines that wait for ever after the test. Raft leaves some of
// its futures unresolved when it stops. Cluster.Stop still fails if a store does not end.
func excuseBlocked() {
	if p := recover(); p != nil && !strings.Contains(fmt.Sprint(p), "blocked goroutines remain") {
		panic(p)
	}
}

// newSubnet is within loopback, so that a socket which escapes the simulation cannot leave the machine.
func newSubnet() netip.Prefix {
	n := lastSubnet.Add(1)
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{127, byte(251 + n>>8%4), byte(n), 0}), hostnet.SubnetBits)
}

// Of returns the simulation in which a test runs.
func Of(t testing.TB) *Simulation {
	t.Helper()
	s, ok := simulations.Load(t)
	if !ok {
		t.Fatal("this needs a simulation: wrap the test in testcluster.Simulate")
	}
	return s.(*Simulation)
}

// Dial connects to a node from outside its cluster. It fits http.Transport.DialContext.
func Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, fmt.Errorf("dial a node: %w", err)
	}
	return hostnet.Toward(to.Addr()).DialContext(ctx, network, addr)
}

// NewAddress returns an unused address. Any store that binds it is part of the simulation.
func (s *Simulation) NewAddress() string {
	if s.lastAddr = s.lastAddr.Next(); s.lastAddr.As4()[3] == 255 {
		s.t.Fatal("the simulated subnet has no more addresses")
	}
	return s.lastAddr.String()
}

// Logger writes to the log that is printed at a failure.
func (s *Simulation) Logger() *slog.Logger { return s.log.logger() }

// Logged returns the lines of that log which have all of the words.
func (s *Simulation) Logged(words ...string) []string { return s.log.linesWith(words) }

// NewDir returns an empty directory. Unlike t.TempDir, it outlasts the goroutines of killed nodes.
func (s *Simulation) NewDir() string {
	dir, err := os.MkdirTemp(s.dir, "")
	testutil.NoError(s.t, err)
	return dir
}

// CopyDir returns a copy of a directory, taken while no node writes.
func (s *Simulation) CopyDir(dir string) string {
	synctest.Wait()
	image := s.NewDir()
	testutil.NoError(s.t, os.CopyFS(image, os.DirFS(dir)))
	return image
}
