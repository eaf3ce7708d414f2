package dnsmasq

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// server is an upstream as a line names it.
type server struct {
	at     position
	host   string // if addr is invalid
	addr   netip.Addr
	port   int
	source netip.Addr
}

func (s server) String() string {
	text := s.endpoint()
	if s.source.IsValid() && s.source.Is4() == s.addr.Is4() {
		text += "@" + s.source.String()
	}
	return text
}

func (s server) endpoint() string {
	if !s.addr.IsValid() {
		return fmt.Sprintf("%s#%d", s.host, s.port)
	}
	return fmt.Sprintf("%s#%d", s.addr, s.port)
}

// hostName does not match a mistyped address such as 8.8.8.
var hostName = regexp.MustCompile(`^([\w-]+\.)*[A-Za-z][\w-]*\.?$`)

// parseServer reads HOST[#PORT][@INTERFACE][@SOURCE[#PORT]].
func (p *parser) parseServer(text string) (s server, err error) {
	parts := strings.Split(text, "@")
	host, port, hasPort := strings.Cut(parts[0], "#")
	s = server{at: p.at, port: 53}
	if s.addr, err = netip.ParseAddr(strings.TrimSpace(host)); err != nil {
		if s.host = strings.TrimSpace(host); !hostName.MatchString(s.host) {
			return s, fmt.Errorf("%q is no server: write one IP address, with #PORT unless it is 53", text)
		}
	}
	s.addr = s.addr.Unmap()
	if hasPort {
		if s.port, err = parseNumber(strings.TrimSpace(port), maxUint16); err != nil || s.port == 0 {
			return s, fmt.Errorf("%q is not a port", port)
		}
	}
	for _, from := range parts[1:] {
		from, _, hasPort := strings.Cut(strings.TrimSpace(from), "#")
		if hasPort {
			_ = p.ignore("the source port of a server", "each query leaves from a random port")
		}
		if ip, err := netip.ParseAddr(from); err != nil {
			_ = p.ignore("@"+from, "queries follow the routing table; @ADDRESS sets their source")
		} else if s.addr.IsValid() && ip.Is4() != s.addr.Is4() {
			return s, fmt.Errorf("the source %s is not of the family of %s", ip, s.addr)
		} else {
			s.source = ip
		}
	}
	return s, nil
}

func (p *parser) server(l line) error {
	patterns, text, err := p.cutPatterns(l.value())
	if err != nil {
		return err
	}
	return p.addServer(patterns, text)
}

func (p *parser) revServer(l line) error {
	f := l.fields()
	prefix, err := parsePrefix(f[0])
	if err != nil {
		return err
	}
	return p.addReverseServer(prefix, strings.Join(f[1:], ","))
}

// addReverseServer is addServer for the reverse zones of a network, and for further patterns.
func (p *parser) addReverseServer(network netip.Prefix, text string, further ...string) error {
	zones := reverseZones(network)
	if p.reverseZones += len(zones); p.reverseZones > maxReverseZones {
		return p.exceeded(maxReverseZones, "reverse zones")
	}
	return p.addServer(append(zones, further...), text)
}

func (p *parser) addServer(patterns []string, text string) (err error) {
	var s server
	if text != "" && text != "#" {
		if s, err = p.parseServer(text); err != nil {
			return err
		}
	}
	if s.host != "" { // each is looked up
		if p.serverNames[s.host] = true; len(p.serverNames) > maxServers {
			return p.exceeded(maxServers, "servers with a host name")
		}
	}
	for _, pattern := range patterns {
		switch {
		case text == "":
			p.Domains.rule(pattern).local = true
		case pattern == anyName && text == "#": // says nothing
		case text == "#":
			p.Domains.rule(pattern).standard = true
		case pattern == anyName:
			p.defaults, err = p.appendServer(p.defaults, s)
		default:
			p.servers[pattern], err = p.appendServer(p.servers[pattern], s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// appendServer adds s unless an earlier line has named it.
func (p *parser) appendServer(list []server, s server) ([]server, error) {
	same := func(other server) bool { other.at = s.at; return other == s }
	if slices.ContainsFunc(list, same) {
		return list, nil
	}
	if len(list) == maxServers {
		return list, p.exceeded(maxServers, "servers for the same names")
	}
	return append(list, s), nil
}

// finishServers makes the groups of upstreams, without those that the agent has replaced.
func (p *parser) finishServers() {
	consul := p.claimCatalog()
	resolved := map[string][]netip.Addr{}
	for _, s := range p.resolve(p.defaults, resolved) {
		if !consul.isAgent(s) && !slices.Contains(p.Servers, s.String()) {
			p.Servers = append(p.Servers, s.String())
		}
	}
	groups := map[string]int{} // lists have thousands of domains with the same server
	for _, pattern := range slices.Sorted(maps.Keys(p.servers)) {
		servers := p.resolve(p.servers[pattern], resolved)
		if p.routeToAgent(pattern, servers, consul) {
			continue
		}
		var group []string
		for _, s := range servers {
			if !consul.isAgent(s) && !slices.Contains(group, s.String()) {
				group = append(group, s.String())
			}
		}
		key := strings.Join(group, " ")
		if groups[key] == 0 {
			if len(p.Groups) == maxListed {
				p.fail(p.servers[pattern][0].at, "server: %v", p.exceeded(maxListed, "different sets of servers"))
				return
			}
			p.Groups = append(p.Groups, Group{pattern, group})
			groups[key] = len(p.Groups)
		}
		p.Domains.rule(pattern).group = groups[key]
	}
}

// resolve replaces host names with their addresses. known has the names that were looked up.
func (p *parser) resolve(servers []server, known map[string][]netip.Addr) (out []server) {
	for _, s := range servers {
		if s.addr.IsValid() {
			out = append(out, s)
			continue
		}
		if _, ok := known[s.host]; !ok && p.agent.Lookup != nil {
			var err error
			if known[s.host], err = p.agent.Lookup(s.host); err != nil {
				p.fail(s.at, "server: %v: write its IP address, or add the name to /etc/hosts", err)
			}
		}
		for _, ip := range known[s.host] {
			s.addr = ip.Unmap()
			out = append(out, s)
		}
	}
	return out
}
