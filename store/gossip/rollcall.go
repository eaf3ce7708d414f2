package gossip

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"berth/internal/signal"
)

const (
	// rollLimit is the largest number of other members that are called, since the cluster's work grows with its square.
	rollLimit = 32

	// followUpFor is how long absent members are still called once there is a leader: until it has surely marked them.
	followUpFor = 90 * time.Second
)

// RollCall connects to each member directly while the agent has no leader, because gossip is slow after the loss of
// most members. From four members on, memberlist waits six times as long for a suspicion that nobody confirms, and it
// probes less often after each miss. That keeps a cut-off agent from declaring healthy members failed, so it must stay:
// what a roll call finds is for this agent alone, and is never gossiped.
type RollCall struct {
	pool     *Pool
	interval time.Duration // between rounds, and the limit of a dial
	grace    time.Duration // the least that gossip allows a member, so that a quick restart goes unnoticed

	unmet  map[string]string    // addresses of the last run's members that gossip has not met, by name
	absent map[string]time.Time // by name: the first of the calls that it has missed in a row

	joining atomic.Bool
	silent  atomic.Pointer[[]string]
	changed signal.Broadcast
}

// NewRollCall returns the roll call of a LAN pool. Call it before the pool runs.
func NewRollCall(p *Pool) *RollCall {
	c := memberlist.DefaultLANConfig()
	p.cfg.Timing.apply(c)
	r := &RollCall{
		pool: p, interval: c.ProbeInterval, grace: time.Duration(c.SuspicionMult+1) * c.ProbeInterval,
		unmet: lastAlive(p.snapshot),
	}
	r.silent.Store(new([]string))
	return r
}

// Silent returns the sorted names of the members that do not respond, and a channel that is closed when they change.
// The caller must not change the list.
func (r *RollCall) Silent() (names []string, changed <-chan struct{}) {
	changed = r.changed.Wait()
	return *r.silent.Load(), changed
}

// Run calls all members at the start and while leaderless reports true, and then the absent ones, until ctx ends.
func (r *RollCall) Run(ctx context.Context, leaderless func() bool) {
	tick := time.NewTicker(r.interval)
	defer tick.Stop()
	var calledAll time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		var roll []callee
		switch s := r.pool.serf.Load(); {
		case s == nil:
		case calledAll.IsZero() || leaderless():
			roll, calledAll = r.roll(s), time.Now()
		case len(r.absent) > 0 && time.Since(calledAll) < followUpFor:
			roll = slices.DeleteFunc(r.roll(s), func(c callee) bool { return r.absent[c.name].IsZero() })
		}
		r.call(ctx, roll)
	}
}

// callee is a member in one round.
type callee struct {
	name, addr string
	failed     bool // according to gossip
	responds   bool
}

// roll returns the members to call. Those that have left are not among them: they may be in another cluster by now.
func (r *RollCall) roll(s *serf.Serf) (roll []callee) {
	for _, m := range s.Members() {
		delete(r.unmet, m.Name)
		addr := memberAddr(m)
		if m.Name != r.pool.cfg.Name && (m.Status == serf.StatusAlive || m.Status == serf.StatusFailed) {
			roll = append(roll, callee{name: m.Name, addr: addr, failed: m.Status == serf.StatusFailed})
		}
	}
	for name, addr := range r.unmet {
		roll = append(roll, callee{name: name, addr: addr})
	}
	if len(roll) > rollLimit {
		return nil
	}
	return roll
}

// call is one round. It forgets the members that are not on the roll.
func (r *RollCall) call(ctx context.Context, roll []callee) {
	before, _ := r.Silent()
	began := time.Now()
	overdue := func(c callee) bool {
		since, absent := r.absent[c.name]
		return absent && began.Sub(since) >= r.grace
	}
	var calls sync.WaitGroup
	for i, c := range roll {
		lastChance := overdue(c) && !slices.Contains(before, c.name)
		calls.Go(func() { roll[i].responds = r.responds(ctx, c, lastChance) })
	}
	calls.Wait()

	absent := map[string]time.Time{}
	var silent, returned []string
	for _, c := range roll {
		switch {
		case c.responds && c.failed:
			absent[c.name], returned = began, append(returned, c.addr) // it is called until gossip agrees
		case !c.responds:
			absent[c.name] = cmp.Or(r.absent[c.name], began)
			if overdue(c) {
				silent = append(silent, c.name)
			}
		}
	}
	r.absent = absent
	if slices.Sort(silent); ctx.Err() == nil && !slices.Equal(silent, before) {
		r.silent.Store(&silent)
		r.changed.Fire()
	}
	if len(returned) > 0 {
		go r.reconnect(returned[rand.IntN(len(returned))]) // not awaited, like tellSuspect
	}
}

// responds reports whether a member is there. The kernel accepts a connection however busy the agent is. Pings are
// rare, because each takes pending broadcasts along, which are lost if the member is dead.
func (r *RollCall) responds(ctx context.Context, c callee, lastChance bool) bool {
	conn, err := r.pool.net.dial(ctx, c.addr, r.interval)
	if err != nil {
		return lastChance && r.acknowledges(c) // a firewall may block only TCP
	}
	_ = conn.Close()
	return !c.failed || r.acknowledges(c) // another agent may have the address by now
}

// acknowledges reports whether an agent with the member's name and this pool's key responds to a ping.
func (r *RollCall) acknowledges(c callee) bool {
	s := r.pool.serf.Load()
	addr, err := netip.ParseAddrPort(c.addr)
	if s == nil || err != nil {
		return false
	}
	_, err = s.Memberlist().Ping(c.name, net.UDPAddrFromAddrPort(addr))
	return err == nil
}

// reconnect exchanges states with a failed member that is back, as serf does with a random one every 30 s. A restarted
// member counts its incarnations from 1 again, so this agent ignores its news until it has refuted its failure.
func (r *RollCall) reconnect(addr string) {
	if s := r.pool.serf.Load(); s != nil && s.State() == serf.SerfAlive && r.joining.CompareAndSwap(false, true) {
		defer r.joining.Store(false)
		_, _ = s.Memberlist().Join([]string{addr}) // the next round tries again
	}
}
