package resolve

import (
	"bytes"
	"slices"

	"berth"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// fromSearchDomain claims the names that denySearchSuffix denies. Its responses depend on the client.
func fromSearchDomain(r *request) (Plan, bool) {
	if r.scope.client {
		if a := r.resolver.denySearchSuffix(r.set, r.q); a != nil {
			return respond(once(a)), true
		}
	}
	return Plan{}, false
}

// denySearchSuffix returns NXDOMAIN for a catalog name with a search domain behind it, and nil for other names. A resolver
// tries pay.service.consul.corp.example when pay has no instance, and a wildcard in corp.example would get its requests.
//
// Only this host's search list is known. A container or another host may have any, so for them every suffix counts
// behind a service that exists. Other names may be those of another Consul, in a domain such as consul.example.com.
func (z *Resolver) denySearchSuffix(set *Settings, q *wire.Query) *response.Response {
	name := q.Name()
	for at := 1 + int(name[0]); at < len(name); at += 1 + int(name[at]) {
		if z.suffixesHost(set, q, at) {
			return (&build{set: set, zone: set.domain, at: -1}).nxdomain()
		}
		for _, d := range set.suffixes {
			suffix, ok := bytes.CutPrefix(name[at:], d.wire[:len(d.wire)-1])
			searched := ok && set.site.search[string(suffix)]
			if !ok || len(suffix) == 1 || q.Loopback && !searched {
				continue
			}
			if labels := wire.SplitName(name[:at]); z.meansCatalog(labels, searched) && !set.claims(q, suffix) {
				b := &build{set: set, zone: set.domain, at: -1}
				// glibc reports the result of its last try, which must not hide that the name itself has failed.
				if _, short := searchPrefix(labels); !short && !z.hasCatalog() {
					return b.servfail(dns.ExtendedErrorCodeNotReady)
				}
				return b.nxdomain()
			}
		}
	}
	return nil
}

// suffixesHost reports whether q's name is a reserved host name with a search domain behind it, which begins at that offset.
// Other clients' search lists are not known, but mostly have the name's own domain: wiki.example.com.example.com.
func (z *Resolver) suffixesHost(set *Settings, q *wire.Query, at int) bool {
	host, suffix := q.Name()[:at], q.Name()[at:]
	return z.hosts.m.Load() != nil && len(suffix) > 1 &&
		(set.site.search[string(suffix)] || bytes.HasSuffix(host, suffix[:len(suffix)-1])) &&
		z.reserved(wire.SplitName(host), "") && !set.claims(q, suffix)
}

// meansCatalog reports whether the labels left of the catalog's domain can only be meant for the catalog. A site may have a
// host named consul, with names such as ui.consul and _443._tcp.consul below it. searched reports whether the suffix
// is known to be a search domain.
func (z *Resolver) meansCatalog(labels []string, searched bool) bool {
	n := parseCatalogName(labels)
	isKeyword := func(label string) bool { return label == berth.SearchLabel || slices.Contains(ReservedLabels, label) }
	return n.name != "" && (searched && slices.ContainsFunc(labels[1:], isKeyword) || len(z.byShortName(n.name)) > 0)
}

// claims reports whether the catalog or the operator has a use for q's name that is more specific than its suffix.
func (set *Settings) claims(q *wire.Query, suffix []byte) bool {
	name := q.Name()
	specific := func(found bool, at int) bool { return found && len(name)-at > len(suffix) }
	zone, _ := zoneOf(set.suffixes, name)
	rule, ruleAt := set.rules.find(name)
	link, linkAt := zoneOf(set.site.rules, name)
	tree, treeAt := set.Static.trees.find(name)
	return zone != nil || set.Static.names[string(name)] != nil ||
		specific(rule != nil, ruleAt) || specific(link != nil, linkAt) || specific(tree != nil, treeAt) ||
		set.Static.dnsmasq.claims(set, q, suffix)
}
