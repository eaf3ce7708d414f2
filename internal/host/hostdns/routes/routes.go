// Package routes decides which of the user's domains systemd-resolved has to send to berth.
//
// resolved queries only the servers whose domain matches a name best. Each change of the routes restarts it, so they are
// whole domains where possible, and they outlast the containers that have needed them.
package routes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"berth/internal/domains"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/resolvconf"
)

const (
	// Max leaves room for other global domains among the 256 that resolved accepts.
	Max = 200
	// maxFile bounds what root reads of the agent's.
	maxFile = 16 << 20
)

// Served is the part of the standby's rules that names what the agent serves.
type Served struct {
	Domains []string // of `berth domain`
	Hosts   []string // the containers' host names; a wildcard begins with "*."
}

// Read returns the valid names in the agent's file. They end up in root's configuration, and the agent is not trusted.
func Read(h *hostdns.Host) (s Served, err error) {
	file, err := hostfile.ReadUpTo(h.Path(hostdns.StandbyRules), maxFile) // a link has no data
	if err == nil {
		err = json.Unmarshal(file.Data, &s)
	}
	if err != nil {
		return Served{}, fmt.Errorf("read %s: %w", hostdns.StandbyRules, err)
	}
	s.Domains = slices.DeleteFunc(s.Domains, invalid)
	s.Domains = s.Domains[:min(len(s.Domains), Max)]
	for i, name := range s.Hosts {
		s.Hosts[i] = strings.TrimSuffix(name, ".")
	}
	return s, nil
}

func invalid(domain string) bool {
	parsed, err := domains.Parse(domain)
	return err != nil || parsed != domain
}

// OfLinks returns the search and routing domains of resolved's links, where "." takes all names.
func OfLinks(ctx context.Context, h *hostdns.Host) []string {
	list := resolvconf.Read(h.Path(hostdns.ResolvedReal)).Domains()
	out, _ := h.Runner().Run(ctx, "", "resolvectl", "domain") // without D-Bus, only the search domains are known
	_, links, _ := strings.Cut(out, "Link ")
	for word := range strings.FieldsSeq(links) {
		if domain, ok := strings.CutPrefix(word, "~"); ok {
			list = append(list, strings.ToLower(domain))
		}
	}
	return list
}

// Next returns the sorted routes that follow routed. added is what Domains was for those.
func (s Served) Next(routed, added, ofLinks []string) []string {
	removed := slices.DeleteFunc(slices.Clone(added), func(d string) bool { return slices.Contains(s.Domains, d) })
	var next []string
	add := func(route string) {
		if len(next) < Max && !invalid(route) && !slices.Contains(next, route) {
			next = append(next, route)
		}
	}
	for _, domain := range s.Domains {
		add(domain)
	}
	kept := slices.DeleteFunc(slices.Clone(routed), func(d string) bool { return bestMatch(removed, d) != "" })
	given := slices.Concat(s.Domains, kept)
	for _, host := range s.Hosts {
		add(routeFor(host, given, ofLinks))
	}
	for _, route := range kept {
		add(route)
	}
	slices.Sort(next)
	return next
}

// routeFor returns the route by which a host name reaches berth, or "" if it needs none. It takes no other name away from
// a link, because berth may not know the link's servers.
func routeFor(host string, routed, ofLinks []string) string {
	own, link := bestMatch(routed, host), bestMatch(ofLinks, host)
	label, parent, _ := strings.Cut(host, ".")
	shared := bestMatch(domains.Shared, host) != ""
	switch {
	case own != "" && len(own) >= len(link):
		return own
	case link == "" && shared && !slices.Contains(ofLinks, "."):
		return "" // resolved queries berth among others, and no public record can compete
	case label == "*", link == "" && !shared: // the user has given that domain to berth
		return parent
	}
	return cmp.Or(link, host) // with the same domain as a link, resolved queries both
}

// bestMatch returns the longest domain that is or contains name, or "".
func bestMatch(list []string, name string) (best string) {
	for _, domain := range list {
		if len(domain) > len(best) && strings.HasSuffix("."+name, "."+domain) {
			best = domain
		}
	}
	return best
}
