package forward

import (
	"context"
	"crypto/rand"
	"net/netip"
	"slices"
	"sync"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/signal"

	"github.com/miekg/dns"
)

// An upstream may forward only a shared domain to this server. It may also have records of its own there, so it still
// gets the queries of other clients. Only those that come from it are not sent back.

// domainProbe asks an upstream for a random name in a shared domain.
type domainProbe struct {
	d *sharedDomain
	u *upstream
}

// findDomainLoops probes the upstreams of each shared domain.
func (f *Forwarder) findDomainLoops(ctx context.Context) {
	for _, d := range f.sharedDomains() {
		q := d.randomQuery()
		if q == nil {
			continue
		}
		var round sync.WaitGroup
		if route, ok := f.route(q); ok {
			for _, u := range f.routes.Load().group(route.Rule).ups {
				round.Go(func() { f.probeDomain(ctx, d, u) })
			}
		}
		round.Wait()
	}
}

// randomQuery returns nil if the domain is too long for it.
func (d *sharedDomain) randomQuery() *wire.Query {
	name, ok := wire.PackName(rand.Text() + "." + d.name)
	if !ok {
		return nil
	}
	return wire.NewQuery(name, dns.TypeTXT)
}

func (f *Forwarder) probeDomain(ctx context.Context, d *sharedDomain, u *upstream) {
	select {
	case f.probes.turns <- struct{}{}:
		defer func() { <-f.probes.turns }()
	case <-ctx.Done():
		return
	}
	ctx, stop := context.WithTimeout(ctx, probeWait)
	defer stop()
	q := d.randomQuery()
	f.probes.inDomains.Store(string(q.Name()), domainProbe{d, u})
	err := f.probe(ctx, u, q, form{})
	if _, stayedAway := f.probes.inDomains.LoadAndDelete(string(q.Name())); stayedAway && err == nil {
		d.loops.Delete(u.addr)
	}
}

// cameBackInDomain is CameBack for a domainProbe.
func (f *Forwarder) cameBackInDomain(q *wire.Query) bool {
	if f.domainOf(q) == nil {
		return false
	}
	sent, _ := f.probes.inDomains.LoadAndDelete(string(q.Name()))
	p, ok := sent.(domainProbe)
	if !ok {
		return false
	}
	if _, known := p.d.loops.Swap(p.u.addr, q.Src.Addr()); !known {
		f.log.Info("upstream forwards a domain to this host, and does not get those queries back",
			"upstream", p.u.addr.String(), "domain", p.d.name)
		signal.Wake(f.probes.wake)
	}
	return true
}

// suspectDomainLoop probes again after q has failed: a router is often set up after the domain was added.
func (f *Forwarder) suspectDomainLoop(q *wire.Query) {
	if d := f.domainOf(q); d != nil && d.suspected.Allow(time.Now(), deadAfter) {
		signal.Wake(f.probes.wake)
	}
}

// backFrom returns the address from which u sends the domain's queries here, if it does.
func (d *sharedDomain) backFrom(u *upstream) (netip.Addr, bool) {
	value, _ := d.loops.Load(u.addr)
	from, ok := value.(netip.Addr)
	return from, ok
}

// groupFor returns the upstreams of a route without those that have forwarded q here.
func (f *Forwarder) groupFor(r Route, q *wire.Query) *group {
	g, d := f.routes.Load().group(r.Rule), f.domainOf(q)
	sentIt := func(u *upstream) bool {
		from, loops := d.backFrom(u)
		return loops && q.Src.Addr() == from
	}
	if d == nil || !slices.ContainsFunc(g.ups, sentIt) {
		return g
	}
	return &group{
		id:  Default - 2 - g.id, // no rule has it, so q does not wait for the very query that has caused it
		ups: slices.DeleteFunc(slices.Clone(g.ups), sentIt),

		policy: PolicySequential, shared: true, ordered: g.ordered, links: g.links,
	}
}

// DomainLoop returns the shared domain of q and the route's upstreams if all of them forward that domain to this server.
func (f *Forwarder) DomainLoop(r Route, q *wire.Query) (domain string, upstreams []string) {
	g, d := f.routes.Load().group(r.Rule), f.domainOf(q)
	if d == nil || len(g.ups) == 0 {
		return "", nil
	}
	for _, u := range g.ups {
		if _, loops := d.backFrom(u); !loops {
			return "", nil
		}
	}
	return d.name, g.text()
}
