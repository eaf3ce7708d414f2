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

// errSlow says that there is no answer yet; the question goes on.
var errSlow = errors.New("no answer yet")

// lookup gets the answer to q from upstreams. Clients that ask the same at the same time share one exchange.
// With a wait above 0 it returns errSlow after that time.
func (f *Forwarder) lookup(ctx context.Context, r Route, q *wire.Query, wait time.Duration) (*entry, error) {
	f.lastAsked.Store(f.cache.clock(time.Now()))
	g := f.groupFor(r, q)
	fl, first, ok := f.flights.join(q, g)
	if !ok {
		return nil, errBusy
	}
	if first {
		own := q.Clone()
		f.exchanges.Go(func() { f.fly(ctx, g, r, own, fl, nil) })
	} else if g.suspicious(q) {
		signal.Wake(f.probes.wake)
	}
	var slow <-chan time.Time
	if wait > 0 {
		t := time.NewTimer(wait)
		defer t.Stop()
		slow = t.C
	}
	select {
	case <-fl.done:
		return fl.entry, fl.err
	case <-slow:
		return nil, errSlow
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// fly asks the upstreams for all clients of a flight; one of them may be asked already, by o. A panic ends the flight too:
// the clients must not hang.
func (f *Forwarder) fly(ctx context.Context, g *group, r Route, q *wire.Query, fl *flight, o *opening) {
	err := errUpstreams
	var e *entry
	defer func() {
		if p := recover(); p != nil {
			f.log.Error("forwarding failed", "panic", p, "name", wire.NameText(q.Name()))
		}
		f.flights.land(q, g, fl, e, err)
	}()
	if e, err = f.ask(ctx, g, r, q, fl, o); err == nil {
		e = f.accept(g, r, q, e)
	} else if ctx.Err() == nil && slices.Equal(g.ups, f.groupFor(r, q).ups) { // new upstreams get their own chance
		f.cache.putFailure(q, failureCode(err), time.Now())
		f.suspectDomainLoop(q)
	}
}

// accept keeps an answer, and returns it as clients may see it.
func (f *Forwarder) accept(g *group, r Route, q *wire.Query, e *entry) *entry {
	e = f.permitted(r, q, e)
	f.cache.put(q, e, time.Now())
	f.answersAgain(g)
	return e
}

// permitted is e as clients may see it.
func (f *Forwarder) permitted(r Route, q *wire.Query, e *entry) *entry {
	mode := f.routes.Load().rebindMode(r.Rule)
	if r.Filter != nil || mode != RebindOff { // they check only ANSWER
		e.dropAdditional()
	}
	if r.Filter != nil {
		e = f.filtered(r.Filter, q, e)
	}
	if e.rebinds(mode) {
		if f.rebindLog.Allow(time.Now(), time.Minute) {
			f.log.Warn("removed addresses of this host or its network from the answer for a public name; "+
				"if that is right, name the domain in dns_config.upstreams, with server #, or change dns_config.stop_rebind", "name", wire.NameText(q.Name()))
		}
		return &entry{key: e.key, do: e.do, cd: e.cd, ede: dns.ExtendedErrorCodeBlocked} // NODATA: the name may have harmless addresses of another type
	}
	if e.rcode == dns.RcodeNameError && r.Exists {
		e.rcode, e.ad = dns.RcodeSuccess, false // not what the upstream has validated
	}
	return e
}
