package dnsmasq

import (
	"errors"
	"iter"
	"net/netip"
	"slices"
	"sort"
	"strings"
)

// Patterns that are no domain. Another one that starts with * matches every name that ends with
// the rest, also inside a label.
const (
	anyName   = "*"
	plainName = "" // a name without a dot
)

// Domains has the rules of address, server and local. A lookup costs one map access for each
// label, however long the block lists are.
type Domains struct {
	rules     map[string]*rule // by pattern
	wildcards bool
}

type rule struct {
	addrs                    []netip.Addr // sorted by finish, so IPv4 comes first
	group                    int          // 1 + the index in Config.Groups
	null                     bool
	standard, local, catalog bool
}

// Action is what happens to a query.
type Action int

// The actions.
const (
	NoMatch  Action = iota
	Answer          // with Match.Addrs
	Forward         // to Match.Group
	Standard        // forward to the default upstreams
	Local           // NXDOMAIN
	Catalog         // the agent's own names
)

// Match is the rule that decides a query.
type Match struct {
	Action Action
	Addrs  []netip.Addr
	Group  int
	Length int  // of the matched end of the name; 0 for the patterns /#/ and //
	Any    bool // the pattern is /#/
}

// Match returns the first of Matches.
func (d *Domains) Match(name string, qtype uint16) Match {
	for m := range d.Matches(name, qtype) {
		return m
	}
	return Match{}
}

// Matches yields what the rules say about a query, the longest pattern first. name is in lower
// case, without the final dot. An address of the other family says nothing.
func (d *Domains) Matches(name string, qtype uint16) iter.Seq[Match] {
	return func(yield func(Match) bool) {
		for pattern, r := range d.matching(name) {
			m := Match{Length: len(strings.TrimPrefix(pattern, "*")), Any: pattern == anyName}
			m.Addrs, m.Group = r.addresses(qtype), r.group-1
			says := func(applies bool, action Action) bool {
				m.Action = action
				return !applies || yield(m)
			}
			more := says(len(m.Addrs) > 0, Answer) && says(r.catalog, Catalog) &&
				says(r.standard, Standard) && says(r.group > 0, Forward) && says(r.local, Local)
			if !more {
				return
			}
		}
	}
}

// Forwarded yields the plain domains that have servers of their own, in order.
func (c *Config) Forwarded() iter.Seq2[string, []string] {
	var domains []string
	for pattern, r := range c.Domains.rules {
		if r.group > 0 && pattern != anyName && pattern != plainName && !strings.HasPrefix(pattern, "*") {
			domains = append(domains, pattern)
		}
	}
	slices.Sort(domains)
	return func(yield func(string, []string) bool) {
		for _, domain := range domains {
			if !yield(domain, c.Groups[c.Domains.rules[domain].group-1].Servers) {
				return
			}
		}
	}
}

// matching yields the rules for a name, the longest pattern first.
func (d *Domains) matching(name string) iter.Seq2[string, *rule] {
	return func(yield func(string, *rule) bool) {
		try := func(pattern string) bool {
			r := d.rules[pattern]
			return r == nil || yield(pattern, r)
		}
		for i := range len(name) {
			if (i == 0 || name[i-1] == '.') && !try(name[i:]) {
				return
			}
			if d.wildcards && !try("*"+name[i:]) {
				return
			}
		}
		if name == "" || strings.Contains(name, ".") || try(plainName) {
			try(anyName)
		}
	}
}

// addresses returns a part of r.addrs, which must not be changed.
func (r *rule) addresses(qtype uint16) []netip.Addr {
	firstV6 := sort.Search(len(r.addrs), func(i int) bool { return !r.addrs[i].Is4() })
	switch qtype {
	case TypeA:
		return r.addrs[:firstV6]
	case TypeAAAA:
		return r.addrs[firstV6:]
	case typeANY:
		return r.addrs
	}
	return nil
}

// nullAddrs are what # stands for. The rules of a block list share them.
var nullAddrs = []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}

// finish sorts the addresses of each rule, and fills in # for a family that has none.
func (d *Domains) finish() {
	for _, r := range d.rules {
		if r.null && len(r.addrs) == 0 {
			r.addrs = nullAddrs
			continue
		}
		for _, null := range nullAddrs {
			sameFamily := func(ip netip.Addr) bool { return ip.Is4() == null.Is4() }
			if r.null && !slices.ContainsFunc(r.addrs, sameFamily) {
				r.addrs = append(r.addrs, null)
			}
		}
		slices.SortFunc(r.addrs, netip.Addr.Compare)
		r.addrs = slices.Compact(r.addrs)
	}
}

// rule returns the rule of a pattern, made if need be.
func (d *Domains) rule(pattern string) *rule {
	if d.rules == nil {
		d.rules = map[string]*rule{}
	}
	if d.rules[pattern] == nil {
		d.rules[pattern] = &rule{}
		d.wildcards = d.wildcards || pattern != anyName && strings.HasPrefix(pattern, "*")
	}
	return d.rules[pattern]
}

// cutPatterns splits "/a/b/REST". Without a leading slash, REST is for all names.
func (p *parser) cutPatterns(value string) (patterns []string, rest string, err error) {
	if !strings.HasPrefix(value, "/") {
		return []string{anyName}, value, nil
	}
	parts := strings.Split(value[1:], "/")
	if len(parts) == 1 {
		return nil, "", errors.New("a / is missing after the domain")
	}
	for _, text := range parts[:len(parts)-1] {
		pattern := canonical(strings.TrimLeft(text, "."))
		if text != "" && (pattern == "" || pattern == "#") {
			pattern = anyName
		}
		if _, err := parseName(pattern); err != nil && pattern != plainName {
			p.warn(p.at, "%q matches no name", text) // dnsmasq starts, and block lists have such lines
			continue
		}
		patterns = append(patterns, pattern)
	}
	return patterns, strings.TrimSpace(parts[len(parts)-1]), nil
}

func (p *parser) address(l line) error {
	patterns, text, err := p.cutPatterns(l.value())
	if err != nil {
		return err
	}
	var ip netip.Addr
	if text != "" && text != "#" {
		if ip, err = parseAddr(text); err != nil {
			return err
		}
	}
	for _, pattern := range patterns {
		switch r := p.Domains.rule(pattern); {
		case text == "":
			r.local = true
		case text == "#":
			r.null = true
		default:
			r.addrs = append(r.addrs, ip)
		}
	}
	return nil
}

// authZone keeps the half of the directive that local clients see: the zone is not forwarded.
func (p *parser) authZone(l line) error {
	zone, err := parseName(l.fields()[0])
	if err != nil {
		return err
	}
	p.Domains.rule(zone).local = true
	p.warn(p.at, "auth-zone: %s is served like local=/%[1]s/, without SOA and NS records", zone)
	return nil
}

func (p *parser) authServer(l line) error {
	if len(l.raw) > 1 {
		return errors.New("berth is no public authoritative server, so the zone would go dark: " +
			"keep dnsmasq on that interface, or remove the line")
	}
	return p.ignore(l.name, "berth is no public authoritative server")
}
