package forward

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/host/hostclock"
)

// deadAfter is how long a silence must last to be more than a hiccup.
const deadAfter = 10 * time.Second

// upstream is one resolver that questions are forwarded to, and what is known about it.
type upstream struct {
	addr Endpoint

	srtt     atomic.Int64 // smoothed round trip, nanoseconds; 0: unknown
	fails    atomic.Int32 // consecutive
	downTill atomic.Int64 // hostclock.Steady; asked last until then
	noEDNS   atomic.Int64 // hostclock.Steady until which it is asked without EDNS
	sawEDNS  atomic.Int64 // hostclock.Steady of the last query whose answer had EDNS
	loop     atomic.Bool  // sends our own questions back; not asked
	inFlight atomic.Int32

	heard       atomic.Int64               // hostclock.Steady of its last response of any kind
	silentSince atomic.Int64               // hostclock.Steady; 0: it responds
	missed      atomic.Pointer[wire.Query] // the last query without a response

	sent, answered, failed, spoofs atomic.Uint64
}

// finished tells the upstream how the exchange of the try ended.
func (t *try) finished(err error, now time.Time) {
	u, rtt := t.u, now.Sub(t.began)
	if err == nil || errors.Is(err, errRcode) {
		u.responded(now)
	} else {
		u.unanswered(t.q, t.began)
	}
	if err != nil {
		u.failed.Add(1)
		n := u.fails.Add(1)
		if n >= 2 {
			pause := min(500*time.Millisecond<<min(n-2, 6), 30*time.Second)
			u.downTill.Store(hostclock.Steady(now.Add(pause)))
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

// responded ends the upstream's silence.
func (u *upstream) responded(now time.Time) {
	u.heard.Store(hostclock.Steady(now))
	u.silentSince.Store(0)
}

// unanswered records that q, sent at that time, got no response. If other queries have had one since, the
// name is slow and not the upstream.
func (u *upstream) unanswered(q *wire.Query, sent time.Time) {
	if u.heard.Load() < hostclock.Steady(sent) {
		u.missed.Store(q)
		u.silentSince.CompareAndSwap(0, hostclock.Steady(sent))
	}
}

func (u *upstream) silent() bool { return u.silentSince.Load() != 0 }

// dead reports whether the upstream has been silent for long, although it is probed.
func (u *upstream) dead(now time.Time) bool {
	since := u.silentSince.Load()
	return since != 0 && hostclock.Steady(now)-since >= int64(deadAfter)
}

// recovered forgets failures: the upstream has answered.
func (u *upstream) recovered() {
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
func (u *upstream) down(now time.Time) bool { return u.downTill.Load() > hostclock.Steady(now) }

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
	shared   bool         // there are other groups, which need flights too
	reported atomic.Bool  // a warning says that all upstreams are silent

	ordered bool           // see newOrderedGroup
	links   map[string]int // Config.SiteLinks, if ups belong to several links
}

// patience is how long to wait for u before the next upstream of the group is asked too.
func (g *group) patience(u *upstream) time.Duration {
	switch {
	case g.ordered && len(g.ups) > 1 && u.silent(): // just enough to win if it is back
		return min(max(3*time.Duration(u.srtt.Load()), 100*time.Millisecond), 400*time.Millisecond)
	case g.ordered && len(g.ups) > 2: // the third server must have its turn within Route.Wait
		return 600 * time.Millisecond
	case g.policy == PolicySequential:
		return time.Second
	}
	return u.patience()
}

// settles reports whether e is as good an answer as any upstream of the group can give.
func (g *group) settles(e *entry) bool { return !e.cutOff && !(g.ordered && e.referral) }

// lostRace is the cause with which an answer ends the other attempts. Only unordered upstreams race.
func (g *group) lostRace() error {
	if g.ordered {
		return context.Canceled
	}
	return errAnswered
}

// order is the upstreams in the order to ask them now, without those that send questions back. Upstreams that are
// down come last, except in an ordered group.
func (g *group) order(now time.Time) []*upstream {
	list := make([]*upstream, 0, len(g.ups))
	for _, u := range g.ups {
		if !u.loop.Load() {
			list = append(list, u)
		}
	}
	if len(list) < 2 || g.ordered {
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
		if turn%50 == 0 || hostclock.Steady(now)-last > int64(20*time.Second) && g.explored.CompareAndSwap(last, hostclock.Steady(now)) {
			n := 1 + int(turn/50%uint64(len(list)-1))
			list[0], list[n] = list[n], list[0]
		}
	}
	slices.SortStableFunc(list, func(a, b *upstream) int {
		switch da, db := a.down(now), b.down(now); {
		case da == db:
			return 0
		case da:
			return 1
		}
		return -1
	})
	return list
}
