package resolve

import (
	"context"

	"berth/dnsproxy/wire"
)

// Await returns a plan that has a response or a forwarding. It blocks while it waits for other hosts. It does not let the
// response of another datacenter or of an alias be stored, since no version covers those.
func (z *Resolver) Await(ctx context.Context, q *wire.Query, p Plan) Plan {
	p = z.settle(ctx, q, p)
	if o, ok := p.outcome.(*alias); ok {
		p.outcome = once(z.follow(ctx, q, o))
	}
	return p
}

// settle is Await, but does not follow an alias.
func (z *Resolver) settle(ctx context.Context, q *wire.Query, p Plan) Plan {
	for {
		switch o := p.outcome.(type) {
		case *inquiry:
			o.ask(ctx)
			p = o.plan(q)
		case *refresh:
			if !o.Wait(ctx) {
				return Plan{(&build{set: o.set}).servfail(wire.NoEDE), p.why}
			}
			p = z.plan(o.set, q)
		case *remoteQuery:
			source := p.source
			p = z.askRemote(ctx, q, o).onceIf(true)
			p.source = source
		default:
			return p
		}
	}
}

// GiveUp returns the plan for the case that no upstream responds. It does not block.
func (p Plan) GiveUp(q *wire.Query) Plan {
	if in, ok := p.outcome.(*inquiry); ok {
		in.gaveUp = true
		return in.plan(q)
	}
	return p
}
