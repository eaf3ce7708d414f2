package registrator

import (
	"maps"
	"sync"
	"time"
)

// Stats is a snapshot of what the registrator has done since it was made.
type Stats struct {
	DockerUp       bool
	Synced         bool
	Events         map[string]uint64 // by action
	EventsMissed   uint64            // changes found in a list that no event announced
	Reconnects     uint64
	Inspects       uint64
	InspectErrors  uint64
	InspectSeconds float64 // sum
	ListErrors     uint64
	Replaces       uint64
	ReplaceErrors  uint64
	FlapsDamped    uint64
	Panics         uint64
	Instances      int // in the last set handed over
	Dirty          int // containers waiting to be inspected
	InFlight       int
	Containers     map[string]int // by state
	LastEvent      time.Time
	LastList       time.Time
}

// counters hold the Stats that do not follow from the state.
type counters struct {
	mu     sync.Mutex // guards the rest
	stats  Stats
	lastAt time.Time // of the last event, by the engine's clock
}

const maxActions = 64 // actions with a counter of their own; an engine has about 40

// update changes the counters by f.
func (c *counters) update(f func(*Stats)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(&c.stats)
}

// event counts an event that came at now and happened at the engine's time at, in nanoseconds.
func (c *counters) event(action string, now time.Time, at int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stats.Events == nil {
		c.stats.Events = map[string]uint64{}
	}
	if _, known := c.stats.Events[action]; !known && len(c.stats.Events) >= maxActions {
		action = "other"
	}
	c.stats.Events[action]++
	c.stats.LastEvent = now
	if at > 0 {
		c.lastAt = time.Unix(0, at)
	}
}

// lastEvent returns when the last event happened, by the engine's clock.
func (c *counters) lastEvent() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastAt
}

// Stats returns the counters now. It may be called from any goroutine.
func (r *Registrator) Stats() Stats {
	var out Stats
	r.stats.update(func(s *Stats) {
		out = *s
		out.Events = maps.Clone(s.Events)
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	out.DockerUp, out.Synced, out.LastList = r.state.eng != nil, r.state.synced, r.state.lists.listAt
	out.InFlight, out.Dirty, out.Containers = len(r.state.inspects.inflight), r.dirty.depth(), map[string]int{}
	for _, rec := range r.state.records {
		if rec.last != nil {
			out.Containers[rec.last.State.Text()]++
		}
	}
	return out
}
