package serviceurl

import (
	"cmp"
	"fmt"
	"slices"

	"berth"
	"berth/internal/choice"
	"berth/internal/proxied"
	"berth/internal/text/plain"
)

// IsProxied reports whether a service stands for a host name in proxy labels. DNS has it under that name alone.
func IsProxied(list []*berth.HealthEntry) bool { return slices.ContainsFunc(list, IsHostName) }

// IsHostName is IsProxied for one instance.
func IsHostName(e *berth.HealthEntry) bool { return proxied.Is(e.Service.Meta) }

// proxiedScheme is "" for a route that is not HTTP.
func proxiedScheme(e *berth.HealthEntry) string {
	if scheme := e.Service.Meta[proxied.MetaScheme]; scheme == "http" || scheme == "https" {
		return scheme
	}
	return ""
}

// useHostName makes s the service of a proxied name.
func (s *service) useHostName(list []*berth.HealthEntry) {
	s.proxied, s.Name, s.scheme = true, list[0].Service.Name, ""
	for _, e := range list {
		s.scheme = max(s.scheme, proxiedScheme(e)) // https, if any has it
	}
}

// leftAlone reports whether a proxied name resolves as it would without its labels. Without the word of DNS, that of the
// instances' hosts counts.
func (s *service) leftAlone() bool {
	if s.Address != nil {
		return s.Address.LeavesAlone(s.Name)
	}
	return len(s.candidates) == 0 && choice.AllLeftAlone(s.all)
}

// proofNote says why a name leads to an instance that lacks its proof.
func (s *service) proofNote() []string {
	if len(s.candidates) == 0 || s.assessed[s.candidates[0]].Unproven == "" || s.leftAlone() {
		return nil
	}
	a := s.assessed[s.candidates[0]]
	if a.Lapsed {
		return []string{"No proxy serves the name any longer, so it stays where it was: " + a.Unproven + "."}
	}
	return []string{"The name is not proven, and leads here because nothing else has an address for it: " + a.Unproven + "."}
}

// chooseProxyPort is choosePort for a proxied name. The proxy spreads requests over the containers of its host.
func (s *service) chooseProxyPort(v *view, c *Client) {
	if s.Datacenter != "" {
		c.Why = fmt.Sprintf("Only the agents of datacenter %s resolve %s.", s.Datacenter, s.Name)
		return
	}
	byPort := map[int][]target{}
	for _, t := range v.a {
		byPort[t.Port] = append(byPort[t.Port], t)
	}
	addresses, best := len(distinct(v.a, address)), ""
	for _, p := range distinct(v.a, port) {
		scheme := proxiedScheme(byPort[p][0].entry)
		if len(distinct(byPort[p], address)) == addresses && (c.URL == "" || scheme > best) {
			c.Port, c.URL, best = p, URL(scheme, hostPort(s.Name, p)), scheme
		}
	}
	if c.URL == "" {
		c.Why = fmt.Sprintf("The hosts' proxies serve the name on the %s, and an A record has no port. "+
			"Use the same labels, and publish the same ports of the proxy, on every host.", ports(byPort))
	}
}

// proxiedSnippets has nothing that calls an address or configures a proxy: one is there, and routes by the name.
func (w snippetWriter) proxiedSnippets() (list []Snippet) {
	switch {
	case w.scheme == "":
	case w.advice.URL == "" || !ordinaryName.MatchString(w.Name):
		list = append(list, Snippet{Program: "curl", Note: cmp.Or(w.advice.Why, "Call a name that "+w.Name+" matches.")})
	default:
		list = append(list, w.curl())
	}
	if w.Agent.DNS.IsValid() && w.Datacenter == "" {
		list = append(list, Snippet{
			Program: "dig", Text: w.digCommand() + " " + plain.Shell(w.Name),
			Note: "Lists the hosts on which both the container and the proxy are healthy.",
		})
	}
	return list
}
