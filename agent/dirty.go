package agent

import (
	"maps"

	"berth"
)

// dirtySet names the entries that the catalog may not have as this host has them. Their content is looked up when they are
// written, so the newest state is written.
type dirtySet struct {
	compare      bool // anything may differ: anti-entropy has to find out
	node         bool
	services     idSet
	checks       idSet
	goneServices map[string]string // ID -> owner; the catalog removes the service only while it has that owner
	goneChecks   idSet
	why          map[string]berth.Origin // keyService or keyCheck + ID -> why it has changed, as far as that is known
}

func newDirtySet() *dirtySet {
	return &dirtySet{services: idSet{}, checks: idSet{}, goneServices: map[string]string{}, goneChecks: idSet{}, why: map[string]berth.Origin{}}
}

func (d *dirtySet) empty() bool {
	return !d.compare && !d.node && len(d.services)+len(d.checks)+len(d.goneServices)+len(d.goneChecks) == 0
}

func (d *dirtySet) putService(id string) {
	d.services.add(id)
	delete(d.goneServices, id)
}

func (d *dirtySet) removeService(id, owner string) {
	delete(d.services, id)
	d.goneServices[id] = owner
}

func (d *dirtySet) putCheck(id string) {
	d.checks.add(id)
	delete(d.goneChecks, id)
}

func (d *dirtySet) removeCheck(id string) {
	delete(d.checks, id)
	d.goneChecks.add(id)
}

// merge adds what a failed round could not write. Changes since then take precedence.
func (d *dirtySet) merge(old *dirtySet) {
	d.node = d.node || old.node
	maps.Copy(old.why, d.why)
	d.why = old.why
	for id := range old.services {
		if _, gone := d.goneServices[id]; !gone {
			d.services.add(id)
		}
	}
	for id := range old.checks {
		if _, gone := d.goneChecks[id]; !gone {
			d.checks.add(id)
		}
	}
	for id, owner := range old.goneServices {
		_, put := d.services[id]
		_, gone := d.goneServices[id]
		if !put && !gone {
			d.goneServices[id] = owner
		}
	}
	for id := range old.goneChecks {
		if _, put := d.checks[id]; !put {
			d.goneChecks.add(id)
		}
	}
}

// round is one write of all that is dirty.
type round struct {
	done    chan struct{} // closed when the catalog has all that was dirty at the start of the round
	waiters int           // how many callers wait for done, about
	failed  []*round      // earlier rounds that failed; they are done when this one is
}

func newRound() *round { return &round{done: make(chan struct{})} }

func (r *round) finish() {
	for _, f := range r.failed {
		close(f.done)
	}
	close(r.done)
}

// carry makes a failed round, and those that it carries, end with r.
func (r *round) carry(failed *round) {
	r.failed = append(append(r.failed, failed.failed...), failed)
	failed.failed = nil
}
