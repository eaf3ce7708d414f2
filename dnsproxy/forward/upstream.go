package forward

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"berth/dnsproxy/wire"
)

// upstream is one resolver that questions are forwarded to, and what is known about it.
type upstream struct {
	addr Endpoint

	srtt     atomic.Int64 // smoothed round trip, nanoseconds; 0: unknown
	fails    atomic.Int32 // consecutive
	downTill atomic.Int64 // unix nanoseconds; asked last until then
	noEDNS   atomic.Int64 // unix nanoseconds until which it is asked without EDNS
	caseMode atomic.Int32 // caseUnknown, caseKept, caseChanged
	caseTill atomic.Int64 // unix nanoseconds until which caseChanged holds
	loop     atomic.Bool  // sends our own questions back; not asked
	silent   atomic.Bool  // the last attempt got no answer of any kind
	inFlight atomic.Int32

	missed  atomic.Pointer[wire.Query] // a site group's query that timed out, with no answer since
	probing atomic.Bool                // reviveSkipped waits for it

	sent, answered, failed, spoofs atomic.Uint64
}

// done records how an exchange ended.
func (u *upstream) done(rtt time.Duration, err error, now time.Time) {
	u.silent.Store(err != nil && !errors.Is(err, errRcode))
	if err != nil {
		u.failed.Add(1)
		n := u.fails.Add(1)
		if n >= 2 {
			pause := min(500*time.Millisecond<<min(n-2, 6), 30*time.Second)
			u.downTill.Store(now.Add(pause).UnixNano())
		}
		return
	}
	u.answered.Add(1)
	u.recovered()
	old := u.srtt.Load()
	if old == 0 {
		u.srtt.Store(int64(rtt))
		return
	}
	u.srtt.Store(old + (int64(rtt)-old)/8)
}

// trusted reports whether the upstream's AD bit is passed on. Anyone on the path could set it, so
// the path must not leave this host (RFC 4035, 4.9.3).
func (u *upstream) trusted() bool { return u.addr.Addr().IsLoopback() }

// recovered forgets failures: the upstream has answered.
func (u *upstream) recovered() {
	u.silent.Store(false)
	u.missed.Store(nil)
	u.fails.Store(0)
	u.downTill.Store(0)
}

// slower records that another upstream answered first: u takes at least that long.
func (u *upstream) slower(rtt time.Duration) {
	if old := u.srtt.Load(); int64(rtt) > old {
		u.srtt.Store(old + (2*int64(rtt)-old)/4)
	}
}

// down tells whether the upstream failed lately and is asked last.
func (u *upstream) down(now time.Time) bool { return u.downTill.Load() > now.UnixNano() }

// patience is how long to wait for the upstream before another one is asked too.
func (u *upstream) patience() time.Duration {
	rtt := time.Duration(u.srtt.Load())
	if rtt == 0 {
		return 400 * time.Millisecond
	}
	return min(max(3*rtt, 150*time.Millisecond), 800*time.Millisecond)
}

// group is a set of upstreams that can stand in for one another.
type group struct {
	id       int // its Route.Rule
	policy   string
	ups      []*upstream
	turn     atomic.Uint64
	explored atomic.Int64 // when an upstream that is not the fastest was last asked first
	busy     atomic.Int32 // questions under way
	reported atomic.Bool  // a warning says that all upstreams are silent

	site  bool           // see newSiteGroup
	links map[string]int // Config.SiteLinks, if ups belong to several links
}

// patience is how long to wait for u before the next upstream of the group is asked too.
func (g *group) patience(u *upstream) time.Duration {
	if g.site && len(g.ups) > 2 { // the third server must have its turn within Route.Wait
		return 600 * time.Millisecond
	}
	if g.policy == PolicySequential {
		return time.Second
	}
	return u.patience()
}

// order is the upstreams in the order to ask them now, without those that send questions back. Upstreams that are
// down come last.
func (g *group) order(now time.Time) []*upstream {
	list := make([]*upstream, 0, len(g.ups))
	for _, u := range g.ups {
		if !u.loop.Load() {
			list = append(list, u)
		}
	}
	if len(list) < 2 {
		return list
	}
	turn := g.turn.Add(1)
	switch g.policy {
	case PolicyRoundRobin:
		n := int(turn % uint64(len(list)))
		list = append(list[n:], list[:n]...)
	case PolicyFastest:
		slices.SortStableFunc(list, func(a, b *upstream) int { return int(a.srtt.Load()/1e5 - b.srtt.Load()/1e5) })
		last := g.explored.Load()
		if turn%50 == 0 || now.UnixNano()-last > int64(20*time.Second) && g.explored.CompareAndSwap(last, now.UnixNano()) {
			n := 1 + int(turn/50%uint64(len(list)-1))
			list[0], list[n] = list[n], list[0]
		}
	}
	slices.SortStableFunc(list, func(a, b *upstream) int {
		switch da, db := a.down(now) || g.skips(a), b.down(now) || g.skips(b); {
		case da == db:
			return 0
		case da:
			return 1
		}
		return -1
	})
	return list
}
