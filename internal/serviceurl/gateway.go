package serviceurl

import (
	"regexp"
	"slices"
	"strings"

	"berth"
)

// The names in compose/gateway.
const (
	// GatewayService is the service as which the gateway registers.
	GatewayService = "berth-gateway"
	// GatewayTag is the tag of the instances that the gateway serves.
	GatewayTag = "gateway"
)

// AdviceTag begins Client.Gateway if a gateway runs, and the service has not opted in.
const AdviceTag = "For HTTP, add the tag"

// GatewayURL returns the service's URL at a gateway that runs, or "".
func (c Client) GatewayURL() string {
	if isWeb(c.Gateway) {
		return c.Gateway
	}
	return ""
}

var gatewayLabel = regexp.MustCompile(`^[A-Za-z0-9][\w-]{0,62}$`)

// GatewayRoutes reports whether the gateway accepts the name of a service before its domain.
func GatewayRoutes(service string) bool { return gatewayLabel.MatchString(service) }

// gatewayName returns the service's name at the gateway. It is "" for a service that the gateway cannot route, which
// calls plain HTTP in its own datacenter.
func (s *service) gatewayName() string {
	short, _, _ := strings.Cut(s.Name, ".service.")
	if s.scheme == "https" || s.Datacenter != "" || protocol(s.all[0].Service) != "tcp" || !GatewayRoutes(short) {
		return ""
	}
	return short
}

func optedIn(e *berth.HealthEntry) bool {
	return slices.ContainsFunc(e.Service.Tags, func(tag string) bool { return strings.EqualFold(tag, GatewayTag) })
}

// gatewayAdvice says how the gateway gives a URL to a service whose ports allow none.
func (s *service) gatewayAdvice() string {
	if s.gatewayName() == "" {
		return ""
	}
	links := s.atGateways()
	switch {
	case len(links) == 0:
		return "For HTTP, the gateway gives a URL whatever the ports are: see docs/proxies.md#the-gateway."
	case !slices.ContainsFunc(s.candidates, optedIn):
		return AdviceTag + " " + GatewayTag + " (SERVICE_TAGS), and call " + links[0].URL
	}
	return links[0].URL
}

// gatewayNote explains the 503 of a gateway for a web service that has a URL of its own, and so gets no gatewayAdvice.
func (s *service) gatewayNote(host Client) []string {
	short := s.gatewayName()
	isApplication := s.scheme == "http" && short != "" && short != GatewayService
	if !isApplication || host.URL == "" || slices.ContainsFunc(s.all, optedIn) || len(s.atGateways()) == 0 {
		return nil
	}
	return []string{"The gateway does not serve it, because it lacks the tag " + GatewayTag + " (SERVICE_TAGS)."}
}

// gatewayLinks returns the URLs at which a gateway serves the service now.
func (s *service) gatewayLinks() []Link {
	served := func(e *berth.HealthEntry) bool { return optedIn(e) && e.Service.Port != 0 }
	if !slices.ContainsFunc(s.candidates, served) || s.gatewayName() == "" {
		return nil
	}
	return s.atGateways()
}

// atGateways returns the URLs that the service has once it has opted in.
func (s *service) atGateways() (links []Link) {
	if s.Proxies == nil {
		return nil
	}
	for _, g := range s.Proxies.gateways.get(GatewayService, s.findGateways) {
		links = append(links, g.link(ViaGateway, s.gatewayName()+g.suffix))
	}
	return links
}

// gateway is a domain of the gateway, with its best port.
type gateway struct {
	suffix string // such as ".apps.internal"
	listener
}

// findGateways returns the domains of the healthy gateways, those with HTTPS first. Each port of a container is an
// instance, and only one of them need have the wildcard.
func (s *service) findGateways() (list []gateway) {
	healthy := s.healthyProxies(GatewayService)
	container := func(e *berth.HealthEntry) [2]string {
		return [2]string{e.Node.Name, e.Service.Meta[berth.MetaContainer]}
	}
	byContainer := map[[2]string][]*berth.HealthEntry{}
	for _, e := range healthy {
		byContainer[container(e)] = append(byContainer[container(e)], e)
	}
	names, holders := hostNames(healthy)
	for _, name := range names {
		if !IsWildcard(name) {
			continue
		}
		var instances []*berth.HealthEntry
		for _, c := range distinct(holders[name], container) {
			instances = append(instances, byContainer[c]...)
		}
		list = append(list, gateway{name[1:], s.listeners(instances)[0]})
	}
	slices.SortStableFunc(list, func(a, b gateway) int { return trueFirst(a.scheme == "https", b.scheme == "https") })
	return list[:min(len(list), maxLinks)]
}
