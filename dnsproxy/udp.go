package dnsproxy

import (
	"context"
	"time"

	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"
)

// serveUDP reads one socket until it is closed or stopped. It answers from local data and from the
// cache; askOthers takes the other queries.
func (s *Server) serveUDP(ctx context.Context, r *socket.Reader) {
	c, q := s.stats.reader(), &wire.Query{}
	r.Serve(s.forwarder.Lines(), func(b *socket.Batch, n int) {
		for i := range n {
			raw, src := b.Packet(i)
			q.Src = src
			out := b.Room()
			reply, later := s.handleGuarded(q, raw, out, c)
			if later != nil && !s.askOthers(ctx, q, later, b.Return(i), c) {
				reply = s.withoutSlot(q, later, out, c)
			}
			b.Reply(i, reply)
		}
	})
}

// handleGuarded is handle, with SERVFAIL after a panic.
func (s *Server) handleGuarded(q *wire.Query, raw, out []byte, c *counters) (reply []byte, later *resolve.Plan) {
	defer s.guard(q, out, &reply, c)
	return s.handle(q, raw, out, c)
}

// askOthers starts to answer a question that needs other hosts, and does not wait; false: too many questions wait already.
func (s *Server) askOthers(ctx context.Context, q *wire.Query, p *resolve.Plan, back socket.Return, c *counters) bool {
	own, began := q.Clone(), time.Now()
	held := s.admit(own, p, began, c)
	if held == nil {
		return false
	}
	send := func(reply []byte) {
		defer s.slots.free(held)
		if reply = s.limited(own, reply, nil, time.Now(), c); len(reply) > 0 {
			s.forwarder.Lines().Reply(back, reply)
		}
	}
	if f := p.Forwarding(); f != nil && f.Fallback == nil && s.forwarder.Ask(ctx, f.Route, own, func(reply []byte) {
		s.fromUpstream(own, reply, began, c)
		send(reply)
	}) {
		return true
	}
	s.later.Go(func() { send(s.laterGuarded(ctx, own, p, c)) })
	return true
}

// laterGuarded is respondLater, with SERVFAIL after a panic.
func (s *Server) laterGuarded(ctx context.Context, q *wire.Query, p *resolve.Plan, c *counters) (reply []byte) {
	out := make([]byte, 0, min(q.Limit, 4096))
	defer s.guard(q, out, &reply, c)
	return s.respondLater(ctx, q, p, out, c)
}
