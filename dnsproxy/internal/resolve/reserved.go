package resolve

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/internal/choice"
	"berth/internal/proxied"
	"berth/internal/serviceurl"
)

// nameAndWildcards yields a complete name, and then the wildcards that cover it, the nearest first.
func nameAndWildcards(labels []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		prefix := ""
		for i := range labels {
			if !yield(prefix + strings.Join(labels[i:], ".") + ".") {
				return
			}
			prefix = "*."
		}
	}
}

// reserved reports whether upstreams must not give a name its address, because a container has it or has just had it. That
// holds for the gateway and below the domains of `berth domain`. Elsewhere a container may only stand in for a host of the
// site. The name or wildcard except does not count.
func (z *Resolver) reserved(labels []string, except string) bool {
	for name := range nameAndWildcards(labels) {
		if name != except && z.reserves(name) && !z.yields(name) {
			return true
		}
	}
	return false
}

// yields reports whether a name is forwarded while its claims have no usable instance.
func (z *Resolver) yields(name string) bool {
	unreserved := z.hosts.needsProof(name) && z.hosts.recent.Claim(name).Service == ""
	return unreserved || z.hosts.readsLabels(name) && z.hasCatalog() && z.hosts.disproved(z.view(), name)
}

// reserves is reserved for a name or wildcard as a container has it.
func (z *Resolver) reserves(name string) bool {
	switch claim := z.hosts.recent.Claim(name); {
	case claim.Service == "":
		return false
	case !z.hasCatalog(): // without which the domains are not known either
		return true
	case claim.Label:
		return z.hosts.readsLabels(name)
	case claim.Service == serviceurl.GatewayService:
		return !claim.Added || z.hosts.allows(name)
	}
	return z.hosts.isAdded(name)
}

// ReservedHosts returns the containers' host names that are not forwarded, even if they have no instance now.
func (z *Resolver) ReservedHosts() []string {
	return matching(z.hosts.recent.All(), z.reserves)
}

// TakenHosts returns the host names that a successor must not forward, the live ones first, and those from proxy labels.
func (z *Resolver) TakenHosts() (all, fromLabels []string) {
	b := &build{set: z.Settings(), resolver: z}
	isLabel := b.remoteClaims()
	gone := map[string]bool{}
	for _, name := range z.hosts.recent.All() {
		claimed := b.claimant(z.view(), name) != ""
		if z.reserves(name) || !z.hosts.isAdded(name) && claimed {
			gone[name] = !claimed && b.remoteClaimant(name) == ""
			isLabel[name] = z.hosts.recent.Claim(name).Label
		}
	}
	all = slices.Sorted(maps.Keys(isLabel))
	isGone := func(name string) bool { return gone[name] }
	all = append(slices.DeleteFunc(slices.Clone(all), isGone), matching(all, isGone)...)
	return all, matching(all, func(name string) bool { return isLabel[name] })
}

// claimant returns the service that has a complete name in this datacenter, or "". It leaves out the claims that a change
// of the domains has ended, since a dead host cannot withdraw them.
func (b *build) claimant(v View, name string) string {
	for _, service := range v.Named(name) {
		service = strings.ToLower(service)
		if fromLabels(v, name, service) {
			if b.takesLabel(name) {
				return service
			}
		} else if b.resolver.hosts.allows(name) || !b.onDeadHosts(holders(v.Service(service), name)) {
			return service // a live host may allow more than this one
		}
	}
	return ""
}

func (b *build) takesLabel(name string) bool {
	return name != b.scope.except && b.resolver.hosts.readsLabels(name)
}

func isProxied(e *berth.HealthEntry) bool { return proxied.Is(e.Service.Meta) }

// fromLabels reports whether a service stands for a complete name in proxy labels.
func fromLabels(v View, name, service string) bool {
	return service == strings.TrimSuffix(name, ".") && slices.ContainsFunc(v.Service(service), isProxied)
}

// onDeadHosts reports whether there are instances, and all are out of DNS with their hosts.
func (b *build) onDeadHosts(entries []*berth.HealthEntry) bool {
	dead := func(c *berth.Check) bool {
		return c.CheckID == berth.NodeHealthCheckID && c.Status == berth.StatusCritical
	}
	return len(entries) > 0 && !slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool {
		return !slices.ContainsFunc(e.Checks, dead) || b.rules().Health(e) != choice.Unhealthy
	})
}
