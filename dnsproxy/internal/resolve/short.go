package resolve

import (
	"slices"
	"strings"

	"berth/dnsproxy/forward"

	"github.com/miekg/dns"
)

// fromShortNames claims a single label as the service of that name, or else the node or the container: the resolvers of
// HAProxy, nginx and containers with ndots:0 have no search list. Unknown labels go only to the LAN.
func fromShortNames(r *request) (Plan, bool) {
	if r.q.Labels != 1 {
		return Plan{}, false
	}
	switch r.q.Type {
	case dns.TypeSOA, dns.TypeNS, dns.TypeDS, dns.TypeDNSKEY:
		return Plan{outcome: &Forwarding{Route: forward.Route{Rule: forward.Default}}}, true
	}
	if p, known := r.shortName(string(r.q.Name()[1 : len(r.q.Name())-1])); known {
		return p, true
	}
	if r.set.fwd.NoDomainNeeded {
		return Plan{}, false
	}
	return r.askLAN(r.set.fwd.StrictDomainNeeded, r.nxdomain()), true
}

// shortName looks for a label in the catalog.
func (r *request) shortName(label string) (p Plan, known bool) {
	if r.set.Zone.NoShortNames || r.set.exclude[label] || r.q.OwnProject || r.resolver.leftToSite(label, false) {
		return p, false
	}
	for _, what := range []string{"service", "node", "container"} {
		if p = r.resolver.catalog(&r.build, []string{label, what}); !p.missing() {
			// The service nas at the host name nas: only an upstream can know the address.
			own, isAlias := p.outcome.(*alias)
			return p, !isAlias || !strings.EqualFold(strings.TrimSuffix(own.target, "."), label)
		}
		if p.Response().Empty {
			forInstances := slices.Contains([]uint16{dns.TypeA, dns.TypeAAAA, dns.TypeSRV, dns.TypeANY}, r.q.Type)
			return p, forInstances && !r.set.fwd.NoDomainNeeded
		}
	}
	return p, false
}
