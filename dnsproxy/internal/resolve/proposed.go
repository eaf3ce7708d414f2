package resolve

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/wire"
	"berth/internal/proxied"

	"github.com/miekg/dns"
)

func proposes(e *berth.HealthEntry) bool { return proxied.Proposes(e.Service.Meta) }

// disproved reports whether the proposals of a complete name end its reservation: the place of its last claim has failed to
// serve it, or a proxy serves it in a way that an upstream's address may lead to. Any other failure changes nothing.
func (h *hostZones) disproved(v View, name string) bool {
	last := h.recent.Claim(name).Place
	return slices.ContainsFunc(v.Service(strings.TrimSuffix(name, ".")), func(e *berth.HealthEntry) bool {
		proof := proxied.ProofOf(e.Service.Meta)
		return proof == proxied.Partly || proof == proxied.Unserved && placeOf(e) == last
	})
}

// placeOf returns what stays the same when a container is recreated: its host and its paths.
func placeOf(e *berth.HealthEntry) string {
	return e.Node.Name + " " + e.Service.Meta[proxied.MetaPaths]
}

// fromProposals answers with the instances that propose a name, or else the nearest wildcard.
func (b *build) fromProposals(v View, labels []string, srv srvService) (Plan, bool) {
	for name := range nameAndWildcards(labels) {
		if !b.resolver.hosts.readsLabels(name) {
			break
		}
		service, site := strings.TrimSuffix(name, "."), *b
		entries, pending := site.failOver(service, "", v.Service(service))
		if pending != nil {
			return Plan{outcome: &refresh{pending, b.set}}, true
		}
		if own := matching(entries, proposes); len(own) > 0 {
			p := site.fromInstances(service, entries, own, "", srv).matching(service)
			p.claim = proposed
			if slices.ContainsFunc(own, func(e *berth.HealthEntry) bool { return proxied.LeftAlone(e.Service.Meta) }) {
				p.claim = proposedInVain
			}
			return p, true
		}
		if b.resolver.reserves(name) {
			break
		}
	}
	return Plan{}, false
}

// address plans a type that containers answer. Proposals and partial proofs count only if nothing else has an address
// for the name.
func (in *inquiry) address(q *wire.Query) Plan {
	scope := hostScope{except: in.except}
	p := in.within(scope, q)
	offer := p
	switch {
	case p.claim == partlyProven:
		scope = hostScope{none: true}
		p = in.within(scope, q)
	case p.isHostName() && p.hasRecords(), in.except != "":
		return p
	default:
		offer = in.within(hostScope{proposals: true}, q)
	}
	if !offer.isHostName() {
		return p
	}
	inVain := offer.claim == proposedInVain
	if route := p.Route(); route != nil && !inVain && in.resolver.forwarder.Silent(*route) {
		in.gaveUp = true
	}
	found, unsure := in.findAddress(scope, q)
	if found || (unsure && inVain) {
		return p
	}
	return offer.onceIf(unsure)
}

// findAddress reports whether the host that q is about has an address of either family within a scope. unsure
// says that the upstreams have failed, or that the name's containers are down.
func (in *inquiry) findAddress(scope hostScope, q *wire.Query) (found, unsure bool) {
	name := q.Name()
	if srv, _ := cutSRVService(wire.SplitName(name)); srv != (srvService{}) {
		name = name[1+name[0]:]
		name = name[1+name[0]:]
	}
	for _, family := range []uint16{dns.TypeA, dns.TypeAAAA} {
		sub := q.About(name, family)
		p := in.within(scope, sub)
		if !scope.none {
			p = in.withLocalTargets(sub, p)
		}
		if route := p.Route(); route == nil {
			found, unsure = p.hasRecords(), unsure || p.isHostName()
		} else if r := in.response(route, sub); r != nil {
			found = r.Truncated() || slices.ContainsFunc(r.Answer, func(rr records.Record) bool { return rr.IsAddress() })
		} else if loop, _ := in.resolver.forwarder.DomainLoop(*route, sub); loop == "" && !in.set.forwardsNothing() {
			unsure = true
		}
		if found {
			return true, false
		}
	}
	return false, unsure
}

// fromAnAgent reports whether the upstreams have a name from berth itself, as a router does that forwards the domain to one
// of the hosts. Only then does an SRV record lead into the catalog's domain.
func (in *inquiry) fromAnAgent(q *wire.Query) bool {
	sub := q.About(q.Name(), dns.TypeSRV)
	route := in.within(hostScope{none: true}, sub).Route()
	if route == nil {
		return false
	}
	r := in.response(route, sub)
	if r == nil || len(r.Answer) == 0 || r.Answer[0].Type != dns.TypeSRV {
		return false
	}
	_, own := wire.Suffix([]byte(records.Lower(r.Answer[0].Target())), in.set.domain.wire)
	return own
}

// ServedElsewhere reports whether a host name has an address without its proxy labels. It blocks.
func (z *Resolver) ServedElsewhere(ctx context.Context, name string) (bool, error) {
	name = dns.CanonicalName(name)
	packed, ok := wire.PackName(proxied.Sample(name))
	if !ok || name == "." {
		return false, berth.Invalid(fmt.Sprintf("%q is no host name", name))
	}
	if !z.hasCatalog() {
		return false, errors.New("DNS has no catalog yet")
	}
	q := wire.NewQuery(packed, dns.TypeA)
	q.Loopback, q.OnHost = true, true
	in := &inquiry{resolver: z, set: z.Settings(), client: q, except: name, replies: map[string][]byte{}}
	b := &build{set: in.set, resolver: in.resolver, scope: hostScope{except: name}}
	for ctx.Err() == nil {
		in.lacking, in.targets = nil, 0
		claimed := b.claimant(z.view(), name) != "" || in.within(b.scope, q).isHostName()
		found, unsure := in.findAddress(b.scope, q)
		found = found && !in.fromAnAgent(q)
		switch pending, _ := in.lacking.(*refresh); {
		case pending != nil:
			pending.Wait(ctx)
		case claimed, found && in.lacking == nil:
			return true, nil
		case in.lacking != nil:
			in.ask(ctx)
		case unsure:
			return false, fmt.Errorf("no DNS upstream answers for %s", strings.TrimSuffix(name, "."))
		default:
			return false, nil
		}
	}
	return false, ctx.Err()
}
