package dnsproxy

import (
	"maps"
	"slices"
	"strings"

	"berth/internal/choice"
)

// remoteClaimant returns the service whose failover may answer a complete name that no local instance claims, or "".
// Another datacenter gets no name that a container of this one could not have.
func (b *build) remoteClaimant(name string) string {
	z := b.zones
	if len(z.standbys.all()) == 0 {
		return ""
	}
	if z.hosts.allows(name) {
		last := z.hosts.recent.Claim(name)
		if service := strings.ToLower(last.Service); !last.Label && z.standbys.of(service) != nil {
			return service
		}
		if service := z.standbys.hosts()[name]; service != "" {
			return service
		}
	}
	if own := strings.TrimSuffix(name, "."); z.standbys.of(own) != nil && b.takesLabel(name) {
		return own
	}
	return ""
}

// remoteClaims returns the complete names that a failover datacenter can answer, and whether each is from proxy labels.
func (b *build) remoteClaims() (isLabel map[string]bool) {
	z := b.zones
	isLabel = map[string]bool{}
	for service, list := range z.standbys.all() {
		for _, s := range list {
			entries := choice.Claiming(s.last().Entries)
			if !z.checkRules().AnyHealthy(entries) {
				continue
			}
			for _, name := range matching(s.hostNames(), z.hosts.allows) {
				isLabel[name] = false
			}
			if name := service + "."; slices.ContainsFunc(entries, isProxied) && z.hosts.mayReserve(name, entries, z.checkRules()) {
				isLabel[name] = true
			}
		}
	}
	return isLabel
}

// hosts returns the services by the names that SERVICE_HOSTS gives them in their failover datacenters.
func (ss *standbys) hosts() map[string]string {
	if m := ss.byHost.Load(); m != nil {
		return *m
	}
	return nil
}

// indexHosts brings hosts up to date.
func (ss *standbys) indexHosts() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	next := map[string]string{}
	for _, service := range slices.Sorted(maps.Keys(ss.all())) { // so that all agents agree
		for _, s := range ss.of(service) {
			for _, name := range s.hostNames() {
				next[name] = service
			}
		}
	}
	ss.byHost.Store(&next)
}

func (s *standby) hostNames() (names []string) {
	for _, e := range s.last().Entries {
		if e.Service == nil || isProxied(e) {
			continue
		}
		for name, service := range e.Service.DNSNames() {
			if strings.HasSuffix(name, ".") && service == e.Service.Name {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
