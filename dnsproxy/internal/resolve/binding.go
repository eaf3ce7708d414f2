package resolve

import (
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// isBinding reports whether a query is for a service binding, which is an HTTPS or SVCB record (RFC 9460).
func isBinding(q *wire.Query) bool { return q.Type == dns.TypeHTTPS || q.Type == dns.TypeSVCB }

// hostOf returns the name of a query. For a binding it drops the port and the scheme, as in _8080._https.shop.example.com.
func hostOf(q *wire.Query) []byte {
	name := q.Name()
	for isBinding(q) && len(name) > 1 && name[1] == '_' {
		name = name[1+name[0]:]
	}
	return name
}

// withoutPublicBinding returns NODATA in place of a plan that forwards the query for a binding, if berth gives the host its
// address. The upstreams' record describes the server at their address, and would send a client there or make it use TLS.
func (in *inquiry) withoutPublicBinding(q *wire.Query, p Plan) Plan {
	if p.Forwarding() == nil {
		return p
	}
	for _, family := range []uint16{dns.TypeA, dns.TypeAAAA} {
		address := in.addressOfHost(q, family)
		if _, pending := address.outcome.(*refresh); pending {
			return address
		}
		if address.isOwnAddress() {
			a, basis := in.build(q).nodata(), address.Response()
			a.Brief, a.Once = in.brief, basis != nil && basis.Once
			address.outcome, address.lack = a, lacksBinding
			return address
		}
	}
	return p
}

// addressOfHost plans the query by which the client would get an address of the host that a binding is for.
func (in *inquiry) addressOfHost(q *wire.Query, family uint16) Plan {
	sub := q.About(hostOf(q), family)
	sub.OwnProject = q.OwnProject
	switch {
	case in.resolver.hosts.addedAt(sub.Name()) == 0:
		return in.within(hostScope{}, sub)
	case sub.Labels == q.Labels: // a CNAME at the host is in the response for the binding too, and is followed there
		return in.address(sub)
	}
	return in.withLocalTargets(sub, in.address(sub))
}

// isOwnAddress reports whether the plan of an address query has berth's own records, or is for a container without any.
func (p Plan) isOwnAddress() bool {
	if p.Route() != nil || p.aliasOf != "" {
		return false
	}
	hasLocalTarget := p.forwarded != nil
	return p.hasRecords() || p.isHostName() || hasLocalTarget
}
