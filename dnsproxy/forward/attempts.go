package forward

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"berth/dnsproxy/wire"
)

type result struct {
	u   *upstream
	e   *entry
	err error
}

// attempts are what is done to answer one question.
type attempts struct {
	f     *Forwarder
	g     *group
	q     *wire.Query
	ups   []*upstream
	began time.Time

	next    int
	limit   int
	pending int
	resumed bool // resume has made its attempt
	results chan result

	ended   map[*upstream]bool   // an attempt has ended, in whatever way
	spent   map[*upstream]bool   // asking again is useless
	held    map[*upstream]*entry // answers, until winner takes one
	partial *entry               // serves if no upstream has a better answer
	failure error                // the last one
}

// ask sends q to the upstreams of g in order. The next one is asked when one fails or is slow, and when a client
// asks again. The first acceptable answer wins, except in an ordered group.
func (f *Forwarder) ask(ctx context.Context, g *group, r Route, q *wire.Query, fl *flight, o *opening) (*entry, error) {
	a := &attempts{
		f: f, g: g, q: q, began: time.Now(),
		ended: map[*upstream]bool{}, spent: map[*upstream]bool{}, held: map[*upstream]*entry{},
	}
	if o != nil {
		a.began, a.ups = o.try.began, o.ups
	} else if a.ups = g.order(a.began); len(a.ups) == 0 {
		return nil, errNoneLeft
	}
	ctx, stop := context.WithDeadline(ctx, a.began.Add(f.routes.Load().cfg.Timeout))
	defer stop()
	ctx, end := context.WithCancelCause(ctx)
	defer end(g.lostRace())
	a.limit = min(max(2*len(a.ups), 3), 8)
	a.results = make(chan result, a.limit+1)
	timer := time.NewTimer(a.startFirst(ctx, o))
	defer timer.Stop()
	for g.policy == PolicyAll && a.next < min(len(a.ups), a.limit) {
		a.startNext(ctx)
	}
	for {
		var recheck <-chan time.Time
		if len(a.held) > 0 {
			recheck = time.After(recheckEvery)
		}
		select {
		case <-timer.C:
			timer.Reset(a.startNext(ctx))
		case <-fl.repeated:
			timer.Reset(0)
		case <-fl.resume:
			a.resume(ctx)
		case <-fl.abandoned:
			end(errAbandoned)
		case <-recheck:
		case result := <-a.results:
			if pause, failed := a.take(result); failed {
				timer.Reset(pause)
			}
		case <-ctx.Done():
			for a.pending > 0 {
				a.take(<-a.results) // that the upstreams are silent is known before the client asks again
			}
			return a.outcome()
		}
		if e := a.winner(r.Wait == 0 || time.Since(a.began) < r.Wait-holdMargin); e != nil {
			return e, nil
		}
		if a.exhausted() {
			return a.outcome()
		}
	}
}

// take records a result, and returns the pause before the next attempt if it does not settle the question.
func (a *attempts) take(r result) (pause time.Duration, failed bool) {
	a.pending--
	a.ended[r.u] = true
	if r.err == nil && !a.g.settles(r.e) {
		a.partial, r.err = r.e, errRcode
	}
	if r.err == nil {
		a.hold(r.u, r.e)
		return 0, a.g.links != nil
	}
	a.failure = r.err
	if errors.Is(r.err, errRcode) {
		a.spent[r.u] = true
	} else if a.next >= len(a.ups) {
		return 100 * time.Millisecond, true // a network error, and all upstreams were asked once
	}
	return 0, true
}

// exhausted reports whether no further result can come.
func (a *attempts) exhausted() bool {
	return a.pending == 0 && (a.next >= a.limit || !slices.ContainsFunc(a.ups, func(u *upstream) bool { return !a.spent[u] }))
}

// outcome is the best that the attempts have brought.
func (a *attempts) outcome() (*entry, error) {
	if e := cmp.Or(a.winner(false), a.partial); e != nil {
		return e, nil
	}
	return nil, cmp.Or(a.failure, errUpstreams)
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
		if a.spent[u] {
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
		a.results <- result{t.u, e, err}
	})
}

// resume asks an upstream that has just come back, once and beyond the limit.
func (a *attempts) resume(ctx context.Context) {
	for _, u := range a.ups {
		if !u.silent() && !a.spent[u] && !a.resumed {
			a.resumed = true
			a.start(ctx, u)
		}
	}
}
