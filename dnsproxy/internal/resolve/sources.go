package resolve

import (
	"cmp"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/host/hostdns"

	"github.com/miekg/dns"
)

// A source claims some names, and decides about their queries.
type source struct {
	name    berth.DNSSource
	ask     func(*request) (_ Plan, claimed bool)
	summary string // for `berth explain`
}

// sources are asked in this order, and the first that claims a name decides. docs/reference/dns.md has the same list.
var sources = []source{
	{berth.FromSearchDomain, fromSearchDomain, "a name of the catalog with a search domain behind it"},
	{berth.FromStatic, fromStatic, "a static record or a hosts file"},
	{berth.FromDnsmasqRecord, fromDnsmasqRecords, "a record in dnsmasq's configuration or in its hosts files"},
	{berth.FromLoop, fromLoop, "a query that an upstream has sent back"},
	{berth.FromReverse, fromCatalogAddresses, "the reverse name of an address in the catalog"},
	{berth.FromCatalog, fromCatalog, "a name in the catalog's domain"},
	{berth.FromHostName, fromContainers, "the host name of a container or a device"},
	{berth.FromDnsmasqRule, fromDnsmasqRules, "a domain of dnsmasq's address, server or local"},
	{berth.FromDomainRule, fromDomainRules, "a domain in dns_config.upstreams or dns_config.local_zones"},
	{berth.FromLinkName, fromLinkNames, "a name that a VPN resolves"},
	{berth.FromSpecial, fromSpecialNames, "a name for special use"},
	{berth.FromShortName, fromShortNames, "a single label: a service, a node, a container, or else a name of the LAN"},
	{berth.FromPrivateReverse, fromPrivateReverse, "the reverse name of a private address"},
	{berth.FromSiteDomain, fromSiteDomains, "a domain of this host's own networks"},
	{berth.FromUpstream, fromDefaultUpstreams, "no other source has the name"},
}

// request is a query on its way through the sources.
type request struct {
	build
	q       *wire.Query
	domains longest
	reverse *response.Response // the catalog's, if it only stands in for the later sources
}

// longest has the configured domains that a name is in, without those that lose to a longer one.
type longest struct {
	zone    *domain // the catalog's
	dnsmasq dnsmasq.Match
	rule    *rule

	zoneAt, ruleAt int // their offsets in the name
}

func (set *Settings) longestDomains(q *wire.Query) (d longest) {
	d.rule, d.ruleAt = set.rules.find(q.Name())
	d.zone, d.zoneAt = zoneOf(set.suffixes, q.Name())
	match := set.Static.dnsmasq.match(set, q)
	ruleIsLonger := d.rule != nil && d.ruleAt < d.zoneAt
	if d.zone != nil && (ruleIsLonger || overridesCatalog(match, d.zone)) {
		d.zone = nil
	}
	dnsmasqWins := d.rule == nil || (match.Length > len(d.rule.text) && match.Action != dnsmasq.Catalog)
	if dnsmasqWins {
		d.dnsmasq = match
	}
	return d
}

func (z *Resolver) newRequest(scope hostScope, set *Settings, q *wire.Query) *request {
	r := &request{q: q, domains: set.longestDomains(q)}
	r.build = build{set: set, qtype: q.Type, zone: set.domain, at: -1, dc: set.dc, resolver: z, scope: scope}
	r.asker = berth.Asker{Node: set.node, Networks: q.Networks, OnHost: q.OnHost, Bridges: set.Bridges}
	if rule := r.domains.rule; rule != nil && rule.index < 0 {
		r.apex = r.domains.ruleAt
	}
	return r
}

// Resolve decides how a client's query gets its response. It does not block.
func (z *Resolver) Resolve(set *Settings, q *wire.Query) Plan {
	if z.hosts.addedAt(q.Name()) > 0 && z.denySearchSuffix(set, q) == nil {
		return z.plan(set, q)
	}
	return z.planWithin(hostScope{client: true}, set, q)
}

// MayClaim reports whether a source may have claimed a name since the forwarder has cached a response for it.
func (z *Resolver) MayClaim(set *Settings, q *wire.Query) bool {
	return mayJoinCatalog(q) || z.hosts.have(q) || z.denySearchSuffix(set, q) != nil
}

// Route tells where the forwarder sends q; false: q is not forwarded.
func (z *Resolver) Route(q *wire.Query) (forward.Route, bool) {
	f := z.planWithin(hostScope{none: z.hosts.addedAt(q.Name()) > 0}, z.set.Load(), q).Forwarding()
	if f == nil {
		return forward.Route{}, false
	}
	return f.Route, true
}

// plan is Resolve for a name to which no resolver has added a search domain, such as the target of an alias. Below an
// added domain, an inquiry asks the sources several times.
func (z *Resolver) plan(set *Settings, q *wire.Query) Plan {
	if z.hosts.addedAt(q.Name()) == 0 {
		return z.planWithin(hostScope{}, set, q)
	}
	in := &inquiry{resolver: z, set: set, replies: map[string][]byte{}}
	if z.forwarder.CameBack(q) {
		return Plan{once(in.build(q).nxdomain()), why{source: berth.FromLoop}}
	}
	return in.plan(q)
}

// planWithin asks the sources, without regard to the upstreams' responses.
func (z *Resolver) planWithin(scope hostScope, set *Settings, q *wire.Query) (p Plan) {
	r, seen := z.newRequest(scope, set, q), z.versions.All.Load()
	for _, source := range z.sources {
		var claimed bool
		if p, claimed = source.ask(r); claimed {
			p.source = cmp.Or(p.source, source.name)
			break
		}
	}
	return r.amend(p.orElse(r.reverse), seen)
}

// amend applies the rules that hold for all sources. seen is the version of the catalog before they were asked. A name
// exists if static data has other types of it or names below it, whatever the other sources say.
func (r *request) amend(p Plan, seen uint64) Plan {
	all, static := &r.resolver.versions.All, r.set.Static
	if f := p.Forwarding(); f != nil {
		if a := r.withheld(f); a != nil {
			p.outcome, p.lack = a, lacksUpstream
		} else if f.Exists = static.exists(r.q.Name()); f.Fallback != nil {
			f.Fallback.Version, f.Fallback.Seen = all, seen
			if f.Exists {
				f.Fallback.Rcode = dns.RcodeSuccess
			}
		}
	}
	if isBinding(r.q) && r.resolver.hosts.addedAt(r.q.Name()) == 0 { // below an added domain, the query has its own inquiry
		p = (&inquiry{resolver: r.resolver, set: r.set}).withoutPublicBinding(r.q, p)
	}
	a := p.Response()
	if a != nil && a.Version == nil { // a container may get the name
		a.Version, a.Seen = all, seen
	}
	if p.missing() && p.source != berth.FromSearchDomain && static.exists(r.q.Name()) {
		a.Rcode, a.Empty = dns.RcodeSuccess, false
	}
	return p
}

// withheld returns the response to a query that must not be forwarded after all, or nil.
func (r *request) withheld(f *Forwarding) *response.Response {
	b := &build{set: r.set, qtype: r.q.Type, zone: r.set.domain, at: -1}
	if a := r.set.Static.dnsmasq.restrict(b, r.q, f); a != nil {
		return a
	}
	if r.q.Src.Addr() == hostdns.LinkAddr { // systemd-resolved has routed the name here, and would do so again
		return once(b.nxdomain())
	}
	return nil
}
