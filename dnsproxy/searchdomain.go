package dnsproxy

import (
	"slices"

	"berth"
)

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
	return len(prefix) > 1 && slices.Contains(reservedLabels, prefix[len(prefix)-1])
}

// inDomain answers a name below the catalog's domain. Of two readings it takes the service's, if that has the tag.
func (z *zones) inDomain(b *build, labels []string) plan {
	prefix, ok := searchPrefix(labels)
	if !ok || !endsInKeyword(prefix) {
		return z.catalog(b, labels)
	}
	n := serviceName(prefix)
	if anyTagged(z.byShortName(n.name), n.tag) {
		labels = append(slices.Clone(prefix), "service")
	}
	p := z.catalog(b, labels)
	p.once = true // a cached response would follow only one of the readings
	return p
}
