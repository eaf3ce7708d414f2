package forward

import (
	"context"
	"slices"
	"time"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// Times of looking for the return of silent upstreams.
const (
	reviveEvery = 500 * time.Millisecond
	reviveWait  = time.Second     // for the answer to one question
	reviveIdle  = 2 * time.Minute // without clients for so long, there is a probe only after reviveIdleEvery

	reviveIdleEvery = 5 * time.Second
)

// rootQuery asks for the name servers of the root.
var rootQuery = wire.NewQuery([]byte{0}, dns.TypeNS)

// silent tells whether no upstream of the group answers at all. An upstream that answers with an error is not silent.
func (g *group) silent() bool {
	for _, u := range g.ups {
		if !u.silent() && !u.loop.Load() {
			return false
		}
	}
	return len(g.ups) > 0
}

// wanted reports whether the group has failed a client, and not only a probe. A host without a way out that looks up no
// outside name has no problem.
func (g *group) wanted() bool {
	return slices.ContainsFunc(g.ups, func(u *upstream) bool { return u.loop.Load() || u.missed.Load() != rootQuery })
}

// DeadUpstreams returns the default upstreams if clients need them and none can be used: each has ignored all queries and
// probes for 10 s, or sends queries back. Otherwise it returns nil.
func (f *Forwarder) DeadUpstreams() []string {
	g, now := f.routes.Load().def, time.Now()
	if slices.ContainsFunc(g.ups, func(u *upstream) bool { return !u.dead(now) && !u.loop.Load() }) || !g.wanted() {
		return nil
	}
	return g.text()
}

// revive probes the silent upstreams. So clients notice the return of one within a second,
// and not when a cached failure or stand-in ends. It returns the channel for the next round, or nil if none is needed.
func (f *Forwarder) revive(ctx context.Context, now time.Time) <-chan time.Time {
	r, probed := f.routes.Load(), false
	for _, g := range r.groups() {
		if g.silent() && g.wanted() && g.reported.CompareAndSwap(false, true) {
			f.log.Warn("no upstream answers; names in the cache are still answered", "upstreams", g.text())
		}
	}
	for _, u := range r.upstreams() {
		if u.silent() && !u.loop.Load() {
			probed = true
			f.exchanges.Go(func() { f.reviveOne(ctx, r, u) })
		}
	}
	switch {
	case !probed:
		return nil
	case f.cache.clock(now)-f.lastAsked.Load() > int64(reviveIdle):
		return time.After(reviveIdleEvery)
	}
	return time.After(reviveEvery)
}

// reviveOne asks u about the root without recursion, which even a server without a way out answers at once. Some drop
// such queries, so it then asks for the name that u has missed. Any answer will do.
func (f *Forwarder) reviveOne(ctx context.Context, r *routes, u *upstream) {
	answers := func(q *wire.Query, form form) bool {
		ctx, stop := context.WithTimeout(ctx, reviveWait)
		defer stop()
		return f.probe(ctx, u, q, form) == nil
	}
	if !answers(rootQuery, form{noRD: true}) && !answers(u.missed.Load(), form{}) {
		return
	}
	u.recovered()
	for _, g := range r.groups() {
		if slices.Contains(g.ups, u) {
			f.answersAgain(g)
		}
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
