package registrator

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"berth"
	"berth/registrator/internal/engine"
	"berth/registrator/internal/proxylabels"
	"berth/registrator/labels"
)

// records are by container ID.
type records map[string]*record

// record is all that is known of one container.
type record struct {
	id, name string
	phase    phase
	last     *engine.Container // result of the last inspect; nil: none has succeeded
	removed  bool              // the engine no longer has the container
	health   health
	defs     []berth.ServiceDefinition
	lastDefs []berth.ServiceDefinition // the last defs that were not empty
	chain    []string                  // IDs of the owners of its network

	held []netip.Addr // its part of lostAddresses.held, for docker.json; only a label's address counts after a reboot

	gates  map[string]*proxylabels.Gate // by the names in its proxy labels
	waking []labels.Proxied             // those names that the proxy also routes while the container is stopped

	validFrom uint64 // inspects that were sent before this one are out of date
	failures  int    // of inspects, one after the other
	lastErr   error
	retryAt   time.Time
	dormantAt time.Time // see dormant; zero: it runs
	ports     portWait
	flaps     flapping
	earlyKill *engine.Event   // the last signal that came while the container was not known to run
	starting  bool            // the last result of isStarting
	logged    map[string]bool // the causes of logOnce
}

// rank orders the phases for claims.Container.
func (rec *record) rank() int {
	switch p := rec.phase.(type) {
	case *running:
		switch {
		case p.death != nil:
			return 0
		case p.c.OneOff():
			return 1
		case p.stop != nil, p.paused:
			return 2
		}
		return 3
	case *unseen:
		if !p.ended {
			return 2
		}
	case *restarting:
		return 1
	}
	return 0
}

// mayServe reports whether rec is a regular container that runs, as far as is known.
func (rec *record) mayServe() bool {
	if p, ok := rec.phase.(*unseen); ok {
		return !p.ended
	}
	p, ok := rec.phase.(*running)
	return ok && p.death == nil && !p.c.OneOff()
}

func (rec *record) startedAt() time.Time {
	if l := rec.lifetime(); l != nil {
		return l.c.State.Started
	}
	if p, ok := rec.phase.(*unseen); ok {
		return p.started
	}
	return cmp.Or(rec.last, &engine.Container{}).State.Started
}

// settle does what time has made due for rec, brings its definitions up to date and sets its timer.
func (s *state) settle(rec *record, now time.Time) {
	due := func(t time.Time) bool { return !t.IsZero() && !t.After(now) }
	onHold := false
	switch p := rec.phase.(type) {
	case *running:
		if p.stop != nil && due(p.stop.until) {
			p.stop.until = time.Time{}
			s.inspects.enqueue(rec.id)
		}
		if d := p.death; d != nil {
			if due(d.hold) {
				d.hold = time.Time{}
			}
			onHold = !d.hold.IsZero()
			if due(d.final) {
				s.exited(rec, now)
			}
		}
	case *restarting:
		if due(p.until) {
			s.down(rec)
		}
	case *kept:
		if due(p.until) {
			s.down(rec)
			s.inspects.enqueue(rec.id) // the container may be removed by now
		}
	}
	if due(rec.retryAt) {
		rec.retryAt = time.Time{}
		s.inspects.enqueue(rec.id)
	}
	if due(rec.flaps.delayed) {
		rec.flaps.delayed = time.Time{}
	}
	if !onHold {
		s.setDefs(rec, s.define(rec, now))
	}
	own := earliest(rec.retryAt, rec.flaps.delayed)
	if t := earliest(own, earliest(rec.phase.deadline(), rec.nextGate(now))); t.IsZero() {
		delete(s.timers, rec.id)
	} else {
		s.timers[rec.id] = t
	}
}

// setDefs replaces the definitions of rec.
func (s *state) setDefs(rec *record, defs []berth.ServiceDefinition) {
	if len(rec.defs) == len(defs) && (len(defs) == 0 || reflect.DeepEqual(rec.defs, defs)) {
		return
	}
	if len(defs) == 0 {
		s.logRemoved(rec)
	}
	for i := range defs {
		d := &defs[i]
		if !slices.ContainsFunc(rec.defs, func(o berth.ServiceDefinition) bool { return o.ID == d.ID }) {
			s.changes.Changed(d.ID, "registering", "container", labels.ShortID(rec.id), "name", rec.name,
				"service", d.Name, "id", d.ID, "address", d.Address, "port", d.Port)
		}
	}
	if len(defs) > 0 {
		rec.lastDefs = defs
	}
	rec.defs = defs
	s.changed = true
}

func (s *state) logRemoved(rec *record) {
	for _, d := range rec.defs {
		s.changes.Changed(d.ID, "deregistering", "container", labels.ShortID(rec.id), "name", rec.name, "service", d.Name, "id", d.ID)
	}
}

// define returns what is to be registered for rec now.
func (s *state) define(rec *record, now time.Time) []berth.ServiceDefinition {
	if rec.damped(now) {
		return critical(rec.defs, "restarting too often")
	}
	switch p := rec.phase.(type) {
	case *unseen:
		if p.critical() == "" {
			return p.saved
		}
	case down:
		return s.proxies.withWaking(rec, nil, now)
	case *running:
		out := make([]berth.ServiceDefinition, 0, len(p.settings.Instances))
		for i := range p.settings.Instances {
			in := s.lost.without(rec, p.settings.Instances[i])
			out = append(out, rec.health.define(in, cmp.Or(p.critical(), s.lost.output(rec, in)), &s.cfg))
		}
		return append(out, s.proxies.define(rec, p.settings.Proxied, p.critical(), now)...)
	}
	return s.proxies.withWaking(rec, critical(rec.defs, rec.phase.critical()), now)
}

// logOnce logs a message about the container once for each cause.
func (rec *record) logOnce(log *slog.Logger, cause string, level slog.Level, msg string, args ...any) {
	if rec.logged[cause] {
		return
	}
	if rec.logged == nil {
		rec.logged = map[string]bool{}
	}
	rec.logged[cause] = true
	log.Log(context.Background(), level, msg, append([]any{"container", labels.ShortID(rec.id), "name", rec.name}, args...)...)
}

// dependants has, for the ID of each network's owner, the containers that use that network.
type dependants map[string]map[string]bool

// setChain sets the owners of the network of rec.
func (d dependants) setChain(rec *record, chain []string) {
	for _, o := range rec.chain {
		delete(d[o], rec.id)
		if len(d[o]) == 0 {
			delete(d, o)
		}
	}
	rec.chain = chain
	for _, o := range chain {
		if d[o] == nil {
			d[o] = map[string]bool{}
		}
		d[o][rec.id] = true
	}
}
