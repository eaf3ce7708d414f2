package resolve

import (
	"cmp"
	"net/netip"
	"slices"
	"sort"
	"strings"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/dropin/dnsmasq"

	"github.com/miekg/dns"
)

// dnsmasqZone answers by dnsmasq's rules. They differ from those of Static: a record or an
// address hides only its own type, and the longest domain wins among address, server and local.
// Methods take a nil zone, which has nothing.
type dnsmasqZone struct {
	conf    *dnsmasq.Config
	records map[string][]dnsmasq.Record // by type; a name that only has others below it has nil
}

// AddDnsmasq adds the records and rules of dnsmasq's configuration and of its hosts files.
func (static *Static) AddDnsmasq(c *dnsmasq.Config, hosts []HostsEntry) {
	lines := func(yield func(netip.Addr, []string) bool) {
		for _, h := range hosts {
			if !yield(h.IP.WithZone(""), h.Names) {
				return
			}
		}
	}
	d := &dnsmasqZone{conf: c, records: map[string][]dnsmasq.Record{}}
	for _, r := range c.Records(lines, dnsmasq.HostAddrs()) {
		d.records[r.Name] = append(d.records[r.Name], r)
		for _, above, ok := strings.Cut(r.Name, "."); ok; _, above, ok = strings.Cut(above, ".") {
			if _, known := d.records[above]; known {
				break
			}
			d.records[above] = nil
		}
	}
	for name, list := range d.records {
		if len(list) > 1 {
			d.records[name] = distinctByType(list)
		}
	}
	static.dnsmasq = d
}

// distinctByType sorts records by type, and keeps the first of those with the same data.
func distinctByType(list []dnsmasq.Record) []dnsmasq.Record {
	type content struct {
		rtype uint16
		data  string
	}
	seen := make(map[content]bool, len(list))
	list = slices.DeleteFunc(list, func(r dnsmasq.Record) bool {
		key := content{r.Type, string(r.Data)}
		repeated := seen[key]
		seen[key] = true
		return repeated
	})
	slices.SortStableFunc(list, func(a, b dnsmasq.Record) int { return cmp.Compare(a.Type, b.Type) })
	return list
}

// ofType returns the records of a name that a query of this type asks for.
func (d *dnsmasqZone) ofType(name string, qtype uint16) []dnsmasq.Record {
	list := d.records[name]
	if qtype == dns.TypeANY {
		return list
	}
	list = list[sort.Search(len(list), func(i int) bool { return list[i].Type >= qtype }):]
	return list[:sort.Search(len(list), func(i int) bool { return list[i].Type > qtype })]
}

// dotted is a wire name in the form that package dnsmasq takes.
func dotted(name []byte) string { return strings.TrimSuffix(wire.NameText(name), ".") }

// exists reports whether a wire name has records of any type, or names below it.
func (d *dnsmasqZone) exists(packed []byte) bool {
	if d == nil {
		return false
	}
	name := dotted(packed)
	_, known := d.records[name]
	_, synthetic := d.conf.SynthAddress(name)
	return known || synthetic || d.conf.Domains.Match(name, dns.TypeANY).Action == dnsmasq.Answer
}

// fromDnsmasqRecords claims the queries for which dnsmasq's files have a record of that type.
func fromDnsmasqRecords(req *request) (Plan, bool) {
	b, q, d := &req.build, req.q, req.set.Static.dnsmasq
	if d == nil {
		return Plan{}, false
	}
	name, a := dotted(q.Name()), b.answer()
	for _, r := range d.ofType(name, dns.TypeCNAME) {
		if r.Target != "" {
			return b.alias(r.Target, r.TTL), true
		}
	}
	list := d.ofType(name, q.Type)
	for i := range response.Spread(len(list), response.MaxRecords) {
		a.Records = append(a.Records, d.pack(list[i]))
	}
	if len(a.Records) == 0 {
		if r, ok := d.synthesize(name, q.Name()); ok && (r.Type == q.Type || q.Type == dns.TypeANY) {
			a.Records = append(a.Records, d.pack(r))
		}
	}
	a.Partial = true
	return respond(a), len(a.Records) > 0
}

func (d *dnsmasqZone) synthesize(name string, packed []byte) (dnsmasq.Record, bool) {
	if ip, full, _ := reverseAddr(packed); full {
		return d.conf.SynthPointer(ip)
	}
	return d.conf.SynthAddress(name)
}

// pack adds the local addresses of the target of an MX or SRV record, for ADDITIONAL.
func (d *dnsmasqZone) pack(r dnsmasq.Record) response.Record {
	body := func(r dnsmasq.Record) []byte { return append(response.Body(r.Type, r.TTL, len(r.Data)), r.Data...) }
	out := response.Record{Body: body(r)}
	if r.Target == "" {
		return out
	}
	out.Target = len(out.Body) - len(r.Target) - 2 // the first label's length, and the root
	for _, family := range []uint16{dns.TypeA, dns.TypeAAAA} {
		glue := d.ofType(r.Target, family)
		for i := range response.Spread(len(glue), MaxGlue) {
			out.Extra = append(out.Extra, body(glue[i]))
		}
	}
	return out
}

// match finds the rule of address, server or local for q.
func (d *dnsmasqZone) match(set *Settings, q *wire.Query) dnsmasq.Match {
	if d == nil {
		return dnsmasq.Match{}
	}
	for m := range d.conf.Domains.Matches(dotted(q.Name()), q.Type) {
		if !set.dnsmasqRoutes.ignores(m) {
			return m
		}
	}
	return dnsmasq.Match{}
}

// claims is Settings.claims for dnsmasq's records and rules.
func (d *dnsmasqZone) claims(set *Settings, q *wire.Query, suffix []byte) bool {
	return d != nil && (d.records[dotted(q.Name())] != nil || d.match(set, q).Length > len(dotted(suffix))+1)
}

// overridesCatalog reports whether a rule is meant for a part of the catalog's domain.
func overridesCatalog(m dnsmasq.Match, zone *domain) bool {
	return m.Action != dnsmasq.Catalog && m.Length >= len(zone.text)
}

// fromDnsmasqRules claims the domains of dnsmasq's address, server and local.
func fromDnsmasqRules(r *request) (Plan, bool) {
	m := r.domains.dnsmasq
	if m.Action == dnsmasq.NoMatch {
		return Plan{}, false
	}
	if m.Length == 0 { // a service's short name is more specific than the rule
		if p, ok := fromShortNames(r); ok && p.Forwarding() == nil && !p.missing() {
			p.source = berth.FromShortName
			return p, true
		}
	}
	name := dotted(r.q.Name())
	return r.byDnsmasqRule(m).matching(name[max(0, len(name)-m.Length):]), true
}

func (r *request) byDnsmasqRule(m dnsmasq.Match) Plan {
	switch m.Action {
	case dnsmasq.Answer:
		a := r.answer()
		a.AddAddresses(m.Addrs, r.set.Static.dnsmasq.conf.LocalTTL)
		a.Partial = true
		return respond(a)
	case dnsmasq.Forward:
		return r.forward(len(r.set.fwd.Domains) + m.Group)
	case dnsmasq.Standard:
		return r.forward(forward.Default)
	}
	name := r.q.Name()
	if at := len(name) - m.Length - 2; m.Length > 0 && at >= 0 {
		if _, whole := wire.Suffix(name, name[at:]); whole { // not so for /*example/
			r.apex = at
		}
	}
	return respond(r.nxdomain())
}

// restrict applies domain-needed and the filters to a query that would be forwarded, unless to berth's own upstreams.
// It returns the response that replaces the upstreams', or nil.
func (d *dnsmasqZone) restrict(b *build, q *wire.Query, f *Forwarding) *response.Response {
	ownRule := f.Rule >= 0 && f.Rule < len(b.set.fwd.Domains)
	if d == nil || ownRule {
		return nil
	}
	switch {
	case d.conf.DomainNeeded && q.Labels == 1 && (q.Type == dns.TypeA || q.Type == dns.TypeAAAA):
		return b.nxdomain()
	case slices.Contains(d.conf.FilterTypes, q.Type) && q.Type != dns.TypeANY:
		a := b.answer()
		a.Authoritative = false
		return a
	case b.set.dnsmasqRoutes.noUpstreams && f.Fallback == nil && (f.Rule == forward.Default || f.Rule >= b.set.site.first):
		a := b.servfail(dns.ExtendedErrorCodeNotReady)
		a.Rcode = dns.RcodeRefused
		return a
	case !d.conf.Filter.Empty():
		f.Filter = &d.conf.Filter
	}
	return nil
}

// dnsmasqRoutes says what is left of dnsmasq's servers without this server's own addresses.
type dnsmasqRoutes struct {
	groups      []forward.DomainConfig
	hasDefaults bool // its files give default upstreams
	noUpstreams bool // nothing gives any, nor will
}

// ignores reports whether dnsmasq would pass over a rule. It drops a server that is dnsmasq itself,
// and prefers a server to "local" for the same pattern, so also for all names.
func (r *dnsmasqRoutes) ignores(m dnsmasq.Match) bool {
	return m.Action == dnsmasq.Forward && len(r.groups[m.Group].Servers) == 0 ||
		m.Action == dnsmasq.Local && m.Any && r.hasDefaults
}
