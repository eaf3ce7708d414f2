package gossip

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"berth"
	"berth/internal/datadir/lastaddr"
	"berth/store/internal/liveness"
)

// suspicionQuery has the name of a member that its sender does not reach, and no response. Releases up to 0.3.0 only pass
// it on.
const suspicionQuery = "berth:doubt"

// NewMonitor returns the monitor of a LAN pool's members, with the pool's timing and the members of its last run. It
// gets the pool's events, so call it before the pool runs.
func NewMonitor(p *Pool, cfg liveness.Config, last ...liveness.Memory) *liveness.Monitor {
	c := memberlist.DefaultLANConfig()
	p.cfg.Timing.apply(c)
	cfg.Self, cfg.Gossip = p.cfg.Name, &caller{pool: p}
	cfg.Interval, cfg.Timeout, cfg.Grace = c.ProbeInterval, c.ProbeTimeout, time.Duration(c.SuspicionMult+1)*c.ProbeInterval
	inCatalog, saved := cfg.Recorded, lastAlive(p.snapshot)
	cfg.Recorded = func() []liveness.Recorded {
		all := inCatalog()
		for name, addr := range saved { // last, since the catalog has no ports
			all = append(all, liveness.Recorded{Name: name, Addr: addr})
		}
		saved = nil // by the next call gossip has met them, or they are gone
		return all
	}
	for _, name := range lastaddr.Gone(p.snapshot) {
		last = append(last, liveness.Memory{Name: name, Failed: true})
	}
	m := liveness.New(cfg, last)
	p.monitor = m
	// memberlist connects to a member that has missed a ping, and to a random one every 30 s.
	p.net.suspect, p.net.suspectAfter = m.Doubt, c.ProbeTimeout/5
	return m
}

// caller is liveness.Gossip.
type caller struct {
	pool    *Pool
	joining atomic.Bool
}

func (c *caller) Members() []berth.Member { return c.pool.Members() }

func (c *caller) Connect(ctx context.Context, addr string) error {
	conn, err := c.pool.Dial(ctx, addr)
	if err == nil {
		_ = conn.Close()
	}
	return err
}

func (c *caller) Acknowledges(name, addr string) bool {
	s := c.pool.serf.Load()
	to, err := netip.ParseAddrPort(addr)
	if s == nil || err != nil {
		return false
	}
	_, err = s.Memberlist().Ping(name, net.UDPAddrFromAddrPort(to))
	return err == nil
}

// Reconnect does what serf does with a random failed member every 30 s. A restarted member counts its incarnations from 1
// again, so this agent ignores its news until it has refuted its failure.
func (c *caller) Reconnect(addr string) {
	if s := c.pool.serf.Load(); s != nil && s.State() == serf.SerfAlive && c.joining.CompareAndSwap(false, true) {
		go func() { // not awaited, like tellSuspect
			defer c.joining.Store(false)
			_, _ = s.Memberlist().Join([]string{addr}) // the next call tries again
		}()
	}
}

func (c *caller) Spread(name string) {
	if s := c.pool.sender(); s != nil {
		_, _ = s.Query(suspicionQuery, []byte(name), nil) // the others then wait until gossip fails the member
	}
}

// hailRelays is how many random members pass on the answer to a hail.
const hailRelays = 8

// Hail needs nothing of the host's release, since serf acknowledges a query itself. One that was not sent counts as answered.
func (c *caller) Hail(name string) (answered func() bool) {
	s := c.pool.sender()
	if s == nil {
		return func() bool { return true }
	}
	relays := min(hailRelays, s.Memberlist().NumMembers()-1) // serf uses none if it has too few
	params := &serf.QueryParam{FilterNodes: []string{name}, RequestAck: true, RelayFactor: uint8(relays)}
	query, err := s.Query(suspicionQuery, []byte(name), params)
	return func() bool { return err != nil || len(query.AckCh()) > 0 }
}
