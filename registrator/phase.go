package registrator

import (
	"os"
	"time"

	"berth"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

// phase is where a container stands. Each phase holds what is true only there; DESIGN.md has the table of changes.
type phase interface {
	// critical says why all instances of the container are critical, whatever their checks say; "": they are not.
	critical() string
	// deadline is when something is due without an event or an inspect; zero: never.
	deadline() time.Time
}

type (
	// unseen: no inspect has succeeded yet. What docker.json says about the container stays registered.
	unseen struct {
		vitals
		clues
		saved   []berth.ServiceDefinition
		started time.Time
		ended   bool // its process is gone
	}

	// running: the container runs, or is paused.
	running struct {
		*lifetime
		vitals
		paused bool
		stop   *stopping // the container was asked to stop
		death  *death    // an event says that the container has ended
	}

	// restarting: the engine is going to start the container again.
	restarting struct {
		*lifetime
		until time.Time // then the instances are removed
	}

	// kept: the container has ended, its instances stay registered as critical.
	kept struct {
		*lifetime
		why   string
		since time.Time // the instances are critical
		until time.Time // then they are removed; zero: with the container
	}

	// down: the container has ended, nothing of it is registered but the names in record.waking.
	down struct{}
)

// vitals are what the agent itself sees of a container that may be running.
type vitals struct {
	exit    *os.File // readable when the process ends; nil: not watched
	refused bool     // the engine does not answer, and the port refuses connections
}

const outputRefused = "docker does not answer and the port refuses connections"

// vitals is nil in the phases after a container's end.
func (rec *record) vitals() *vitals {
	switch p := rec.phase.(type) {
	case *unseen:
		return &p.vitals
	case *running:
		return &p.vitals
	}
	return nil
}

// lifetime is one run of a container, from its start to its end.
type lifetime struct {
	c        *engine.Container
	network  *engine.Container // whose ports and addresses lead to the container: c, or the owner of its network
	usable   *engine.Container // network when it could last be used; nil: never
	trouble  string            // why network cannot be used
	settings labels.Result
}

// stopping: a stop signal was sent at since. After until an inspect decides; then until is zero.
type stopping struct{ since, until time.Time }

// death is the end of a container that no inspect has confirmed.
type death struct {
	seen  time.Time
	hold  time.Time // until then the instances stay as they are: the inspect may answer
	final time.Time // from then on it counts without an inspect; zero: never
	code  int       // exit code; below 0: not known
	stale int       // inspects that still said running
}

func (down) critical() string        { return "" }
func (*restarting) critical() string { return "restarting" }
func (p *kept) critical() string     { return p.why }

func (p *unseen) critical() string {
	switch {
	case p.ended:
		return "exited"
	case p.refused:
		return outputRefused
	}
	return ""
}

func (p *running) critical() string {
	switch {
	case p.stop != nil && (p.paused || p.trouble != "" || p.refused):
		return outputStoppingUnhealthy
	case p.stop != nil:
		return berth.OutputStopping
	case p.death != nil:
		return "exited"
	case p.paused:
		return "paused"
	case p.trouble != "":
		return p.trouble
	case p.refused:
		return outputRefused
	}
	return ""
}

func (*unseen) deadline() time.Time       { return time.Time{} }
func (down) deadline() time.Time          { return time.Time{} }
func (p *restarting) deadline() time.Time { return p.until }
func (p *kept) deadline() time.Time       { return p.until }

func (p *running) deadline() time.Time {
	var t time.Time
	if p.stop != nil {
		t = p.stop.until
	}
	switch d := p.death; {
	case d == nil:
	case !d.hold.IsZero():
		t = earliest(t, d.hold)
	default:
		t = earliest(t, d.final)
	}
	return t
}

// criticalSince is since when the container is ending: from the stop signal or the end that an event announced, else now.
func (p *running) criticalSince(now time.Time) time.Time {
	switch {
	case p.stop != nil:
		return p.stop.since
	case p.death != nil:
		return p.death.seen
	}
	return now
}

// enter moves rec to phase p.
func (rec *record) enter(p phase) {
	if old := rec.vitals(); old != nil && old.exit != nil {
		_ = old.exit.Close() // ends the goroutine of exitWatcher.watch
	}
	rec.phase = p
}

// lifetime is the run of the container that the instances are of; nil: none has been seen.
func (rec *record) lifetime() *lifetime {
	switch p := rec.phase.(type) {
	case *running:
		return p.lifetime
	case *restarting:
		return p.lifetime
	case *kept:
		return p.lifetime
	}
	return nil
}

func (rec *record) running() bool { _, ok := rec.phase.(*running); return ok }

// stopped reports whether the container's end has been dealt with, in this run of the agent or the last one.
func (rec *record) stopped() bool {
	p, isUnseen := rec.phase.(*unseen)
	return rec.phase == down{} || isUnseen && p.Stopped
}
