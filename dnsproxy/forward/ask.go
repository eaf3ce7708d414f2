package forward

import (
	"context"
	"errors"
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
	g := f.routes.Load().group(r.Rule)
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
	defer g.busy.Add(-1)
	if o == nil && int(g.busy.Add(1)) > f.perGroup && len(f.routes.Load().domains) > 0 { // an opening is counted already
		err = errBusy
		return
	}
	if e, err = f.ask(ctx, g, q, fl, o); err == nil {
		e = f.accept(g, r, q, e)
	} else if ctx.Err() == nil {
		f.cache.putFailure(q, failureCode(err), time.Now())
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
	if r.Filter != nil {
		e = f.filtered(r.Filter, q, e)
	}
	if e.rebinds(f.routes.Load().rebindMode(r.Rule)) {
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

type result struct {
	u   *upstream
	e   *entry
	err error
}

// attempts are what is done to answer one question.
type attempts struct {
	f       *Forwarder
	g       *group
	q       *wire.Query
	ups     []*upstream
	refused map[*upstream]bool // said that they cannot answer
	next    int
	limit   int
	pending int
	resumed bool // resume has made its attempt
	results chan result
}

// ask sends q to the upstreams of g in order. The next one is asked when one fails or is slow, and when a client
// asks again; the first acceptable answer wins.
func (f *Forwarder) ask(ctx context.Context, g *group, q *wire.Query, fl *flight, o *opening) (*entry, error) {
	began := time.Now()
	if o != nil {
		began = o.try.began
	}
	ctx, stop := context.WithDeadline(ctx, began.Add(f.routes.Load().cfg.Timeout))
	defer stop()
	ctx, answered := context.WithCancelCause(ctx)
	defer answered(errAnswered)
	a := &attempts{f: f, g: g, q: q, refused: map[*upstream]bool{}}
	if o != nil {
		a.ups = o.ups
	} else if a.ups = g.order(began); len(a.ups) == 0 {
		return nil, errNoneLeft
	}
	a.limit = min(max(2*len(a.ups), 3), 8)
	a.results = make(chan result, a.limit+1)
	timer := time.NewTimer(a.startFirst(ctx, o))
	defer timer.Stop()
	if g.policy == PolicyAll {
		for a.next < min(len(a.ups), a.limit) {
			a.startNext(ctx)
		}
	}
	var last error
	var partial *entry // serves if no upstream has the whole answer
	for {
		select {
		case <-timer.C:
			timer.Reset(a.startNext(ctx))
			if a.pending == 0 && partial != nil { // the turns that were left were those of refusers
				return partial, nil
			}
		case <-fl.repeated:
			timer.Reset(0)
		case <-fl.resume:
			a.resume(ctx)
		case r := <-a.results:
			if r.err == nil && r.e.cutOff {
				partial, r.err = r.e, errNoTCP
			}
			if r.err == nil && r.e.rcode == dns.RcodeNameError && a.otherLinkMayKnow(r.u) {
				partial, r.err = r.e, errRcode
			}
			if r.err == nil {
				return r.e, nil
			}
			last = r.err
			pause, more := a.failed(r)
			if !more && partial != nil {
				return partial, nil
			}
			if !more {
				return nil, last
			}
			timer.Reset(pause)
		case <-ctx.Done():
			for ; a.pending > 0; a.pending-- {
				<-a.results // that the upstreams are silent is known before the client asks again
			}
			if partial != nil {
				return partial, nil
			}
			if last == nil {
				last = errUpstreams
			}
			return nil, last
		}
	}
}

// startFirst is startNext, or goes on with the try that o has made.
func (a *attempts) startFirst(ctx context.Context, o *opening) time.Duration {
	if o == nil {
		return a.startNext(ctx)
	}
	a.next = 1
	a.follow(ctx, o.try)
	return max(0, a.g.patience(o.try.u)-time.Since(o.try.began))
}

// startNext starts the next attempt, if there is one, and returns how long to wait for it.
func (a *attempts) startNext(ctx context.Context) time.Duration {
	for a.next < a.limit {
		u := a.ups[a.next%len(a.ups)]
		a.next++
		if a.refused[u] {
			continue
		}
		a.start(ctx, u)
		return a.g.patience(u)
	}
	return time.Hour
}

func (a *attempts) start(ctx context.Context, u *upstream) {
	t := a.f.firstTry(u, a.q)
	t.send()
	a.follow(ctx, t)
}

// follow waits for the answer to a try that has been sent.
func (a *attempts) follow(ctx context.Context, t *try) {
	a.pending++
	a.f.exchanges.Go(func() {
		e, err := a.f.exchange(ctx, t)
		a.noteMiss(t, err)
		a.results <- result{t.u, e, err}
	})
}

// failed returns the pause before the next attempt; false: no attempt is left.
func (a *attempts) failed(r result) (pause time.Duration, more bool) {
	a.pending--
	refused := errors.Is(r.err, errRcode)
	if refused {
		a.refused[r.u] = true
	}
	switch {
	case a.pending == 0 && (a.next >= a.limit || len(a.refused) == len(a.ups)):
		return 0, false
	case a.next < len(a.ups) || refused:
		return 0, true
	}
	return 100 * time.Millisecond, true // a network error, and all upstreams were asked once
}

// resume asks an upstream that has just come back, once and beyond the limit.
func (a *attempts) resume(ctx context.Context) {
	for _, u := range a.ups {
		if !u.silent.Load() && !a.refused[u] && !a.resumed {
			a.resumed = true
			a.start(ctx, u)
		}
	}
}
