package resolve

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolved"
	"berth/dnsproxy/wire"
	"berth/internal/host/sockets"
	"berth/internal/netaddr"
)

// site has the routes that follow from the host's own resolver settings, so that the names of its
// LAN, cloud and VPNs resolve as they do without berth. Configured rules come before all of them.
type site struct {
	first   int            // the forward.Route.Rule of groups[0]
	groups  [][]string     // for forward.Config.SiteGroups; groups[0] are the upstreams on the LAN
	rules   []rule         // longest first; at equal length a link's comes first
	names   map[string]int // the rules for single wire names
	subnets []subnetRule
	links   map[string]int  // for forward.Config.SiteLinks
	search  map[string]bool // the wire names that programs on this host may append
}

// subnetRule routes the reverse names of a link's subnet.
type subnetRule struct {
	prefix netip.Prefix
	index  int
}

// siteDomains are domains in which no outsider can create a name: RFC 6762 appendix G, RFC 8375,
// and those in which clouds have link-local addresses.
var siteDomains = []string{
	"internal", "intranet", "private", "corp", "home", "lan", "localdomain", "home.arpa",
	"metadata.goog", "tencentyun.com",
}

// newSite makes the routes for cfg, whose Upstreams are complete. explicit reports whether the
// operator named them.
func newSite(cfg *forward.Config, explicit bool, search []string, links []resolved.Link) site {
	s := site{first: len(cfg.Domains), names: map[string]int{}, links: map[string]int{}, search: map[string]bool{}}
	hostname, _ := os.Hostname() // its domain is libc's default
	_, hostDomain, _ := strings.Cut(hostname, ".")
	s.addSearch(hostDomain)
	s.addSearch(search...)
	lan, all := s.addGroup(onLAN(cfg.Upstreams)), s.addGroup(cfg.Upstreams)
	for _, l := range links {
		index := s.addGroup(l.Servers)
		for _, server := range l.Servers {
			if !explicit || !slices.ContainsFunc(cfg.Upstreams, func(text string) bool {
				e, _ := forward.ParseEndpoint(text)
				return e.String() == server
			}) { // recursors stand in for one another, whichever links have them too
				s.links[server] = index
			}
		}
		for _, d := range l.Domains {
			s.addRules(s.addGroup(resolved.ServersFor(links, d)), d)
		}
		for _, name := range l.Names {
			s.names[string(newDomain(name).wire)] = index
		}
		s.addSearch(l.Domains...)
		for _, p := range l.Subnets {
			s.subnets = append(s.subnets, subnetRule{p, index})
		}
	}
	s.addRules(all, search...)
	s.addRules(all, siteDomains...)
	if s.hasLAN() {
		s.addRules(lan, "local")
	} else if explicit {
		s.addRules(all, "local")
	}
	sortLongest(s.rules)
	return s
}

func (s *site) addGroup(servers []string) (index int) {
	same := func(g []string) bool { return slices.Equal(g, servers) }
	if i := slices.IndexFunc(s.groups, same); i > 0 {
		return s.first + i
	}
	s.groups = append(s.groups, servers)
	return s.first + len(s.groups) - 1
}

func (s *site) addRules(index int, domains ...string) {
	for _, text := range domains {
		if _, ok := wire.PackName(text); ok && strings.Trim(text, ".") != "" {
			s.rules = append(s.rules, rule{newDomain(text), index})
		}
	}
}

func (s *site) addSearch(domains ...string) {
	for _, text := range domains {
		if name, ok := wire.PackName(text); ok {
			s.search[string(name)] = true
		}
	}
}

func (s *site) hasLAN() bool { return len(s.groups) > 0 && len(s.groups[0]) > 0 }

// hasOwnServers reports whether a link has other servers than the LAN's and the default ones.
func (s *site) hasOwnServers() bool { return len(s.groups) > 2 }

// privateRule finds the upstreams that may see a single label or a private reverse name.
func (s *site) privateRule(name []byte) (index int, ok bool) {
	if index, ok := s.names[string(name)]; ok {
		return index, true
	}
	if r, _ := zoneOf(s.rules, name); r != nil && strings.Contains(r.text, ".") {
		return r.index, true
	}
	if ip, full, _ := reverseAddr(name); full {
		for _, r := range s.subnets {
			if r.prefix.Contains(ip) {
				return r.index, true
			}
		}
	}
	return s.first, s.hasLAN()
}

// onLAN returns the servers that have a private address, or one in a subnet of this host.
func onLAN(servers []string) []string {
	nets := []netip.Prefix{
		netip.MustParsePrefix("168.63.129.16/32"), // the resolver of each Azure network
	}
	nets = append(nets, sockets.Prefixes(net.InterfaceAddrs())...) // without them, private addresses still count
	return slices.DeleteFunc(slices.Clone(servers), func(text string) bool {
		e, err := forward.ParseEndpoint(text)
		ip := e.Addr()
		contains := func(p netip.Prefix) bool { return p.Contains(ip) }
		return err != nil || netaddr.IsPublic(ip) && !slices.ContainsFunc(nets, contains)
	})
}
