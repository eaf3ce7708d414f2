package resolve

import (
	"slices"
	"time"

	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// byType shares out a name below an added domain: containers have its address, and the upstreams its other records.
func (in *inquiry) byType(q *wire.Query) Plan {
	switch q.Type {
	case dns.TypeA, dns.TypeAAAA, dns.TypeANY:
		return in.address(q)
	case dns.TypeHTTPS, dns.TypeSVCB:
		return in.withoutPublicBinding(q, in.address(q))
	case dns.TypeSRV:
		return in.srv(q)
	}
	p := in.within(hostScope{none: true}, q)
	_, labels := cutSRVService(wire.SplitName(q.Name()))
	if isAttribute(labels, q.Type) || !in.address(q.About(q.Name(), dns.TypeA)).isHostName() {
		return p
	}
	route := p.Route()
	if p.missing() || (route != nil && in.set.forwardsNothing()) {
		return Plan{in.build(q).nodata(), p.why}
	}
	if route != nil {
		r := in.response(route, q)
		if r != nil && (r.Rcode == dns.RcodeNameError || slices.ContainsFunc(r.Answer, isCNAME)) {
			return Plan{once(in.besideAddress(q, r)), p.why}
		}
	}
	return p
}

// srv prefers the upstreams' records to SERVFAIL while no catalog says which SRV names the instances serve.
func (in *inquiry) srv(q *wire.Query) Plan {
	p := in.address(q)
	if !p.isHostName() || in.resolver.hasCatalog() {
		return p
	}
	if rest := in.within(hostScope{none: true}, q); rest.Route() != nil {
		r := in.response(rest.Route(), q)
		if r != nil && len(r.Answer) > 0 && r.Answer[0].Type == dns.TypeSRV {
			return rest
		}
	}
	return p
}

// denialWait is short because it only decides between NXDOMAIN and NODATA.
const denialWait = 200 * time.Millisecond

// deniedElsewhere reports whether the name of q is known to have no records but a container's. Any type would tell.
func (in *inquiry) deniedElsewhere(q *wire.Query) bool {
	sub := q.About(q.Name(), dns.TypeMX)
	p := in.within(hostScope{none: true}, sub)
	route := p.Route()
	switch {
	case route == nil:
		return p.missing()
	case in.set.forwardsNothing():
		return true
	}
	route.Wait = denialWait
	r := in.response(route, sub)
	return r != nil && r.Rcode == dns.RcodeNameError
}

func isCNAME(rr records.Record) bool { return rr.Type == dns.TypeCNAME }

func recordOf(rr records.Record) response.Record {
	return response.Record{Owner: []byte(rr.Owner), Body: rr.AppendBody(nil)}
}

func (in *inquiry) build(q *wire.Query) *build {
	return &build{set: in.set, qtype: q.Type, zone: in.set.domain, at: -1, apex: in.resolver.hosts.addedAt(q.Name())}
}

// besideAddress rewrites an upstream's NXDOMAIN or CNAME for a container's name, since caches would apply either to the
// address too. The name gets the records of the CNAME's target, except those that would make it a zone.
func (in *inquiry) besideAddress(q *wire.Query, r *records.Response) *response.Response {
	a := in.build(q).nodata()
	a.Authoritative, a.RetryTCP = false, r.Truncated() && !q.TCP
	inherits := !slices.Contains([]uint16{dns.TypeCNAME, dns.TypeSOA, dns.TypeNS, dns.TypeDS, dns.TypeDNSKEY}, q.Type)
	for _, rr := range r.Answer {
		if rr.Type == q.Type && inherits {
			a.SOA, a.Records = nil, append(a.Records, response.Record{Body: rr.AppendBody(nil)})
		}
	}
	for _, rr := range r.Authority {
		if _, above := wire.Suffix(q.Name(), []byte(records.Lower(rr.Owner))); above && rr.Type == dns.TypeSOA {
			a.SOA, a.Authority = nil, []response.Record{recordOf(rr)}
		}
	}
	return a
}

// withLocalTargets ends a forwarded chain of CNAMEs at the first name below an added domain that this server answers.
func (in *inquiry) withLocalTargets(q *wire.Query, p Plan) Plan {
	if p.Route() == nil {
		return p
	}
	r := in.response(p.Route(), q)
	if r == nil || q.Type == dns.TypeCNAME || q.Type == dns.TypeANY {
		return p
	}
	p.forwarded = p.Forwarding()
	var chain []response.Record
	for _, rr := range matching(r.Answer, isCNAME) {
		chain = append(chain, recordOf(rr))
		target := q.About([]byte(rr.Target()), q.Type)
		if in.resolver.hosts.addedAt(target.Name()) == 0 || in.targets == 4*maxChain { // CNAMEs may form a circle
			continue
		}
		in.targets++
		keep := func() Plan {
			p.outcome, p.aliasOf = once(in.besideAddress(q, r)), dotted(target.Name())
			return p
		}
		if in.keepsAddress(q, target) {
			return keep()
		}
		switch local := in.byType(target); {
		case !local.isAlias() && (local.Response() == nil || local.missing()):
		case in.within(hostScope{proposals: true}, q).isHostName(): // no proxy has served this name, so it keeps its address
			return keep()
		case local.isAlias():
			return Plan{&alias{in.build(q), dotted(target.Name()), rr.TTL}, p.why}
		case local.Response().Rcode != dns.RcodeSuccess:
			return local
		default:
			a := in.build(q).nodata()
			a.Authoritative, a.Records, a.Lead = false, chain, len(chain)
			if a.Take(local.Response(), target.Name()); local.hasRecords() {
				a.SOA = nil
			}
			return Plan{once(a), p.why}
		}
	}
	return p
}

// keepsAddress reports whether the upstreams have an address for the alias of q, whose target a proof has taken. That proxy
// has not served the alias.
func (in *inquiry) keepsAddress(q, target *wire.Query) bool {
	if !in.address(target.About(target.Name(), dns.TypeA)).claim.isProven() {
		return false
	}
	found, unsure := in.findAddress(hostScope{none: true}, q)
	return found || unsure
}
