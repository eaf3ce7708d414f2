package resolve

import (
	"slices"

	"berth"
	"berth/dnsproxy/wire"
)

// cutSearchLabel is searchPrefix for labels in wire format.
func cutSearchLabel(labels []byte) (prefix []byte, ok bool) {
	const search = string(rune(len(berth.SearchLabel))) + berth.SearchLabel
	at, ok := wire.Suffix(labels, []byte(search))
	if !ok || at == 0 {
		return nil, false
	}
	return labels[:at], true
}

// catalogLabels returns the labels left of the catalog's domain, which begins at the offset at. It reads
// web.service.consul.short.consul as web.service.consul. When a crash or a slow start has cost a query, a host's resolver
// gets NXDOMAIN from the next server in resolv.conf, and comes back to berth only with its search domain.
func (set *Settings) catalogLabels(q *wire.Query, at int) (labels []string, secondTry bool) {
	if prefix, ok := cutSearchLabel(q.Name()[:at]); ok {
		var room [256]byte
		full := append(append(room[:0], prefix...), 0)
		if zone, end := zoneOf(set.suffixes, full); zone != nil {
			first := q.About(full, q.Type)
			if labels := wire.SplitName(first.Name()[:end]); isFullName(labels) && !set.overrides(first) {
				return labels, true
			}
		}
	}
	return wire.SplitName(q.Name()[:at]), false
}

// isFullName reports whether the labels left of the domain name something without the search domain.
func isFullName(labels []string) bool {
	_, short := searchPrefix(labels)
	return !short && parseCatalogName(labels).name != ""
}

// overrides reports whether static data or a rule decides about a name in the catalog's domain.
func (set *Settings) overrides(q *wire.Query) bool {
	tree, _ := set.Static.trees.find(q.Name())
	return tree != nil || set.Static.exists(q.Name()) || set.longestDomains(q).zone == nil
}

// searchPrefix returns the labels that a client had before its resolver appended the search domain. labels are those
// left of the catalog's domain.
func searchPrefix(labels []string) (prefix []string, ok bool) {
	n := len(labels)
	if n < 2 || labels[n-1] != berth.SearchLabel {
		return nil, false
	}
	return labels[:n-1], true
}

// endsInKeyword reports whether a prefix has two readings: blue.node.short is the tag blue of a service named node, or
// the node blue in a datacenter named short.
func endsInKeyword(prefix []string) bool {
	return len(prefix) > 1 && slices.Contains(ReservedLabels, prefix[len(prefix)-1])
}

// inDomain answers a name below the catalog's domain. Of two readings it takes the service's, if that has the tag.
func (z *Resolver) inDomain(b *build, labels []string) Plan {
	prefix, ok := searchPrefix(labels)
	if !ok || !endsInKeyword(prefix) {
		return z.catalog(b, labels)
	}
	n := serviceName(prefix)
	if anyTagged(z.byShortName(n.name), n.tag) {
		labels = append(slices.Clone(prefix), "service")
	}
	return z.catalog(b, labels).onceIf(true) // a cached response would follow only one of the readings
}
