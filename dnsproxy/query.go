package dnsproxy

import (
	"context"
	"runtime/debug"
	"time"

	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// handle makes the reply to a packet in out; nil means that the client gets none. If later is set, the answer needs other
// hosts: the caller then calls respondLater with this plan.
func (s *Server) handle(q *wire.Query, raw, out []byte, c *counters) (reply []byte, later *resolve.Plan) {
	c.queries.Add(1)
	if q.TCP {
		c.tcp.Add(1)
	}
	what, rcode := q.Parse(raw)
	if what == wire.Drop || !validSource(q.Src) {
		c.dropped.Add(1)
		return nil, nil
	}
	set, now := s.resolver.Settings(), time.Now()
	unsure := s.identify(q, set)
	q.Limit = maxReply(q)
	switch {
	case !s.admits(q.Src.Addr()):
		return s.limited(q, s.refuse(q, out, c), out, now, c), nil
	case what == wire.Valid:
		rcode = unsupported(q)
	}
	if rcode != dns.RcodeSuccess {
		c.rcode(rcode)
		return s.limited(q, q.Fail(out, rcode, wire.NoEDE), out, now, c), nil
	}
	if q.Trailing {
		c.trailing.Add(1)
	}
	q.SetHash()
	q.OwnProject = s.resolver.MeansOwnProject(set, q)
	reply, from, later := s.local(q, set, unsure, out, now, c)
	if later != nil {
		return nil, later
	}
	s.queryLog.note(q, reply, from, now)
	return s.limited(q, reply, out, now, c), nil
}

// local responds from memory: with a stored response, from the forwarder's cache, or as the resolver decides. With later,
// other hosts have to be asked. unsure is as identify returns it.
func (s *Server) local(q *wire.Query, set *resolve.Settings, unsure bool, out []byte, now time.Time, c *counters) (reply []byte, from string, later *resolve.Plan) {
	if a := s.responses.Find(q); !unsure && a != nil && a.Fresh(&set.Settings, now) {
		c.zoneHits.Add(1)
		return s.send(q, a, out, now, c), "zone", nil
	}
	cacheFirst := !s.resolver.MayClaim(set, q)
	if cacheFirst {
		if reply := s.forwarder.Cached(q, out, now); reply != nil {
			s.noteForwarded(q, reply, now, c)
			return c.cacheHit(reply), "cache", nil
		}
	}
	p := s.resolver.Resolve(set, q)
	if unsure && s.resolver.NeedsClient(set, q, p) {
		return nil, "", new(resolve.Plan) // see forNewcomer
	}
	if a := p.Response(); a != nil {
		s.markLookup(q, a)
		s.responses.Keep(q, a, now)
		c.zoneMisses.Add(1)
		return s.send(q, a, out, now, c), "zone", nil
	}
	if f := p.Forwarding(); f != nil && !cacheFirst {
		s.markLookup(q, f.Fallback)
		if reply := s.cachedReply(q, f, out, now, c); reply != nil {
			return c.cacheHit(reply), "cache", nil
		}
	}
	return nil, "", new(p) // only a plan for later needs memory of its own
}

// cachedReply returns the reply to a forwarded query if no upstream has to be asked, or else nil.
func (s *Server) cachedReply(q *wire.Query, f *resolve.Forwarding, out []byte, now time.Time, c *counters) []byte {
	if f.Reply != nil {
		s.noteForwarded(q, f.Reply, now, c)
		return append(out, f.Reply...)
	}
	reply := s.forwarder.Cached(q, out, now)
	if reply == nil {
		return nil
	}
	s.noteForwarded(q, reply, now, c)
	return s.noteFallback(q, f, s.orFallback(q, f, reply, out), now, c)
}

// cacheHit counts and returns a reply from the forwarder's cache.
func (c *counters) cacheHit(reply []byte) []byte {
	c.cacheHits.Add(1)
	c.reply(reply)
	return reply
}

// unsupported is the rcode for a well-formed query that is not answered, or 0.
func unsupported(q *wire.Query) uint16 {
	switch {
	case q.EDNS && q.Version != 0:
		return dns.RcodeBadVers
	case q.Class != dns.ClassINET && q.Class != dns.ClassANY: // Java's JNDI queries in class ANY
		return dns.RcodeRefused
	case q.Type == dns.TypeAXFR, q.Type == dns.TypeIXFR:
		return dns.RcodeRefused
	}
	return dns.RcodeSuccess
}

// send writes a as the reply to q and counts it. nil is no reply.
func (s *Server) send(q *wire.Query, a *response.Response, out []byte, now time.Time, c *counters) []byte {
	if a.Rcode == dns.RcodeServerFailure && !q.TCP && s.resolver.LeftToRetry() {
		return nil
	}
	reply, cut := a.Write(q, out, uint32(now.Unix()))
	if cut {
		c.truncated.Add(1)
		if q.TCP && s.stats.cutLog.Allow(now, time.Minute) {
			s.log.Warn("answer is too large even for TCP, cut", "name", wire.NameText(q.Name()), "records", a.Count())
		}
	}
	c.rcode(a.Rcode)
	s.noteLookup(q, a, now, c)
	return reply
}

// respondLater answers a query that needs other hosts, and completes its plan. It blocks until there is a reply.
func (s *Server) respondLater(ctx context.Context, q *wire.Query, p *resolve.Plan, out []byte, c *counters) []byte {
	if p.Undecided() {
		if reply := s.forNewcomer(q, p, out, c); p.Undecided() {
			return reply
		}
	}
	began := time.Now()
	if p.Forwarding() == nil {
		if *p = s.resolver.Await(ctx, q, *p); p.Forwarding() != nil {
			s.markLookup(q, p.Forwarding().Fallback)
		}
	}
	switch f := p.Forwarding(); {
	case f == nil:
	case f.Reply != nil:
		s.fromUpstream(q, f.Reply, began, c)
		return append(out, f.Reply...)
	default:
		reply := s.orFallback(q, f, s.forwarder.Reply(ctx, f.Route, q, out), out)
		s.fromUpstream(q, reply, began, c)
		return s.noteFallback(q, f, reply, began, c)
	}
	a := p.Response()
	s.markLookup(q, a)
	s.responses.Keep(q, a, time.Now()) // last_known needs the table
	reply := s.send(q, a, out, time.Now(), c)
	s.stats.elsewhere.add(time.Since(began))
	s.queryLog.note(q, reply, "elsewhere", began)
	return reply
}

// orFallback replaces an upstream's failure by the local answer, if there is one. It replaces
// NXDOMAIN too, which clients would cache for long although a service may get the name at any time,
// and NODATA if the local answer has records.
func (s *Server) orFallback(q *wire.Query, f *resolve.Forwarding, reply, out []byte) []byte {
	rcode := reply[3] & 0xf
	hasData := wire.Get16(reply, answerCount) > 0 || wire.Get16(reply, 2)&wire.FlagTC != 0
	if f.Fallback == nil || (rcode == dns.RcodeSuccess && (hasData || f.Fallback.Count() == 0)) {
		return reply
	}
	now := time.Now()
	if rcode == dns.RcodeNameError { // routers send no SOA, without which the forwarder keeps nothing
		s.responses.Keep(q, f.Fallback, now)
	}
	reply, _ = f.Fallback.Write(q, out[:0], uint32(now.Unix()))
	return reply
}

// fromUpstream counts a reply of the forwarder.
func (s *Server) fromUpstream(q *wire.Query, reply []byte, began time.Time, c *counters) {
	c.reply(reply)
	if resolve.IsFailure(reply) {
		s.noteLoop(q, began)
	}
	s.noteForwarded(q, reply, began, c)
	s.stats.upstream.add(time.Since(began))
	s.queryLog.note(q, reply, "upstream", began)
}

// guard turns a panic while answering into SERVFAIL: one bad packet must not end the process.
func (s *Server) guard(q *wire.Query, out []byte, reply *[]byte, c *counters) {
	p := recover()
	if p == nil {
		return
	}
	c.panics.Add(1)
	if s.stats.panicLog.Allow(time.Now(), time.Minute) {
		s.log.Error("answering a question failed", "panic", p, "name", wire.NameText(q.Name()), "stack", string(debug.Stack()))
	}
	*reply = q.Fail(out[:0], dns.RcodeServerFailure, wire.NoEDE)
}
