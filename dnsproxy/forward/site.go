package forward

import (
	"context"
	"errors"
	"slices"
	"time"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"

	"berth/internal/signal"
)

// newSiteGroup makes a group that keeps the order of its responsive servers: libc asks in order,
// and often only the first server knows the site's names.
func newSiteGroup(id int, servers []string, links map[string]int, known map[Endpoint]*upstream) *group {
	g := newGroup(id, PolicySequential, servers, known)
	g.site = true
	for _, u := range g.ups {
		if links[u.addr.String()] != links[g.ups[0].addr.String()] {
			g.links = links
		}
	}
	return g
}

// skips reports whether g asks u only after all others, until it is revived.
func (g *group) skips(u *upstream) bool { return g.site && u.missed.Load() != nil }

// noteMiss has site groups skip an upstream that used up its time without a response.
func (a *attempts) noteMiss(t *try, err error) {
	if a.g.site && len(a.ups) > 1 && err != nil && !errors.Is(err, errRcode) &&
		time.Since(t.began) >= a.g.patience(t.u) {
		t.u.missed.Store(a.q.Clone())
		signal.Wake(a.f.silent)
	}
}

// reviveSkipped probes the skipped upstreams and reports whether there are any. It goes on without
// clients, since their queries would not find out.
func (f *Forwarder) reviveSkipped(ctx context.Context) (again bool) {
	for _, u := range f.routes.Load().upstreams() {
		missed := u.missed.Load()
		again = again || missed != nil
		if missed == nil || !u.probing.CompareAndSwap(false, true) {
			continue
		}
		answers := func(q *wire.Query) bool {
			ctx, stop := context.WithTimeout(ctx, reviveWait)
			defer stop()
			return f.probe(ctx, u, q) == nil
		}
		f.exchanges.Go(func() {
			defer u.probing.Store(false)
			// A server may hang on that one name, or on all names outside the site.
			if answers(wire.NewQuery([]byte{0}, dns.TypeNS)) || answers(missed) {
				u.recovered()
			}
		})
	}
	return again
}

// otherLinkMayKnow takes u's NXDOMAIN as final for its link, and reports whether a responsive
// server of another link is left. systemd-resolved, too, takes the first success of any link.
func (a *attempts) otherLinkMayKnow(u *upstream) bool {
	if a.g.links == nil {
		return false
	}
	for _, v := range a.ups {
		if a.g.links[v.addr.String()] == a.g.links[u.addr.String()] || a.g.skips(v) {
			a.refused[v] = true
		}
	}
	return slices.ContainsFunc(a.ups, func(v *upstream) bool { return !a.refused[v] })
}
