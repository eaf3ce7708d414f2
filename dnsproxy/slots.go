package dnsproxy

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// stuckAfter is how long a query must have waited before it gives way to another one.
const stuckAfter = 500 * time.Millisecond

// noRule is the destination of queries that are not simply forwarded, such as those for other datacenters.
const noRule = forward.Default - 1

// slots limits the queries that wait for other hosts, so that a dead destination costs only its own names:
//
//   - A client has its limit for each destination, which is a rule's set of upstreams.
//   - Among several destinations, none gets more slots than are still free.
//   - At a client's limit, a stuck query gives way to a new one, since a dead server may also be behind a live upstream.
//     Half of the client's queries are exempt, or an upstream that is merely slow would get none finished.
type slots struct {
	mu        sync.Mutex // guards what follows, and taken of each reservation
	max, each int
	used      int
	byRule    map[int]int
	accounts  map[accountKey]account
}

type accountKey struct {
	client netip.Addr
	rule   int
}

type account struct {
	used     int
	yielding []*reservation // those that may have to give way, the oldest first
}

// reservation is the slot of one waiting query.
type reservation struct {
	accountKey
	q     *wire.Query
	since time.Time
	taken bool
}

func (s *slots) init(limit, each int) {
	s.max, s.each, s.byRule, s.accounts = limit, each, map[int]int{}, map[accountKey]account{}
}

// take reserves a slot, or returns nil. shared says that there are other destinations. ousted, if not nil, has lost its slot.
func (s *slots) take(q *wire.Query, rule int, shared bool, now time.Time) (own, ousted *reservation) {
	key := accountKey{q.Src.Addr(), rule}
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.accounts[key]
	if free := s.max - s.used; a.used >= s.each || free <= 0 || shared && s.byRule[rule] >= free {
		if len(a.yielding) == 0 || now.Sub(a.yielding[0].since) < stuckAfter {
			return nil, nil
		}
		ousted = a.yielding[0]
		s.release(ousted)
		a = s.accounts[key]
	}
	own = &reservation{key, q, now, true}
	if exempt := a.used - len(a.yielding); 2*exempt >= s.each && rule != noRule {
		a.yielding = append(a.yielding, own)
	}
	a.used++
	s.accounts[key] = a
	s.byRule[rule]++
	s.used++
	return own, ousted
}

// free gives a slot back, unless it was lost.
func (s *slots) free(own *reservation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if own.taken {
		s.release(own)
	}
}

// release needs mu.
func (s *slots) release(own *reservation) {
	own.taken = false
	s.used--
	s.byRule[own.rule]--
	a := s.accounts[own.accountKey]
	if a.used--; a.used == 0 {
		delete(s.accounts, own.accountKey)
		return
	}
	if i := slices.Index(a.yielding, own); i >= 0 {
		a.yielding = slices.Delete(a.yielding, i, i+1)
	}
	s.accounts[own.accountKey] = a
}

// inUse is how many slots are taken.
func (s *slots) inUse() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// admit returns a slot for q, or nil if too many queries wait. q must stay valid until the slot is freed.
func (s *Server) admit(q *wire.Query, p *resolve.Plan, now time.Time, c *counters) *reservation {
	rule, route := noRule, p.Route()
	if route != nil {
		rule = route.Rule
	}
	own, ousted := s.slots.take(q, rule, s.resolver.Settings().ManyRoutes, now)
	if own == nil || ousted != nil {
		c.shed.Add(1)
	}
	if ousted != nil {
		s.forwarder.Abandon(*route, ousted.q)
	}
	return own
}

// withoutSlot makes the reply that q would get if the other hosts failed.
func (s *Server) withoutSlot(q *wire.Query, p *resolve.Plan, out []byte, c *counters) (reply []byte) {
	if p.Undecided() {
		*p = s.resolver.Resolve(s.resolver.Settings(), q)
	}
	if *p = p.GiveUp(q); p.Response() != nil {
		return s.send(q, p.Response(), out, time.Now(), c)
	}
	f := p.Forwarding()
	if f != nil {
		reply = s.forwarder.Stale(q, out)
	}
	if reply == nil {
		reply = q.Fail(out, dns.RcodeServerFailure, wire.NoEDE)
	}
	if f != nil {
		reply = s.orFallback(q, f, reply, out)
	}
	c.reply(reply)
	return reply
}
