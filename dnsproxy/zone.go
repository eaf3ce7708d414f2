package dnsproxy

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/failoverdc"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/host/hostdns"
	"berth/internal/proxied"
	"berth/internal/text/servicename"

	"github.com/miekg/dns"
)

// plan is how a question will be answered. One of answer, remote, pending, cname and route is set.
type plan struct {
	answer  *response.Response
	remote  *catalogName        // takes a question to another datacenter: see remote.go
	pending *failoverdc.Refresh // of a failover datacenter, after which the plan is made again: see fallback.go
	cname   string              // host name to follow: see chase.go
	ttl     uint32              // of the CNAME
	route   *forward.Route      // upstreams to ask
	build   *build

	fallback *response.Response // with route: the answer unless an upstream knows the name
	inquiry  *inquiry           // with route: it waits for these upstreams, after which the plan is made again
	reply    []byte             // with route: what the upstreams have replied already

	host      bool // the name is a container's
	proven    bool // it is so by a proof, which holds for no alias
	partial   bool // that proof does not hold for the whole name, so the upstreams come first
	emptied   bool // it has no usable instance
	unserved  bool // it is an SRV name that no instance serves
	leftAlone bool // the answer has proposals with proxied.MetaLeftAlone
}

// hasRecords reports whether a local plan is an alias, or has more than CNAMEs.
func (p *plan) hasRecords() bool {
	if a := p.answer; a != nil && a.Count() > 0 {
		return wire.Get16(a.Record(a.Count()-1).Body, 0) != dns.TypeCNAME
	}
	return p.cname != ""
}

// onceIf keeps the plan's response from being stored, if it has one and the condition holds.
func (p plan) onceIf(condition bool) plan {
	if condition && p.answer != nil {
		p.answer.Once = true
	}
	return p
}

// route tells where the forwarder sends q; false: q is not forwarded.
func (z *zones) route(q *wire.Query) (forward.Route, bool) {
	p := z.planWithin(hostScope{none: z.hosts.addedAt(q.Name()) > 0}, z.set.Load(), q)
	if p.route == nil {
		return forward.Route{}, false
	}
	return *p.route, true
}

// plan decides how to answer q.
func (z *zones) plan(set *settings, q *wire.Query) plan {
	if z.hosts.addedAt(q.Name()) == 0 {
		return z.planWithin(hostScope{}, set, q)
	}
	in := &inquiry{zones: z, set: set, replies: map[string][]byte{}}
	if z.forwarder.CameBack(q) {
		return plan{answer: in.build(q).nxdomain()}.onceIf(true)
	}
	return in.plan(q)
}

// planWithin is plan without regard to the upstreams' responses. A name exists if static data has other types of it or
// names below it, whatever the other sources say.
func (z *zones) planWithin(scope hostScope, set *settings, q *wire.Query) plan {
	seen := z.versions.All.Load()
	p := set.static.dnsmasq.restrict(set, q, z.firstPlan(scope, set, q))
	if p.route != nil && q.Src.Addr() == hostdns.LinkAddr { // systemd-resolved has routed the name here, and would do so again
		p = plan{answer: (&build{set: set, zone: set.domain, at: -1}).nxdomain()}.onceIf(true)
	}
	if p.answer != nil && p.answer.Version == nil { // a container may get the name
		p.answer.Version, p.answer.Seen = &z.versions.All, seen
	}
	switch {
	case p.route != nil:
		p.route.Exists = set.static.exists(q.Name())
		if a := p.fallback; a != nil {
			a.Version, a.Seen = &z.versions.All, seen
			if p.route.Exists {
				a.Rcode = dns.RcodeSuccess
			}
		}
	case p.answer != nil && p.answer.Rcode == dns.RcodeNameError && set.static.exists(q.Name()):
		a := *p.answer
		a.Rcode, a.Empty = dns.RcodeSuccess, false
		p.answer = &a
	}
	return p
}

// firstPlan is the first answer in this order: static data, reverse names of the catalog, per-domain upstreams longer
// than our domain, catalog names, hosts of containers, special names, short names, reverse names of private networks, upstreams.
func (z *zones) firstPlan(scope hostScope, set *settings, q *wire.Query) plan {
	b := &build{set: set, qtype: q.Type, zone: set.domain, at: -1, dc: set.dc, zones: z, scope: scope}
	b.asker = berth.Asker{Node: set.node, Networks: q.Networks, OnHost: q.OnHost, Bridges: set.Bridges}
	rule, ruleAt := set.rules.find(q.Name())
	if rule != nil && rule.index < 0 {
		b.apex = ruleAt
	}
	if p, ok := b.static(q); ok {
		return p
	}
	if z.forwarder.CameBack(q) {
		return plan{answer: b.nxdomain()}.onceIf(true)
	}
	own, ok := z.reverseOfCatalog(b, q)
	switch {
	case !ok:
		return z.byName(b, q, rule, ruleAt)
	case set.zone.ReverseNames == reverseFallback:
		return z.byName(b, q, rule, ruleAt).orElse(own)
	}
	return own
}

// byName is the part of firstPlan that follows from the name's domain. rule is the longest that it has, at ruleAt.
func (z *zones) byName(b *build, q *wire.Query, rule *rule, ruleAt int) plan {
	set := b.set
	match := set.static.dnsmasq.match(set, q)
	zone, at := zoneOf(set.suffixes, q.Name())
	if zone != nil && (rule == nil || ruleAt >= at) && !overridesCatalog(match, zone) {
		b.zone, b.at = zone, at
		_, b.apex = zoneOf(set.apexes, q.Name())
		if q.OwnProject {
			return plan{answer: b.nxdomain()}
		}
		labels, _ := set.catalogLabels(q, at)
		if prefix, short := searchPrefix(labels); short && z.leftToSite(serviceName(prefix).name, true) {
			return plan{answer: b.nxdomain()}.onceIf(true)
		}
		return z.inDomain(b, labels)
	}
	if p, ok := z.byHost(b, q); ok {
		return p
	}
	if rule == nil || match.Length > len(rule.text) && match.Action != dnsmasq.Catalog {
		if p, ok := z.byDomain(b, q, match); ok {
			return p
		}
	}
	if rule != nil {
		if rule.index < 0 {
			return plan{answer: b.local(ruleAt == 0)}
		}
		return b.forward(q, rule.index)
	}
	return z.other(b, q)
}

// local is the answer in a zone of ours without data.
func (b *build) local(apex bool) *response.Response {
	if apex {
		return b.nodata()
	}
	return b.nxdomain()
}

// catalog answers a name under the catalog's domain. labels are those left of the domain.
func (z *zones) catalog(b *build, labels []string) plan {
	n := parseCatalogName(labels)
	switch n.kind {
	case kindNone:
		return plan{answer: b.nxdomain()}
	case kindAddr:
		return plan{answer: b.addr(n.name)}
	case kindNS:
		return plan{answer: b.address(b.set.nodeTTL, b.set.self)}
	}
	if n.dc != "" && n.dc != b.set.dc || n.kind == kindQuery {
		if n.kind == kindContainer || n.kind == kindProject { // known in their own datacenter only
			return plan{answer: b.nxdomain()}
		}
		remote := n // only this one needs memory of its own
		return z.remote(b, &remote)
	}
	version := z.versions.Of(n.name)
	seen, seenOfAll := version.Load(), z.versions.All.Load()
	v := z.view()
	if v == nil || !v.Synced() {
		return plan{answer: b.servfail(dns.ExtendedErrorCodeNotReady)}
	}
	if b.set.tooOld(v) {
		return plan{answer: b.servfail(dns.ExtendedErrorCodeNoReachableAuthority)}
	}
	r := n.exactRows(v)
	if !r.found() { // the answer depends on other names, too
		r, version, seen = n.otherRows(v), &z.versions.All, seenOfAll
	}
	if n.kind == kindContainer || n.kind == kindProject {
		r.instances = ownPorts(v, r.instances, b.at < 0)
	}
	if n.kind == kindService && n.dc == "" {
		var pending *failoverdc.Refresh
		if r.instances, pending = b.failOver(n.name, n.tag, r.instances); pending != nil {
			return plan{pending: pending, build: b.clone()}
		}
	}
	var p plan
	if n.kind == kindApex {
		p.answer = b.apexAnswer(v)
	} else {
		p = b.fromRows(&n, r)
	}
	if p.answer != nil {
		p.answer.Version, p.answer.Seen, p.answer.Own = version, seen, version != &z.versions.All
	}
	return p
}

// rows are what a catalog has for a name, in this datacenter or another one.
type rows struct {
	instances []*berth.HealthEntry
	node      *berth.Node
}

func (r rows) found() bool { return r.node != nil || len(r.instances) > 0 }

// exactRows is what the local replica has for a service or node.
func (n *catalogName) exactRows(v catalogView) (r rows) {
	switch n.kind {
	case kindService:
		r.instances = v.Service(n.name)
	case kindNode:
		r.node, _ = v.Node(n.name)
	}
	return r
}

// otherRows is what the local replica has for n if it has no exact rows. A service my_app is registered as my-app, because
// not all programs accept names with an underscore.
func (n *catalogName) otherRows(v catalogView) rows {
	clean := strings.ReplaceAll(n.name, "_", "-")
	switch n.kind {
	case kindContainer:
		return rows{instances: named(v, clean+".container")}
	case kindProject:
		return rows{instances: named(v, clean+".project")}
	}
	if n.kind == kindService {
		return rows{instances: serviceOrAlias(v, clean)}
	}
	return rows{}
}

// serviceOrAlias returns the instances of a service, or else of the one with that alias.
func serviceOrAlias(v catalogView, name string) []*berth.HealthEntry {
	if entries := v.Service(name); len(entries) > 0 {
		return entries
	}
	return servicename.Unambiguous(named(v, name+servicename.AliasSuffix))
}

// named is all instances that have a further name.
func named(v catalogView, name string) (out []*berth.HealthEntry) {
	for _, service := range v.Named(name) {
		for _, e := range v.Service(service) {
			if e.Service.HasDNSName(name) {
				out = append(out, e)
			}
		}
	}
	return out
}

// ownPorts drops the instances that lead to a container's proxy. They stay only for the full name of a container that has
// no others, by which `berth wait` finds it, and only while no other host has a better proof.
func ownPorts(v catalogView, all []*berth.HealthEntry, shortName bool) []*berth.HealthEntry {
	own := slices.DeleteFunc(slices.Clone(all), func(e *berth.HealthEntry) bool { return proxied.Is(e.Service.Meta) })
	if len(own) > 0 || shortName {
		return own
	}
	return matching(all, func(e *berth.HealthEntry) bool { return !proxied.Outdone(e, v.Service(e.Service.Name)) })
}

// fromRows answers a catalog name from its rows.
func (b *build) fromRows(n *catalogName, r rows) plan {
	switch {
	case n.kind == kindEmpty, n.open && len(r.instances) == 0:
		return plan{answer: b.nodata()}
	case n.kind == kindService, n.kind == kindContainer, n.kind == kindProject:
		if a := b.zones.pools.answer(b, n, r.instances); a != nil {
			return plan{answer: a}
		}
		return b.service(r.instances, n.tag, b.serviceTTL(n.name, r.instances))
	case r.node == nil:
		return plan{answer: b.nxdomain()}
	}
	return b.node(r.node)
}

// apexAnswer is for the catalog's domain itself.
func (b *build) apexAnswer(v catalogView) *response.Response {
	a := b.answer()
	switch b.qtype {
	case dns.TypeSOA:
		a.Records, a.Dated = []response.Record{{Body: b.soaBody(b.at)}}, true
		a.Authority, a.Glue = b.nameServers(v)
	case dns.TypeNS:
		a.Records, a.Glue = b.nameServers(v)
	default:
		return b.nodata()
	}
	a.Lead = len(a.Records)
	return a
}

// nameServers is up to three server nodes as NS records of the apex, with their addresses.
func (b *build) nameServers(v catalogView) (ns, glue []response.Record) {
	servers := append(v.Servers()[:0:0], v.Servers()...)
	rand.Shuffle(len(servers), func(i, j int) { servers[i], servers[j] = servers[j], servers[i] })
	ttl := b.set.nodeTTL
	add := func(name []byte, ips ...netip.Addr) {
		ns = append(ns, response.Record{Body: response.NameBody(dns.TypeNS, ttl, name)})
		for _, ip := range ips {
			if ip.IsValid() {
				glue = append(glue, response.Record{Owner: name, Body: response.AddressBody(ip, ttl)})
			}
		}
	}
	for _, n := range servers[:min(3, len(servers))] {
		name, ok := b.nodeName(n.Name)
		if !ok {
			continue
		}
		v4, v6, _ := addresses(n.Address, n.TaggedAddresses["lan_ipv4"], n.TaggedAddresses["lan_ipv6"])
		add(name, v4, v6)
	}
	if len(ns) == 0 {
		name, _ := wire.AppendName(nil, "ns."+b.zone.text)
		add(name, b.set.self)
	}
	return ns, glue
}

// other answers names that are neither static nor under a configured domain.
func (z *zones) other(b *build, q *wire.Query) plan {
	if index, ok := b.set.site.names[string(q.Name())]; ok && q.Labels > 1 {
		return b.forward(q, index)
	}
	if p, ok := b.special(q); ok {
		return p
	}
	if q.Labels == 1 {
		if p, ok := z.short(b, q); ok {
			return p
		}
	}
	if p, ok := z.privateReverse(b, q); ok {
		return p
	}
	if r, _ := zoneOf(b.set.site.rules, q.Name()); r != nil {
		return b.forward(q, r.index)
	}
	return b.forward(q, forward.Default)
}

// forward asks the upstreams of a rule, unless the question must not leave this host.
func (b *build) forward(q *wire.Query, rule int) plan {
	switch {
	case q.Type == dns.TypeANY && !b.set.fwd.ForwardANY:
		return plan{answer: b.minimalANY(q)}
	case q.Type == dns.TypeAAAA && b.set.fwd.FilterAAAA:
		a := b.answer()
		a.Authoritative = false
		return plan{answer: a}
	}
	return plan{route: &forward.Route{Rule: rule}}
}

// short answers a single label as the service of that name, or else the node or the container: the resolvers of HAProxy,
// nginx and containers with ndots:0 have no search list. Unknown labels go only to the LAN.
func (z *zones) short(b *build, q *wire.Query) (plan, bool) {
	switch q.Type {
	case dns.TypeSOA, dns.TypeNS, dns.TypeDS, dns.TypeDNSKEY:
		return plan{route: &forward.Route{Rule: forward.Default}}, true
	}
	label := string(q.Name()[1 : len(q.Name())-1])
	if !b.set.zone.NoShortNames && !b.set.exclude[label] && !q.OwnProject && !z.leftToSite(label, false) {
		p, unknown := plan{}, true
		for _, what := range []string{"service", "node", "container"} {
			p = z.catalog(b, []string{label, what})
			if unknown = p.answer != nil && p.answer.Rcode == dns.RcodeNameError; !unknown || p.answer.Empty {
				break
			}
		}
		// The service nas at the host name nas: only an upstream can know the address.
		if strings.EqualFold(strings.TrimSuffix(p.cname, "."), label) {
			p, unknown = plan{answer: b.nxdomain()}, true
		}
		switch q.Type {
		case dns.TypeA, dns.TypeAAAA, dns.TypeSRV, dns.TypeANY:
			if !unknown || p.answer.Empty && !b.set.fwd.NoDomainNeeded {
				return p, true
			}
		default:
			if !unknown {
				return p, true
			}
		}
	}
	if b.set.fwd.NoDomainNeeded {
		return plan{}, false
	}
	return b.askLAN(q, b.set.fwd.StrictDomainNeeded, b.nxdomain()), true
}

// minimalANY answers ANY outside our zones (RFC 8482): ask again over TCP, or HINFO.
func (b *build) minimalANY(q *wire.Query) *response.Response {
	a := b.answer()
	a.Authoritative = false
	if !q.TCP && !q.Loopback {
		a.RetryTCP = true
		return a
	}
	data := append([]byte{7}, "RFC8482\x00"...)
	a.Records = []response.Record{{Body: append(response.Body(dns.TypeHINFO, 3600, len(data)), data...)}}
	return a
}

// specialNames are not forwarded (RFC 6761, 7686, 9462), except for .local where the site uses it.
var specialNames = []domain{
	newDomain("localhost"), newDomain("invalid"), newDomain("onion"), newDomain("local"), newDomain("resolver.arpa"),
}

// special answers special names: localhost and all names below it are this host.
func (b *build) special(q *wire.Query) (plan, bool) {
	special, at := zoneOf(specialNames, q.Name())
	if special == nil {
		return plan{}, false
	}
	if r, _ := zoneOf(b.set.site.rules, q.Name()); r != nil && special.text == "local" {
		return b.forward(q, r.index), true
	}
	b.apex = at
	if special.text == "localhost" {
		return plan{answer: b.address(b.set.nodeTTL, netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback())}, true
	}
	return plan{answer: b.local(at == 0)}, true
}
