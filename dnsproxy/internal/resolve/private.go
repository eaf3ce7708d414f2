package resolve

import (
	"bytes"
	"net/netip"
	"time"

	"berth"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// LANTimeout is how long a client waits for the LAN's upstreams before it gets the local answer.
// It allows for a second upstream, and is below the 2 s that `host install` gives to libc.
const LANTimeout = 1500 * time.Millisecond

// askLAN plans a name that public DNS must not see: a single label or a private reverse name.
// local is the answer if no upstream knows it, or if strict forbids asking.
func (r *request) askLAN(strict bool, local *response.Response) Plan {
	rule, ok := r.set.site.privateRule(r.q.Name())
	if !ok || strict || r.q.Type == dns.TypeANY {
		return Plan{local, why{lack: lacksUpstream}}
	}
	p := r.forward(rule)
	if f := p.Forwarding(); f != nil {
		f.Fallback, f.Wait = local, LANTimeout
	}
	return p
}

// orElse plans the site's reverse name, or else the catalog's, which may be nil.
func (p Plan) orElse(catalog *response.Response) Plan {
	switch a, f := p.Response(), p.Forwarding(); {
	case catalog == nil:
	case f != nil:
		f.Fallback, f.Wait = catalog, LANTimeout
	case a != nil && a.Count() == 0:
		return Plan{catalog, why{source: berth.FromReverse}}
	}
	return p
}

// mayJoinCatalog reports whether a service may have got the name since it was forwarded. The
// catalog then comes before the forwarder's cache.
func mayJoinCatalog(q *wire.Query) bool {
	host := hostOf(q)
	isSingleLabel := len(host) == int(host[0])+2
	return isSingleLabel || bytes.HasSuffix(q.Name(), []byte("\x04arpa\x00"))
}

// specialNames are not forwarded (RFC 6761, 7686, 9462), except for .local where the site uses it.
var specialNames = []domain{
	newDomain("localhost"), newDomain("invalid"), newDomain("onion"), newDomain("local"), newDomain("resolver.arpa"),
}

// fromSpecialNames claims specialNames. localhost and all names below it are this host.
func fromSpecialNames(r *request) (Plan, bool) {
	special, at := zoneOf(specialNames, r.q.Name())
	if special == nil {
		return Plan{}, false
	}
	if site, _ := zoneOf(r.set.site.rules, r.q.Name()); site != nil && special.text == "local" {
		return r.forward(site.index).matching(site.text), true
	}
	r.apex = at
	if special.text == "localhost" {
		return respond(r.address(r.set.nodeTTL, netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback())), true
	}
	return respond(r.local(at == 0)).matching(special.text), true
}
