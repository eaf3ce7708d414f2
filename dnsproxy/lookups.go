package dnsproxy

import (
	"time"

	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/lookups"

	"github.com/miekg/dns"
)

// Lookups returns the record of which clients have asked for which services.
func (s *Server) Lookups() *lookups.Table { return &s.lookups }

// markLookup works out what a new response means for the table, so that a cached one need not. a may be nil.
func (s *Server) markLookup(q *wire.Query, a *response.Response) {
	if a != nil && s.lookups.On() {
		s.resolver.MarkLookup(q, a)
	}
}

// records leaves out berth's own queries.
func (s *Server) records(q *wire.Query, c *counters) bool {
	return s.lookups.On() && c != s.inProcess && !q.Probe
}

// noteLookup counts a response of berth's own.
func (s *Server) noteLookup(q *wire.Query, a *response.Response, now time.Time, c *counters) {
	switch {
	case !s.records(q, c):
	case a.Lookup.Result != 0:
		s.lookups.Note(q.Src.Addr().Unmap(), q.Name(), a.Lookup, now, func() lookups.Subject {
			subject, _ := s.resolver.Subject(q, a)
			return subject
		})
	case a.Count() > 0:
		s.lookups.Resolved(q.Src.Addr().Unmap(), q.Name(), now)
	}
}

// answerCount is the offset of ANCOUNT in the header.
const answerCount = 6

// noteForwarded tells the table that a search list has led to an upstream's name.
func (s *Server) noteForwarded(q *wire.Query, reply []byte, now time.Time, c *counters) {
	if s.records(q, c) && wire.Get16(reply, answerCount) > 0 {
		s.lookups.Resolved(q.Src.Addr().Unmap(), q.Name(), now)
	}
}

// noteFallback counts a single label that the LAN does not know either. It returns reply.
func (s *Server) noteFallback(q *wire.Query, f *resolve.Forwarding, reply []byte, now time.Time, c *counters) []byte {
	if f.Fallback != nil && reply[3]&0xf == dns.RcodeNameError {
		s.noteLookup(q, f.Fallback, now, c)
	}
	return reply
}
