package resolve

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/dnsproxy/wire"
	"berth/internal/choice"

	"github.com/miekg/dns"
)

// hostScope says which of the containers' complete names a plan sees. The zero value has those that are claimed.
type hostScope struct {
	none      bool
	proposals bool   // instead of the claims
	except    string // a name whose proxy labels do not count
	client    bool   // the name is as a client has sent it, so it may have a search domain
}

// fromContainers claims the host names of containers and devices. Below an added domain, the upstreams keep the SRV names
// that no instance serves, and a negative response names that domain as the zone.
func fromContainers(r *request) (Plan, bool) {
	z := r.resolver
	if r.scope.none || r.q.OwnProject || !z.hosts.have(r.q) {
		return Plan{}, false
	}
	apex, addedAt := r.apex, z.hosts.addedAt(r.q.Name())
	if apex == 0 {
		r.apex = addedAt
	}
	p, ok := z.host(&r.build, wire.SplitName(r.q.Name()))
	r.apex = apex
	return p, ok && !(p.lack == lacksPort && addedAt > 0)
}

// host answers a complete name that a container has asked for, as its service would be answered. The longest name wins;
// labels left of it are tags. _name._proto.shop.example.lan has only the instances whose port serves that. Names such
// as wpad.lan, by which programs find their settings, are for no container.
func (z *Resolver) host(b *build, labels []string) (Plan, bool) {
	v := z.view()
	srv, labels := cutSRVService(labels)
	switch {
	case v == nil || b.set.exclude[labels[0]] || isAttribute(labels, b.qtype):
		return Plan{}, false
	case !v.Synced():
		had := hadHost(v, labels) || z.reserved(labels, "")
		// The name may be proven, and an alias is better off with the upstreams' address than with none.
		return Plan{b.servfail(dns.ExtendedErrorCodeNotReady), why{claim: proven}}, had && !b.scope.proposals
	case b.scope.proposals:
		return b.fromProposals(v, labels, srv)
	}
	for i := range labels {
		name := strings.Join(labels[i:], ".") + "."
		if i > 0 {
			if p, ok := b.fromHost(v, "*."+name, "", srv); ok {
				if p.claim == partlyProven && z.reserved(labels, b.scope.except) {
					p.claim = proven
					p = p.onceIf(true)
				}
				return p, true
			}
		}
		p, ok := b.fromHost(v, name, strings.Join(labels[:i], "."), srv)
		if !ok {
			continue
		}
		if i > 0 && p.missing() && !p.Response().Empty {
			break // no instance has the tag: the name may exist elsewhere
		}
		return p, true
	}
	if !z.reserved(labels, b.scope.except) {
		return Plan{}, false
	}
	p, name := respond(once(b.nxdomain())), strings.Join(labels, ".")+"."
	if z.hosts.recent.Claim(name).Label && z.hosts.needsProof(name) {
		p.claim = proven
	}
	if srv != (srvService{}) {
		p.lack = lacksPort
	}
	return p, true
}

// isAttribute reports whether a query is for a record such as _acme-challenge or _dmarc. Those are the domain's own, also
// below a container's wildcard.
func isAttribute(labels []string, qtype uint16) bool {
	return qtype != dns.TypeA && qtype != dns.TypeAAAA && qtype != dns.TypeSRV &&
		slices.ContainsFunc(labels, func(label string) bool { return strings.HasPrefix(label, "_") })
}

// Hidden says why the complete name of a container is not answered although the container has it, or "".
func (z *Resolver) Hidden(name string) string {
	set := z.set.Load()
	packed, ok := wire.PackName(name)
	if !ok {
		return ""
	}
	tree, _ := set.Static.trees.find(packed)
	switch {
	case tree != nil || set.Static.find(packed) != nil:
		return "a static record or a hosts file has the name"
	case set.exclude[wire.SplitName(packed)[0]]:
		return "dns_config.short_names_exclude has its first part"
	}
	return ""
}

// fromHost answers with the instances that claim a name, here or in a failover datacenter; false: the name is free.
func (b *build) fromHost(v View, name, tag string, srv srvService) (Plan, bool) {
	service := b.claimant(v, name)
	claimedHere := service != ""
	if !claimedHere {
		if service = b.remoteClaimant(name); service == "" {
			return Plan{}, false
		}
	}
	site := *b
	entries, pending := site.failOver(service, tag, v.Service(service))
	if pending != nil {
		return Plan{outcome: &refresh{pending, b.set}}, true
	}
	b.brief = site.brief
	if site.dc == b.dc || !site.rules().AnyHealthy(choice.Claiming(entries)) {
		site, entries = *b, v.Service(service)
		if !claimedHere || b.resolver.yields(name) && !b.rules().AnyUsable(holders(entries, name)) {
			return Plan{}, false
		}
	}
	own := holders(entries, name)
	p := site.fromInstances(service, entries, own, tag, srv).matching(strings.TrimSuffix(name, "."))
	if !slices.ContainsFunc(entries, isProxied) || !b.resolver.hosts.needsProof(name) {
		return p, true
	}
	if p.claim = proven; b.resolver.comesLast(name, entries) {
		p.claim = partlyProven
	}
	return p.onceIf(!slices.ContainsFunc(own, hasRoot)), true // its reservation ends without a commit
}

// comesLast reports whether a name in proxy labels leads to its instances only if nothing else has an address for it.
func (z *Resolver) comesLast(name string, entries []*berth.HealthEntry) bool {
	needsProof := z.hosts.needsProof(name) && slices.ContainsFunc(entries, isProxied)
	return needsProof && !z.hosts.mayReserve(name, holders(entries, name), z.checkRules())
}

// holders returns the instances of a service that have the name themselves: containers of one image are one service
// unless their labels say otherwise. If none has it, other services' instances say that the name leads to the service.
func holders(entries []*berth.HealthEntry, name string) []*berth.HealthEntry {
	if own := matching(entries, func(e *berth.HealthEntry) bool { return e.Service.HasDNSName(name) }); len(own) > 0 {
		return own
	}
	return choice.Claiming(entries)
}

func matching[T any](list []T, match func(T) bool) (out []T) {
	for _, item := range list {
		if match(item) {
			out = append(out, item)
		}
	}
	return out
}

// fromInstances answers a complete name with own, which are among the entries of a service.
func (b *build) fromInstances(service string, entries, own []*berth.HealthEntry, tag string, srv srvService) (p Plan) {
	own = b.rules().Serving(own)
	switch serving := srv.filter(own); {
	case len(serving) == len(entries):
		p = b.fromRows(&catalogName{kind: kindService, name: service, tag: tag}, rows{instances: entries})
	case !anyTagged(serving, tag) && anyTagged(own, tag):
		p = Plan{b.nodata(), why{lack: lacksPort}}
	default:
		p = b.service(serving, tag, b.serviceTTL(service, entries))
	}
	p.service, p.datacenter = cmp.Or(p.service, service), b.dc
	return p
}
