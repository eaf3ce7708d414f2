package registrator

import (
	"sync"
	"time"

	"berth/registrator/internal/engine"
)

const (
	debounceQuiet = 25 * time.Millisecond  // after the last change
	debounceMax   = 250 * time.Millisecond // after the first
)

// change is what happened to a container since it was last inspected.
type change struct {
	first, last time.Time
	fast        bool           // do not wait for further changes
	fromEvent   bool           // seen in an event, not by a timer
	inspect     bool           // inspect the container if it has a record
	evenUnknown bool           // inspect the container also without a record
	created     bool           // the container is new, and may not have started
	acts        []engine.Event // events that have an effect before the inspect: the latest die, destroy, kill and pause
}

func (c *change) due() time.Time {
	if c.fast {
		return c.first
	}
	return earliest(c.last.Add(debounceQuiet), c.first.Add(debounceMax))
}

// dirtySet holds the containers that have changed. However many events come, it has one entry per container, so that the
// reader of events never waits. All methods may be called from any goroutine.
type dirtySet struct {
	mu       sync.Mutex // guards changes, networks
	changes  map[string]*change
	networks map[string]bool // all containers in these networks or Swarm services have changed
	added    trigger         // something was added
}

func newDirtySet() *dirtySet {
	return &dirtySet{changes: map[string]*change{}, networks: map[string]bool{}, added: newTrigger()}
}

// add merges c into the change of container id.
func (d *dirtySet) add(id string, c change, now time.Time) {
	d.mu.Lock()
	cur := d.changes[id]
	if cur == nil {
		cur = &change{first: now}
		d.changes[id] = cur
	}
	cur.last = now
	cur.fast = cur.fast || c.fast
	cur.fromEvent = cur.fromEvent || c.fromEvent
	cur.inspect = cur.inspect || c.inspect
	cur.evenUnknown = cur.evenUnknown || c.evenUnknown
	cur.created = cur.created || c.created
	for _, a := range c.acts {
		cur.act(a)
	}
	d.mu.Unlock()
	d.added.fire()
}

// act keeps the newest event of each action and signal.
func (c *change) act(a engine.Event) {
	for i, b := range c.acts {
		if b.Action == a.Action && b.Attrs["signal"] == a.Attrs["signal"] {
			if a.At.After(b.At) {
				c.acts[i] = a
			}
			return
		}
	}
	c.acts = append(c.acts, a)
}

func (d *dirtySet) addNetwork(id string) {
	d.mu.Lock()
	d.networks[id] = true
	d.mu.Unlock()
	d.added.fire()
}

// due removes and returns the changes that are due. next is when the next one will be; zero: there is none.
func (d *dirtySet) due(now time.Time) (due map[string]*change, networks map[string]bool, next time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.networks) > 0 {
		networks, d.networks = d.networks, map[string]bool{}
	}
	for id, c := range d.changes {
		t := c.due()
		if t.After(now) {
			next = earliest(next, t)
			continue
		}
		if due == nil {
			due = map[string]*change{}
		}
		due[id] = c
		delete(d.changes, id)
	}
	return due, networks, next
}

func (d *dirtySet) depth() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.changes)
}
