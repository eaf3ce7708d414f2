package dnsmasq

import (
	"slices"
	"strings"
)

// consulServers recognizes the servers in the files that stood for Consul.
type consulServers struct {
	agent Agent
	// named are the endpoints for the catalog's domains. Those on port 53 are left out, because
	// they may be resolvers for other names too.
	named map[string]bool
}

func (c consulServers) onThisHost(s server) bool {
	return s.host == "localhost" || s.addr.IsLoopback() || s.addr.IsUnspecified() ||
		s.addr.IsValid() && c.agent.IsOwn != nil && c.agent.IsOwn(s.addr)
}

// isAgent reports whether s was the Consul agent of this host. Port 53 says nothing: Docker and
// systemd-resolved have it on loopback addresses, and the forwarder knows the agent's own sockets.
func (c consulServers) isAgent(s server) bool {
	return s.port != 53 && c.onThisHost(s) && (s.port == c.agent.Port || c.named[s.endpoint()])
}

// claimCatalog gives the catalog its domains, wherever the files send them. Forwarding them would
// loop between two agents that name each other, and would hide this agent's own services.
func (p *parser) claimCatalog() consulServers {
	consul := consulServers{agent: p.agent, named: map[string]bool{}}
	for _, domain := range p.agent.Domains {
		p.Domains.rule(domain).catalog = true
		servers := slices.Concat(p.servers[domain], p.servers["*."+domain])
		delete(p.servers, domain)
		delete(p.servers, "*."+domain)
		for _, s := range servers {
			consul.named[s.endpoint()] = s.port != 53
			p.Listen.ForwardsToAgent = p.Listen.ForwardsToAgent || s.port == p.agent.Port
		}
		if len(servers) > 0 && !slices.ContainsFunc(servers, consul.onThisHost) {
			p.warn(servers[0].at, "server: %s is not asked: berth answers %s from its own catalog. "+
				"Join the cluster or run berth migrate consul; to go on forwarding, give berth "+
				"another domain", servers[0].endpoint(), domain)
		}
	}
	for _, s := range p.defaults {
		if consul.isAgent(s) && s.port == p.agent.Port {
			p.Listen.ForwardsToAgent = true
		}
	}
	return consul
}

// routeToAgent handles a pattern whose servers stood for Consul, and reports whether they did.
func (p *parser) routeToAgent(pattern string, servers []server, consul consulServers) bool {
	wasConsul := func(s server) bool { return consul.isAgent(s) || consul.named[s.endpoint()] }
	other := func(s server) bool { return !consul.isAgent(s) }
	inCatalog := slices.ContainsFunc(p.agent.Domains, func(d string) bool { return within(pattern, d) })
	reverse := within(pattern, "arpa")
	if inCatalog || reverse {
		if !slices.ContainsFunc(servers, wasConsul) {
			return false
		}
	} else if len(servers) == 0 || slices.ContainsFunc(servers, other) {
		return false
	}
	for _, s := range servers {
		p.Listen.ForwardsToAgent = p.Listen.ForwardsToAgent || s.port == p.agent.Port
	}
	// The catalog's reverse names come before every rule. What Consul lacks, it sends to its
	// recursors; without them the name must not reach the public upstreams.
	switch r := p.Domains.rule(pattern); {
	case inCatalog:
		r.catalog = true
	case p.agent.Recursors:
		r.standard = true
	default:
		r.local = true
		above := func(d string) bool { return within(d, pattern) }
		if !reverse && !slices.ContainsFunc(p.agent.Domains, above) {
			p.warn(servers[0].at, "server: %s is berth itself, whose domain is %s, so names in %q "+
				"do not exist: set domain or alt_domain",
				servers[0].endpoint(), strings.Join(p.agent.Domains, " and "), pattern)
		}
	}
	return true
}
