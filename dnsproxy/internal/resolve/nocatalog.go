package resolve

import "strings"

// lastKnown is a View without a catalog that may have a list of the services that there were.
type lastKnown interface {
	Had(name string) (had, known bool)
}

// standIn is a View without a catalog whose server shares its sockets with one that has a catalog.
type standIn interface {
	Expected() bool
}

// LeftToRetry reports whether the other server may get a query that the client repeats, which it would not after SERVFAIL.
func (z *Resolver) LeftToRetry() bool {
	v, ok := z.view().(standIn)
	return ok && v.Expected()
}

func (z *Resolver) hasCatalog() bool {
	v := z.view()
	return v != nil && v.Synced()
}

// hadHost reports whether a view without a catalog lists a complete name, or a wildcard above it.
func hadHost(v View, labels []string) bool {
	name := strings.Join(labels, ".") + "."
	for host := range v.Hosts() {
		if domain, wildcard := strings.CutPrefix(host, "*"); name == host || wildcard && strings.HasSuffix(name, domain) {
			return true
		}
	}
	return false
}

// leftToSite reports whether a short name is treated as no service's although there is no catalog to say so. musl and c-ares
// end their search at a SERVFAIL, before they get to the site's domains. So, without a list, that goes for all names with the
// search domain. The bare label, which a client tries last, still gets SERVFAIL then.
func (z *Resolver) leftToSite(name string, searched bool) bool {
	if z.hasCatalog() {
		return false
	}
	if v, ok := z.view().(lastKnown); ok {
		if had, known := v.Had(name); known {
			return !had
		}
	}
	return searched
}
