// Package recent remembers the host names that containers have had in the last minutes.
//
// A name has no instance while its container is recreated or its host boots. If it were forwarded then, a public wildcard
// would answer, and clients would cache that address.
package recent

import (
	"maps"
	"sync"
	"time"
)

// For is how long a name is remembered.
const For = 5 * time.Minute

// Names is safe for concurrent use. The zero value is empty.
type Names struct {
	mu      sync.RWMutex
	entries map[string]entry
	pruned  time.Time
}

// Claim says who has a name, and by which right.
type Claim struct {
	Service string
	Label   bool   // the name is from proxy labels
	Place   string // of one of its instances, if it is
	Added   bool   // it is below a domain of `berth domain`, or has been
}

type entry struct {
	Claim
	left time.Time // zero: the service has the name now
}

func (e entry) expired(now time.Time) bool { return !e.left.IsZero() && now.Sub(e.left) >= For }

// Hold notes that a name is claimed now.
func (n *Names) Hold(name string, c Claim) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.entries == nil {
		n.entries = map[string]entry{}
	}
	c.Added = c.Added || n.entries[name].Added
	n.entries[name] = entry{Claim: c}
}

// Forget drops a name at once.
func (n *Names) Forget(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.entries, name)
}

// Release notes that a name is not claimed now.
func (n *Names) Release(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	if e, known := n.entries[name]; known && e.left.IsZero() {
		n.entries[name] = entry{e.Claim, now}
	}
	if now.Sub(n.pruned) >= For {
		n.pruned = now
		maps.DeleteFunc(n.entries, func(_ string, e entry) bool { return e.expired(now) })
	}
}

// Claim returns the present or recent claim to a name, or the zero value.
func (n *Names) Claim(name string) Claim {
	n.mu.RLock()
	defer n.mu.RUnlock()
	if e := n.entries[name]; !e.expired(time.Now()) {
		return e.Claim
	}
	return Claim{}
}

// All returns the names that are remembered.
func (n *Names) All() (names []string) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	for name := range n.entries {
		names = append(names, name)
	}
	return names
}
