// Package hostclock reads an agent's wall clock: the machine's, unless a test has moved it. Choosing by node ID keeps
// simulation out of the components' Config types, whose fields are promised to stay. Steady is the clock for ages.
package hostclock

import (
	"sync"
	"sync/atomic"
	"time"
)

var (
	offsets   sync.Map    // time.Duration by node ID
	simulated atomic.Bool // saves DNS queries the lookup outside tests
)

// Now is for times that are stored or sent. It has no monotonic reading: measure durations with time.Now.
func Now(nodeID string) time.Time {
	now := time.Now().Round(0)
	if simulated.Load() {
		if offset, ok := offsets.Load(nodeID); ok {
			return now.Add(offset.(time.Duration))
		}
	}
	return now
}

// Simulate sets how far an agent's wall clock is ahead of the machine's.
func Simulate(nodeID string, offset time.Duration) {
	offsets.Store(nodeID, offset)
	simulated.Store(true)
}
