package resolve

import (
	"sync"
	"time"

	"berth"
	"berth/dnsproxy/internal/response"

	"github.com/miekg/dns"
)

const (
	// PoolFrom is the number of instances from which a service gets pools.
	PoolFrom = 64
	// maxPooled bounds the instances of all pools together, at about 300 bytes each. Clients choose
	// tags and types, and so how many pools there are.
	maxPooled = 1 << 17
)

// poolKey is all that the records of a pool depend on, except the instances.
type poolKey struct {
	set   *Settings
	zone  *domain
	name  catalogName
	dc    string // the name may have failed over
	qtype uint16
	asker berth.Asker
}

// pools has the pools of the large services that clients have asked for lately.
type pools struct {
	mu   sync.Mutex // guards what follows
	m    map[poolKey]keptPool
	size int // instances of all
}

type keptPool struct {
	*pool
	born time.Time
}

// answer is nil if build.service has to answer.
func (ps *pools) answer(b *build, n *catalogName, entries []*berth.HealthEntry) *response.Response {
	needsNodeMeta := b.qtype == dns.TypeSRV && b.set.Zone.NodeMetaTXT
	if len(entries) < PoolFrom || needsNodeMeta {
		return nil
	}
	key, now := poolKey{b.set, b.zone, *n, b.dc, b.qtype, b.asker}, time.Now()
	p := ps.take(key, now)
	p.update(b, entries, n.tag, b.set.serviceTTL(n.name))
	a := p.answer(b)
	if p.tagged > 0 { // invented tags must not push out pools in use
		ps.put(key, p, now)
	}
	return a
}

// take hands a pool to one goroutine. Another one that comes meanwhile gets an empty pool, so
// nobody waits.
func (ps *pools) take(key poolKey, now time.Time) keptPool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	p, ok := ps.m[key]
	ps.drop(key)
	if !ok || now.Sub(p.born) >= response.MaxAge {
		return keptPool{&pool{}, now}
	}
	return p
}

func (ps *pools) put(key poolKey, p keptPool, now time.Time) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.m == nil {
		ps.m = map[poolKey]keptPool{}
	}
	ps.drop(key)
	if p.born.Equal(now) { // a new pool pays for the search
		for other, old := range ps.m {
			if now.Sub(old.born) >= response.MaxAge {
				ps.drop(other)
			}
		}
	}
	for other := range ps.m { // map order is random enough
		if ps.size+len(p.entries) <= maxPooled {
			break
		}
		ps.drop(other)
	}
	ps.m[key] = p
	ps.size += len(p.entries)
}

// drop removes a pool if it is there. The caller holds mu.
func (ps *pools) drop(key poolKey) {
	if p, ok := ps.m[key]; ok {
		ps.size -= len(p.entries)
		delete(ps.m, key)
	}
}
