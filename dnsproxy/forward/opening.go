package forward

import (
	"context"
	"sync/atomic"
	"time"

	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"
)

// opening is the first try for a question. If the upstream answers at once, as most do, the client has its reply from the
// goroutine that reads all lines. Otherwise a goroutine of its own goes on from here.
type opening struct {
	f     *Forwarder
	ctx   context.Context // of a goroutine that goes on
	g     *group
	r     Route
	fl    *flight
	ups   []*upstream // in the order to ask them; the first one is asked
	try   *try
	taken atomic.Bool // by the answer, or by the timer
	reply func([]byte)
}

// Ask is Reply without blocking: another goroutine calls reply. If the result is false, Ask has done nothing, and the caller
// uses Reply: the same question is under way, there is an expired answer to fall back on, or one upstream alone is not
// likely to answer.
func (f *Forwarder) Ask(ctx context.Context, r Route, q *wire.Query, reply func([]byte)) bool {
	g, now := f.groupFor(r, q), time.Now()
	if g.policy == PolicyAll || g.links != nil || f.cache.find(q) != nil {
		return false
	}
	ups := g.order(now)
	if len(ups) == 0 || ups[0].silent() {
		return false
	}
	fl := f.flights.begin(q, g)
	if fl == nil {
		return false
	}
	f.forwarded.Add(1)
	f.lastAsked.Store(f.cache.clock(now))
	f.exchanges.Add(1)
	u := ups[0]
	u.inFlight.Add(1)
	o := &opening{f: f, ctx: ctx, g: g, r: r, fl: fl, ups: ups, reply: reply}
	o.try = f.firstTry(u, q)
	o.try.done = o.answered
	o.try.send()
	f.flights.await(o, now.Add(min(g.patience(u), f.resendAfter()))) // only now, because goOn uses the socket that send opens
	return true
}

// Lines are the sockets to the upstreams. Replies from Ask that are sent through them leave in batches.
func (f *Forwarder) Lines() *socket.Lines { return f.lines }

// late ends the wait for the first upstream alone.
func (o *opening) late() {
	if o.taken.CompareAndSwap(false, true) {
		o.goOn()
	}
}

// answered takes the outcome of the try.
func (o *opening) answered(out outcome) {
	if !o.taken.CompareAndSwap(false, true) {
		o.try.came <- out
		return
	}
	e, reply, err := o.finish(out)
	if err != nil {
		o.try.came <- out
		o.goOn()
		return
	}
	o.try.u.inFlight.Add(-1)
	o.f.flights.land(o.try.q, o.g, o.fl, e, nil)
	o.reply(reply)
	o.f.exchanges.Done()
}

// finish makes the reply from an answer that needs nothing else. A panic is an error: it must not end the reader of all lines.
func (o *opening) finish(out outcome) (e *entry, reply []byte, err error) {
	defer o.try.guard(&err)
	if !out.whole() {
		return nil, nil, errUpstreams
	}
	if e, err = o.try.entry(out.response); err != nil {
		return nil, nil, err
	}
	if !o.g.settles(e) {
		return nil, nil, errUpstreams
	}
	o.try.finished(nil, time.Now())
	e = o.f.accept(o.g, o.r, o.try.q, e)
	return e, o.f.replyFresh(e, o.try.q, make([]byte, 0, o.try.q.End()+len(e.body)+wire.OptLen)), nil
}

// goOn lets a goroutine wait for the outcome of the try and ask other upstreams.
func (o *opening) goOn() {
	o.try.u.inFlight.Add(-1)
	o.f.flights.prepare(o.fl)
	go func() {
		defer o.f.exchanges.Done()
		o.f.fly(o.ctx, o.g, o.r, o.try.q, o.fl, o)
		reply, err := o.landed()
		if err != nil {
			reply = o.f.replyFailure(err, o.try.q, nil)
		}
		o.reply(reply)
	}()
}

// landed makes the reply from what the flight has brought.
func (o *opening) landed() (reply []byte, err error) {
	if o.fl.err != nil {
		return nil, o.fl.err
	}
	defer o.try.guard(&err)
	return o.f.replyFresh(o.fl.entry, o.try.q, nil), nil
}
