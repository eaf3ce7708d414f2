package forward

import (
	"slices"
	"sync"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/logs"
	"berth/internal/signal"
)

// sharedTTL caps the TTLs below a shared domain, where a container may get any name at any time.
const sharedTTL = 30 * time.Second

// sharedDomain has names of both the caller and the upstreams.
type sharedDomain struct {
	name string
	wire []byte

	loops     sync.Map // by Endpoint, see backFrom
	suspected logs.Every
}

// ShareDomains names the domains in which the caller answers some names itself. Responses below them have short TTLs,
// and each is probed for loops. Calls must not overlap.
func (f *Forwarder) ShareDomains(names []string) {
	old := f.sharedDomains()
	var next, added []*sharedDomain
	for _, name := range names {
		if i := slices.IndexFunc(old, func(d *sharedDomain) bool { return d.name == name }); i >= 0 {
			next = append(next, old[i])
		} else if packed, ok := wire.PackName(name); ok {
			added = append(added, &sharedDomain{name: name, wire: packed})
		}
	}
	f.shared.Store(new(append(next, added...)))
	for _, d := range added {
		f.Purge(d.wire)
		signal.Wake(f.probes.wake)
	}
}

// domainOf returns the longest shared domain that q is about or below, or nil.
func (f *Forwarder) domainOf(q *wire.Query) (longest *sharedDomain) {
	for _, d := range f.sharedDomains() {
		if _, ok := wire.Suffix(q.Name(), d.wire); ok && (longest == nil || len(d.wire) > len(longest.wire)) {
			longest = d
		}
	}
	return longest
}

// cacheConfig returns the limits for the response to q.
func (f *Forwarder) cacheConfig(q *wire.Query) *CacheConfig {
	cfg := f.cache.cfg.Load()
	for _, d := range f.sharedDomains() {
		if at, _ := wire.Suffix(q.Name(), d.wire); at > 0 {
			capped := *cfg
			capped.MaxTTL = min(cfg.MaxTTL, sharedTTL)
			return &capped
		}
	}
	return cfg
}

func (f *Forwarder) sharedDomains() []*sharedDomain {
	if list := f.shared.Load(); list != nil {
		return *list
	}
	return nil
}
