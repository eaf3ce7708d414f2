package resolve

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"berth/dnsproxy/forward"
	"berth/dnsproxy/wire"
	"berth/internal/domains"
)

// hostDomains knows below which domains containers may have names. Names in text form have their final dot.
type hostDomains struct {
	source  func() []domains.Domain // see Config.Domains
	known   func() bool             // see Config.DomainsKnown
	allowed []string                // see Config.AllowHosts

	reading sync.Mutex // held while added is replaced
	added   atomic.Pointer[addedDomains]
}

// addedDomains are those of `berth domain`.
type addedDomains struct {
	list  []domains.Domain
	zones []domain // longest first
}

// readDomains asks the source, and passes the domains on to the forwarder.
func (h *hostDomains) readDomains(f *forward.Forwarder) {
	h.reading.Lock()
	defer h.reading.Unlock()
	var next addedDomains
	if h.source != nil {
		next.list = slices.Clone(h.source())
	}
	var names []string
	for _, d := range next.list {
		next.zones, names = append(next.zones, newDomain(d.Name)), append(names, d.Name)
	}
	sortLongest(next.zones)
	h.added.Store(&next)
	f.ShareDomains(names)
}

// addedAt returns the offset in a wire name of the added domain that it is below, or 0.
func (h *hostDomains) addedAt(name []byte) int {
	for _, d := range h.added.Load().zones {
		if at, _ := wire.Suffix(name, d.wire); at > 0 {
			return at
		}
	}
	return 0
}

func (h *hostDomains) isAdded(name string) bool {
	name = strings.TrimSuffix(name, ".")
	return slices.ContainsFunc(h.added.Load().list, func(d domains.Domain) bool { return d.Has(name) })
}

// readsLabels reports whether a name in proxy labels counts.
func (h *hostDomains) readsLabels(name string) bool {
	return domains.Proxied(h.added.Load().list, strings.TrimSuffix(name, ".")) || h.known != nil && !h.known()
}

// needsProof reports whether a name in proxy labels counts only once a proxy has served it.
func (h *hostDomains) needsProof(name string) bool {
	return domains.NeedsProof(h.added.Load().list, strings.TrimSuffix(name, "."))
}

// allows reports whether this host's registrator would accept a name in SERVICE_HOSTS.
func (h *hostDomains) allows(name string) bool {
	return domains.Allows(h.added.Load().list, h.allowed, strings.TrimSuffix(name, "."))
}
