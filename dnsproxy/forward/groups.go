package forward

import (
	"slices"
	"time"

	"berth/internal/host/hostclock"
)

// routes are the upstreams of a configuration; they are replaced as a whole.
type routes struct {
	cfg     Config
	def     *group
	domains []*group // by index in Config.Domains
	site    []*group // by index in Config.SiteGroups
}

// newRoutes makes the groups of a configuration. What old knows about its upstreams stays.
func newRoutes(cfg Config, old *routes) *routes {
	known := map[Endpoint]*upstream{}
	for _, u := range old.upstreams() {
		known[u.addr] = u
	}
	r := &routes{cfg: cfg, def: newGroup(Default, cfg.Policy, cfg.Upstreams, known)}
	if g := newOrderedGroup(Default, cfg.Upstreams, cfg.SiteLinks, known); g.links != nil || cfg.KeepOrder {
		r.def = g
	}
	for i, d := range cfg.Domains {
		if len(d.Servers) == 1 && d.Servers[0] == "#" {
			r.domains = append(r.domains, r.def)
			continue
		}
		r.domains = append(r.domains, newGroup(i, cfg.Policy, d.Servers, known))
	}
	for i, servers := range cfg.SiteGroups {
		r.site = append(r.site, newOrderedGroup(len(r.domains)+i, servers, cfg.SiteLinks, known))
	}
	if len(r.groups()) > 1 {
		for _, g := range slices.Concat(r.domains, r.site, []*group{r.def}) {
			g.shared = true
		}
	}
	return r
}

// newGroup makes a group of the servers that parse, and adds them to known.
func newGroup(id int, policy string, servers []string, known map[Endpoint]*upstream) *group {
	g := &group{id: id, policy: policy}
	g.explored.Store(hostclock.Steady(time.Now()))
	for _, text := range servers {
		addr, err := ParseEndpoint(text)
		if err != nil {
			continue
		}
		u := known[addr]
		if u == nil {
			u = &upstream{addr: addr}
			known[addr] = u
		}
		g.ups = append(g.ups, u)
	}
	return g
}

// groups are all groups of r, each once.
func (r *routes) groups() []*group {
	all := []*group{r.def}
	for _, g := range r.domains {
		if g != r.def {
			all = append(all, g)
		}
	}
	for _, g := range r.site { // most of them only repeat the default upstreams
		if slices.ContainsFunc(g.ups, func(u *upstream) bool { return !slices.Contains(r.def.ups, u) }) {
			all = append(all, g)
		}
	}
	return all
}

// upstreams are all upstreams of r, each once.
func (r *routes) upstreams() []*upstream {
	var all []*upstream
	seen := map[*upstream]bool{}
	for _, g := range r.groups() {
		for _, u := range g.ups {
			if !seen[u] {
				seen[u] = true
				all = append(all, u)
			}
		}
	}
	return all
}

// group has the upstreams of a rule; without that rule, the default ones.
func (r *routes) group(rule int) *group {
	if i := rule - len(r.domains); i >= 0 && i < len(r.site) {
		return r.site[i]
	}
	if rule < 0 || rule >= len(r.domains) {
		return r.def
	}
	return r.domains[rule]
}

// text is the addresses of the group's upstreams.
func (g *group) text() []string {
	var out []string
	for _, u := range g.ups {
		out = append(out, u.addr.String())
	}
	return out
}
