package serviceurl

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/internal/choice"
)

// maxLinks bounds the URLs of a service that have the same Via.
const maxLinks = 8

// The values of Link.Via, the best first.
const (
	ViaProxy   = "proxy"   // a name in a container's proxy labels
	ViaHosts   = "hosts"   // a name in SERVICE_HOSTS
	ViaGateway = "gateway" // a name below a gateway's wildcard
	ViaService = "service" // the name in the catalog's domain
)

// Link is one URL of a service.
type Link struct {
	URL   string // name:port for what is not HTTP
	Via   string
	Host  string   // the name in URL, which may be a wildcard
	Port  int      `json:",omitempty"`
	A     []string `json:",omitempty"` // the addresses of Host, as far as the token may read them
	MoreA int      `json:",omitempty"` // how many are not listed

	Caveat string `json:",omitempty"` // why a request may fail; such a URL is not offered as a link
}

// IsWildcard reports whether a name stands for many, and so cannot be resolved itself.
func IsWildcard(name string) bool { return strings.HasPrefix(name, "*.") }

// URLs returns the URLs by which the programs of the agent's host reach a healthy instance, the best first.
func URLs(in Input) []Link {
	// Both serve only the explanation of why there is no URL.
	in.OnNode, in.Interfaces = func(string) []*berth.ServiceInstance { return nil }, nil
	s := newService(in)
	if s.proxied {
		return s.direct(ViaProxy)
	}
	var links, wildcards []Link
	for _, group := range [][]Link{s.proxyLinks(), s.hostLinks(), s.gatewayLinks(), s.direct(ViaService)} {
		slices.SortStableFunc(group, func(a, b Link) int { return trueFirst(a.secure(), b.secure()) })
		for _, l := range group[:min(len(group), maxLinks)] {
			switch {
			case slices.ContainsFunc(links, func(x Link) bool { return x.URL == l.URL }):
			case IsWildcard(l.Host):
				wildcards = append(wildcards, l)
			default:
				links = append(links, l)
			}
		}
	}
	return append(links, wildcards...)
}

func (l Link) secure() bool { return strings.HasPrefix(l.URL, "https://") }

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// direct returns the URL with s.Name, if there is one. A name with a character such as / would lead to another host.
func (s *service) direct(via string) []Link {
	c := s.advise(s.viewFrom(""))
	if c.URL == "" || !ordinaryName.MatchString(strings.TrimPrefix(s.Name, "*.")) {
		return nil
	}
	l := Link{URL: c.URL, Via: via, Host: s.Name, Port: c.Port, A: c.A, MoreA: c.MoreA}
	l.Caveat = s.caveat(l)
	return []Link{l}
}

// named returns other instances under another name, for the same clients.
func (s *service) named(name string, list []*berth.HealthEntry) *service {
	return newService(Input{
		Name: name, Node: s.Node, Way: s.Way, OnNode: s.OnNode, Situation: choice.Situation{Rules: s.Rules, Entries: list},
	})
}

// localCandidates returns the candidates whose host names this agent's DNS has: those of its own datacenter.
func (s *service) localCandidates() []*berth.HealthEntry {
	if s.Datacenter != "" || s.site != nil {
		return nil
	}
	return s.candidates
}

// hostLinks returns the URLs with the names of SERVICE_HOSTS. Each leads only to the instances that have the name.
func (s *service) hostLinks() (links []Link) {
	names, holders := hostNames(s.localCandidates())
	for _, name := range names[:min(len(names), maxLinks)] {
		part := s.named(name, holders[name])
		part.scheme = cmp.Or(declaredScheme(part.all[0].Service), part.scheme)
		links = append(links, part.direct(ViaHosts)...)
	}
	return links
}

// hostNames returns the complete names that lead to the instances themselves, and the instances that have each.
func hostNames(list []*berth.HealthEntry) (names []string, holders map[string][]*berth.HealthEntry) {
	holders = map[string][]*berth.HealthEntry{}
	for _, e := range list {
		for name, service := range e.Service.DNSNames() {
			if name, complete := strings.CutSuffix(name, "."); complete && service == e.Service.Name {
				if holders[name] == nil {
					names = append(names, name)
				}
				holders[name] = append(holders[name], e)
			}
		}
	}
	return names, holders
}

// declaredScheme returns http or https if SERVICE_PROTOCOL says so.
func declaredScheme(s *berth.ServiceInstance) string {
	if declared := strings.ToLower(s.Meta["protocol"]); declared == "http" || declared == "https" {
		return declared
	}
	return ""
}
