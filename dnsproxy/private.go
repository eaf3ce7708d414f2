package dnsproxy

import (
	"bytes"
	"time"

	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// lanTimeout is how long a client waits for the LAN's upstreams before it gets the local answer.
// It allows for a second upstream, and is below the 2 s that `host install` gives to libc.
const lanTimeout = 1500 * time.Millisecond

// askLAN plans a name that public DNS must not see: a single label or a private reverse name.
// local is the answer if no upstream knows it, or if strict forbids asking.
func (b *build) askLAN(q *wire.Query, strict bool, local *response.Response) plan {
	rule, ok := b.set.site.privateRule(q.Name())
	if !ok || strict || q.Type == dns.TypeANY {
		return plan{answer: local}
	}
	p := b.forward(q, rule)
	if p.route != nil {
		p.fallback, p.route.Wait = local, lanTimeout
	}
	return p
}

// orElse plans the site's answer, or else that of the catalog.
func (p plan) orElse(catalog plan) plan {
	switch {
	case p.route != nil:
		p.fallback, p.route.Wait = catalog.answer, lanTimeout
	case p.answer != nil && p.answer.Count() == 0:
		return catalog
	}
	return p
}

// orFallback replaces an upstream's failure by the local answer, if the plan has one. It replaces
// NXDOMAIN too, which clients would cache for long although a service may get the name at any time,
// and NODATA if the local answer has records.
func (s *Server) orFallback(q *wire.Query, p *plan, reply, out []byte) []byte {
	rcode := reply[3] & 0xf
	hasData := wire.Get16(reply, answerCount) > 0 || wire.Get16(reply, 2)&wire.FlagTC != 0
	if p.fallback == nil || rcode == dns.RcodeSuccess && (hasData || p.fallback.Count() == 0) {
		return reply
	}
	now := time.Now()
	if rcode == dns.RcodeNameError { // routers send no SOA, without which the forwarder keeps nothing
		s.answers.Keep(q, p.fallback, now)
	}
	reply, _ = p.fallback.Write(q, out[:0], uint32(now.Unix()))
	return reply
}

// mayJoinCatalog reports whether a service may have got the name since it was forwarded. The
// catalog then comes before the forwarder's cache.
func mayJoinCatalog(q *wire.Query) bool {
	return q.Labels == 1 || bytes.HasSuffix(q.Name(), []byte("\x04arpa\x00"))
}
