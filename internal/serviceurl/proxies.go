package serviceurl

import (
	"cmp"
	"slices"

	"berth"
	"berth/internal/choice"
)

// Proxies finds the reverse proxies in front of services. It caches its results, so that a list of all services reads
// each proxy and each node once. It serves one request, and is not safe for concurrent use.
type Proxies struct {
	Service func(name string) []*berth.HealthEntry     // healthy or not
	OnNode  func(node string) []*berth.ServiceInstance // of all services

	gateways cache[[]gateway]           // by service
	central  cache[[]listener]          // by service
	names    cache[map[string][]string] // by node, then by container
	links    cache[[]Link]              // by proxied name
}

type cache[T any] map[string]T

func (c *cache[T]) get(key string, compute func() T) T {
	if *c == nil {
		*c = cache[T]{}
	}
	if _, known := (*c)[key]; !known {
		(*c)[key] = compute()
	}
	return (*c)[key]
}

// healthyProxies returns the healthy TCP instances of a proxy's service.
func (s *service) healthyProxies(service string) []*berth.HealthEntry {
	return slices.DeleteFunc(slices.Clone(s.Proxies.Service(service)), func(e *berth.HealthEntry) bool {
		return s.Rules.Health(e) != choice.Healthy || protocol(e.Service) != "tcp"
	})
}

// listener is a port of a proxy, on all hosts that have it.
type listener struct {
	scheme    string
	port      int
	hosts     int
	addresses []string
}

// listeners returns the ports of a proxy's instances. The best is on the most hosts, then HTTPS, then the lowest.
func (s *service) listeners(instances []*berth.HealthEntry) (list []listener) {
	byPort := map[int][]target{}
	for _, e := range instances {
		t := s.target("", e, false)
		byPort[t.Port] = append(byPort[t.Port], t)
	}
	for port, targets := range byPort {
		l, instance := listener{scheme: "http", port: port}, targets[0].entry.Service
		if port == 443 || instance.Meta[berth.MetaPort] == "443" || declaredScheme(instance) == "https" {
			l.scheme = "https"
		}
		l.hosts = len(distinct(targets, func(t target) string { return t.entry.Node.Name }))
		usable := func(t target) bool { return t.Address != "" && s.route(t).Avoid == "" }
		l.addresses = distinct(where(targets, usable), address)
		list = append(list, l)
	}
	slices.SortFunc(list, func(a, b listener) int {
		return cmp.Or(b.hosts-a.hosts, trueFirst(a.scheme == "https", b.scheme == "https"), a.port-b.port)
	})
	return list
}

func (l listener) link(via, host string) Link {
	link := Link{URL: URL(l.scheme, hostPort(host, l.port)), Via: via, Host: host, Port: l.port}
	link.A, link.MoreA = first(l.addresses, maxRecords)
	return link
}
