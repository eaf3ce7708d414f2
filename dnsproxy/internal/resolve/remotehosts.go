package resolve

import (
	"slices"
	"strings"

	"berth/internal/choice"
)

// remoteClaimant returns the service whose failover may answer a complete name that no local instance claims, or "".
// Another datacenter gets no name that a container of this one could not have.
func (b *build) remoteClaimant(name string) string {
	z := b.resolver
	if len(z.failovers.All()) == 0 {
		return ""
	}
	if z.hosts.allows(name) {
		last := z.hosts.recent.Claim(name)
		if service := strings.ToLower(last.Service); !last.Label && z.failovers.Of(service) != nil {
			return service
		}
		if service := z.failovers.Hosts()[name]; service != "" {
			return service
		}
	}
	if own := strings.TrimSuffix(name, "."); z.failovers.Of(own) != nil && b.takesLabel(name) {
		return own
	}
	return ""
}

// remoteClaims returns the complete names that a failover datacenter can answer, and whether each is from proxy labels.
func (b *build) remoteClaims() (isLabel map[string]bool) {
	z := b.resolver
	isLabel = map[string]bool{}
	for service, list := range z.failovers.All() {
		for _, s := range list {
			entries := choice.Claiming(s.Last().Entries)
			if !z.checkRules().AnyHealthy(entries) {
				continue
			}
			for _, name := range matching(s.HostNames(), z.hosts.allows) {
				isLabel[name] = false
			}
			if name := service + "."; slices.ContainsFunc(entries, isProxied) && z.hosts.mayReserve(name, entries, z.checkRules()) {
				isLabel[name] = true
			}
		}
	}
	return isLabel
}
