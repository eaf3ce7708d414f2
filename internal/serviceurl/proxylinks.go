package serviceurl

import (
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/internal/proxied"
)

// proxyLinks returns the URLs with the names in the proxy labels of the service's containers.
func (s *service) proxyLinks() (links []Link) {
	if s.Proxies == nil {
		return nil
	}
	seen := map[string]bool{}
	for _, e := range s.localCandidates() {
		for _, l := range append(s.atOwnProxy(e), s.atCentralProxy(e.Service)...) {
			if !seen[l.URL] {
				links, seen[l.URL] = append(links, l), true
			}
		}
	}
	return links
}

// atOwnProxy returns the URLs of an instance's container at the proxy of its host.
func (s *service) atOwnProxy(e *berth.HealthEntry) (links []Link) {
	p, container := s.Proxies, e.Service.Meta[berth.MetaContainer]
	if container == "" {
		return nil
	}
	names := p.names.get(e.Node.Name, func() map[string][]string { return proxiedNames(p.OnNode(e.Node.Name)) })
	for _, name := range names[container] {
		links = append(links, p.links.get(name, func() []Link { return s.named(name, p.Service(name)).direct(ViaProxy) })...)
	}
	return links
}

// proxiedNames returns the proxied names among instances, by container.
func proxiedNames(instances []*berth.ServiceInstance) map[string][]string {
	names := map[string][]string{}
	for _, s := range instances {
		if container := s.Meta[berth.MetaContainer]; proxied.Is(s.Meta) && proxied.OwnsName(s) {
			names[container] = append(names[container], s.Name)
		}
	}
	return names
}

// Tags that come from Traefik's labels.
var (
	httpRouter = regexp.MustCompile(`(?i)^traefik\.http\.routers\.`)
	tcpRouter  = regexp.MustCompile(`(?i)^traefik\.tcp\.routers\.`)
	tlsRouter  = regexp.MustCompile(`(?i)^traefik\.http\.routers\.[^.]+\.tls(=true$|\.)`)
)

// atCentralProxy returns the URLs of an instance at the service that registrator.traefik_service names.
func (s *service) atCentralProxy(instance *berth.ServiceInstance) (links []Link) {
	has := func(tag *regexp.Regexp) bool { return slices.ContainsFunc(instance.Tags, tag.MatchString) }
	for name, proxy := range instance.DNSNames() {
		if proxy == instance.Name || has(tcpRouter) && !has(httpRouter) {
			continue
		}
		ports := s.Proxies.central.get(proxy, func() []listener { return s.listeners(s.healthyProxies(proxy)) })
		if len(ports) == 0 {
			continue
		}
		l, secure := ports[0], has(tlsRouter)
		if i := slices.IndexFunc(ports, func(l listener) bool { return secure == (l.scheme == "https") }); i >= 0 {
			l = ports[i]
		} else if secure { // DNS needs only one of Traefik's ports, so the others are often not registered
			l.scheme, l.port = "https", 443
		}
		links = append(links, l.link(ViaProxy, strings.TrimSuffix(name, ".")))
	}
	return links
}
