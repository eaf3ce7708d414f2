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

type entry struct {
	service string
	left    time.Time // zero: the service has the name now
}

func (e entry) expired(now time.Time) bool { return !e.left.IsZero() && now.Sub(e.left) >= For }

// Update notes to which services a name leads now, if to any.
func (n *Names) Update(name string, services []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	if n.entries == nil {
		n.entries = map[string]entry{}
	}
	if len(services) > 0 {
		n.entries[name] = entry{service: services[0]}
	} else if e, known := n.entries[name]; known && e.left.IsZero() {
		n.entries[name] = entry{e.service, now}
	}
	if now.Sub(n.pruned) >= For {
		n.pruned = now
		maps.DeleteFunc(n.entries, func(_ string, e entry) bool { return e.expired(now) })
	}
}

// Service returns the service that has a name or has had it recently, or "".
func (n *Names) Service(name string) string {
	n.mu.RLock()
	defer n.mu.RUnlock()
	if e := n.entries[name]; !e.expired(time.Now()) {
		return e.service
	}
	return ""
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
