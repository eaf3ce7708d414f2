package resolve

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"berth"
	"berth/dnsproxy/internal/failoverdc"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/proxied"
	"berth/internal/text/servicename"

	"github.com/miekg/dns"
)

// fromCatalog claims the names in the catalog's domain.
func fromCatalog(r *request) (Plan, bool) {
	if r.domains.zone == nil {
		return Plan{}, false
	}
	r.zone, r.at = r.domains.zone, r.domains.zoneAt
	_, r.apex = zoneOf(r.set.apexes, r.q.Name())
	if r.q.OwnProject {
		return respond(r.nxdomain()), true
	}
	labels, _ := r.set.catalogLabels(r.q, r.at)
	if prefix, short := searchPrefix(labels); short && r.resolver.leftToSite(serviceName(prefix).name, true) {
		return respond(once(r.nxdomain())), true
	}
	return r.resolver.inDomain(&r.build, labels), true
}

// catalog answers a name under the catalog's domain. labels are those left of the domain.
func (z *Resolver) catalog(b *build, labels []string) Plan {
	n := parseCatalogName(labels)
	switch n.kind {
	case kindNone:
		return respond(b.nxdomain())
	case kindAddr:
		return respond(b.addr(n.name))
	case kindNS:
		return respond(b.address(b.set.nodeTTL, b.set.self))
	}
	otherDatacenter := n.dc != "" && n.dc != b.set.dc
	if otherDatacenter || n.kind == kindQuery {
		if n.kind == kindContainer || n.kind == kindProject { // known in their own datacenter only
			return respond(b.nxdomain())
		}
		return z.remote(b, &n)
	}
	version := z.versions.Of(n.name)
	seen, seenOfAll := version.Load(), z.versions.All.Load()
	v := z.view()
	if v == nil || !v.Synced() {
		return respond(b.servfail(dns.ExtendedErrorCodeNotReady))
	}
	if b.set.tooOld(v) {
		return respond(b.servfail(dns.ExtendedErrorCodeNoReachableAuthority))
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
			return Plan{outcome: &refresh{pending, b.set}}
		}
	}
	var p Plan
	if n.kind == kindApex {
		p = respond(b.apexAnswer(v))
	} else {
		p = b.fromRows(&n, r)
	}
	if a := p.Response(); a != nil {
		a.Version, a.Seen, a.Own = version, seen, version != &z.versions.All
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
func (n *catalogName) exactRows(v View) (r rows) {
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
func (n *catalogName) otherRows(v View) rows {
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
func serviceOrAlias(v View, name string) []*berth.HealthEntry {
	if entries := v.Service(name); len(entries) > 0 {
		return entries
	}
	return servicename.Unambiguous(named(v, name+servicename.AliasSuffix))
}

// named is all instances that have a further name.
func named(v View, name string) (out []*berth.HealthEntry) {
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
func ownPorts(v View, all []*berth.HealthEntry, shortName bool) []*berth.HealthEntry {
	own := slices.DeleteFunc(slices.Clone(all), func(e *berth.HealthEntry) bool { return proxied.Is(e.Service.Meta) })
	if len(own) > 0 || shortName {
		return own
	}
	return matching(all, func(e *berth.HealthEntry) bool { return !proxied.Outdone(e, v.Service(e.Service.Name)) })
}

// fromRows answers a catalog name from its rows.
func (b *build) fromRows(n *catalogName, r rows) Plan {
	switch {
	case n.kind == kindEmpty, n.open && len(r.instances) == 0:
		return respond(b.nodata())
	case n.kind == kindService, n.kind == kindContainer, n.kind == kindProject:
		var p Plan
		if a := b.resolver.pools.answer(b, n, r.instances); a != nil {
			p = respond(a)
		} else {
			p = b.service(r.instances, n.tag, b.serviceTTL(n.name, r.instances))
		}
		if n.kind == kindService && len(r.instances) > 0 && r.instances[0].Service != nil { // the name may be an alias
			p.service, p.datacenter = r.instances[0].Service.Name, b.dc
		}
		return p
	case r.node == nil:
		return respond(b.nxdomain())
	}
	return b.node(r.node)
}

// apexAnswer is for the catalog's domain itself.
func (b *build) apexAnswer(v View) *response.Response {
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
func (b *build) nameServers(v View) (ns, glue []response.Record) {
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
