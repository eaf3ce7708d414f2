package forward

import (
	"context"
	"time"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// Times of looking for the return of upstreams that are all silent.
const (
	reviveEvery = 500 * time.Millisecond
	reviveWait  = time.Second     // for the answer to one question
	reviveIdle  = 2 * time.Minute // without clients for so long, the next client's question will find out
)

// silent tells whether no upstream of the group answers at all. An upstream that answers with an error is not silent.
func (g *group) silent() bool {
	for _, u := range g.ups {
		if !u.silent.Load() && !u.loop.Load() {
			return false
		}
	}
	return len(g.ups) > 0
}

// revive sends a small question to each upstream of the groups that are silent. So clients notice the return of an
// upstream within a second, and not when a remembered failure ends. It returns false when there is nothing to look for.
func (f *Forwarder) revive(ctx context.Context, now time.Time) (again bool) {
	again = f.reviveSkipped(ctx)
	if f.cache.clock(now)-f.lastAsked.Load() > int64(reviveIdle) {
		return again
	}
	for _, g := range f.routes.Load().groups() {
		if !g.silent() {
			continue
		}
		again = true
		if g.reported.CompareAndSwap(false, true) {
			f.log.Warn("no upstream answers; names in the cache are still answered", "upstreams", g.text())
		}
		for _, u := range g.ups {
			if !u.loop.Load() {
				f.exchanges.Go(func() { f.reviveOne(ctx, g, u) })
			}
		}
	}
	return again
}

// reviveOne asks u for the name servers of the root; any answer will do.
func (f *Forwarder) reviveOne(ctx context.Context, g *group, u *upstream) {
	ctx, stop := context.WithTimeout(ctx, reviveWait)
	defer stop()
	if err := f.probe(ctx, u, wire.NewQuery([]byte{0}, dns.TypeNS)); err == nil {
		u.recovered()
		f.answersAgain(g)
	}
}

// answersAgain ends the consequences of a group's silence: earlier failures are forgotten, and waiting questions
// are sent once more.
func (f *Forwarder) answersAgain(g *group) {
	if !g.reported.CompareAndSwap(true, false) {
		return
	}
	f.cache.recovered.Store(f.cache.clock(time.Now()))
	f.log.Info("upstreams answer again", "upstreams", g.text())
	f.flights.resume()
}
