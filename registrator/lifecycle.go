package registrator

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"berth/internal/dockerapi"
	"berth/registrator/internal/crashes"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

const (
	dieConfirm = 2 * time.Second      // without an inspect the event counts after this
	dieHold    = 5 * time.Millisecond // wait for the inspect, so that one write is enough
	staleLimit = 4
)

// act applies the events that take instances out of DNS before any inspect: die, destroy, pause and the stop signal. An
// event that is older than the running container, or was seen before, only leads to an inspect.
func (s *state) act(rec *record, m *change, now time.Time) {
	for i := range m.acts {
		ev := &m.acts[i]
		first := s.seen.isNew(ev)
		if first {
			s.crashes.Note(ev, rec.last, now)
		}
		if p, ok := rec.phase.(*unseen); ok && ev.Action == "exit" {
			s.endUnseen(rec, p, now)
			s.inspects.outdate(rec)
		}
		p, ok := rec.phase.(*running)
		if first && !ok && ev.Action == "kill" {
			rec.earlyKill = ev
		}
		if !first || !ok || !ev.At.After(p.c.State.Started) {
			m.inspect = m.inspect || ev.Action != "kill"
			continue
		}
		switch ev.Action {
		case "die", "destroy", "exit":
			if p.death != nil && ev.Action != "die" {
				continue
			}
			p.death = &death{seen: now, code: -1}
			s.addresses.move(rec.last, nil) // the next container may get them before the inspect
			if code, ok := ev.ExitCode(p.c); ok {
				p.death.code = code
			}
			// In the other modes, an unknown exit code would pass for a success.
			if p.death.code >= 0 || s.deregisterMode(p.lifetime) == labels.DeregisterAlways {
				p.death.final = now.Add(dieConfirm)
			}
			if p.stop == nil && ev.Action != "exit" { // at an exit the engine knows nothing yet
				p.death.hold = now.Add(dieHold)
			}
			s.inspects.outdate(rec)
		case "pause":
			p.paused = true
			s.inspects.outdate(rec)
		case "kill":
			s.stopSignal(rec, p, ev, now)
		}
	}
	s.settle(rec, now)
}

// applyResult handles the result of an inspect: it changes the phase of the record, and settle then its definitions.
func (s *state) applyResult(res *result, now time.Time) {
	s.inspects.done(res.id)
	s.stats.update(func(st *Stats) {
		st.Inspects++
		st.InspectSeconds += res.took.Seconds()
		if res.err != nil && !errors.Is(res.err, engine.ErrGone) {
			st.InspectErrors++
		}
	})
	delete(s.firstPass, res.id)
	defer s.checkSynced()
	rec := s.records[res.id]
	if rec != nil && res.seq < rec.validFrom {
		s.inspects.enqueue(res.id) // the answer may be older than the event
		return
	}
	if rec == nil {
		if errors.Is(res.err, engine.ErrGone) {
			return
		}
		rec = s.record(res.id)
	}
	switch {
	case errors.Is(res.err, engine.ErrGone):
		s.gone(rec, now)
	case res.err != nil:
		s.inspectFailed(rec, res, now)
	default:
		s.updatePhase(rec, res, now)
		s.followSelf(res.c, now)
	}
	if s.records[rec.id] == rec {
		s.settle(rec, now)
	}
}

// inspectsBeforeWarning is more than a slow start causes: the engine answers no inspect of a container while it starts that.
const inspectsBeforeWarning = 4

func (s *state) inspectFailed(rec *record, res *result, now time.Time) {
	if res.eng != s.eng {
		s.inspects.enqueue(rec.id) // the error may come from the end of that connection
		return
	}
	if dockerapi.WrongVersion(res.err) {
		s.reconnect.fire()
	}
	rec.failures++
	rec.lastErr = dockerapi.Readable(res.err)
	rec.retryAt = now.Add(retryPause(rec.failures))
	if rec.failures == inspectsBeforeWarning {
		s.log.Warn("docker inspect failed, keeping what is known", "container", labels.ShortID(rec.id), "name", rec.name, "err", rec.lastErr)
	}
}

// gone handles the removal of a container.
func (s *state) gone(rec *record, now time.Time) {
	if len(rec.defs) > 0 && now.Before(s.holdUntil) && rec.engine() != s.engineID {
		rec.retryAt = s.holdUntil
		return
	}
	rec.retryAt, rec.removed, rec.waking = time.Time{}, true, nil
	s.noteMember(rec.id, nil) // a slow inspect may have brought it back after followTopology saw the removal
	s.crashes.JudgeEnd(s.subject(rec, rec.last), rec.last, true, now)
	if len(rec.defs) == 0 {
		s.forget(rec)
		return
	}
	end := &kept{lifetime: s.ended(rec), why: "exited and removed", since: now}
	switch p := rec.phase.(type) {
	case *running:
		end.since = p.criticalSince(now)
	case *kept:
		end = p
	}
	if end.until = end.since.Add(s.drainTime(end.lifetime)); end.until.After(now) {
		rec.enter(end)
		return
	}
	s.forget(rec)
}

// forget removes the record of a container that does not exist any more.
func (s *state) forget(rec *record) {
	s.logRemoved(rec)
	rec.enter(down{})
	s.changed = s.changed || len(rec.defs) > 0
	s.dependants.setChain(rec, nil)
	s.addresses.move(rec.last, nil)
	s.crashes.Forget(rec.id)
	delete(s.records, rec.id)
	delete(s.timers, rec.id)
}

// updatePhase moves rec to the phase that an inspect shows.
func (s *state) updatePhase(rec *record, res *result, now time.Time) {
	c := res.c
	rec.failures, rec.lastErr, rec.retryAt = 0, nil, time.Time{}
	p, isRunning := rec.phase.(*running)
	outdated := c.State.Up() && isRunning && p.death != nil && c.Started == p.c.Started && p.death.stale < staleLimit
	if !outdated {
		s.addresses.move(rec.last, c)
	}
	s.noteMember(c.ID, c)
	c.LeftOut = s.loaded && !s.synced && rec.last == nil && len(rec.defs) == 0
	c.KeepSiblings(rec.last)
	if rec.last == nil && !c.State.Up() {
		s.filterRestored(rec, c)
	}
	s.planDormancy(rec, c, now)
	hasRun := rec.last != nil && rec.last.Started != c.Started // perhaps too briefly for an inspect
	rec.name, rec.last, rec.removed = c.Name, c, false
	s.settings.readWaking(rec)
	s.crashes.JudgeEnd(s.subject(rec, c), c, false, now)
	s.judgeStart(rec, c, now)
	switch {
	case outdated: // the event is later than the start of this run
		p.death.stale++
		p.death.final = time.Time{}
		rec.retryAt = now.Add(retryPause(p.death.stale))
	case c.State.Up():
		s.updateRunning(rec, res, now)
	case rec.stoppingInPodman() && isRunning && p.death == nil:
		s.beginStop(rec, p, now, time.Time{})
	case !c.State.Restarting:
		s.exited(rec, now)
	default:
		grace := s.cfg.RestartGrace
		if c.Restarts >= crashes.LoopRestarts && grace == time.Minute { // Docker's longest pause, after which the start takes time too
			grace += 15 * time.Second
		}
		if _, waits := rec.phase.(*restarting); rec.phase != (down{}) && (!waits || hasRun) {
			rec.enter(&restarting{s.ended(rec), now.Add(grace)})
		}
	}
}

// updateRunning handles an inspect that shows a running container: it reads the settings again.
func (s *state) updateRunning(rec *record, res *result, now time.Time) {
	c, last := res.c, rec.lifetime()
	s.dependants.setChain(rec, res.chain)
	p, isRunning := rec.phase.(*running)
	if rec.awaitPorts(c, now) && !isRunning {
		return // the ports come within a moment, and the names of the services depend on how many there are
	}
	if last == nil || last.c.Started != c.Started {
		isRunning = false // the phase is of an earlier run
		// Only a restart policy counts its starts. A supervisor such as systemd starts a crashed container as a user would.
		askedFor := !s.crashes.NewRun(rec.id) && c.Restarts == 0
		if *s.cfg.FlapDamping && rec.flaps.start(askedFor, now) {
			s.stats.update(func(st *Stats) { st.FlapsDamped++ })
		}
	}
	life := s.newLifetime(res, last)
	if !isRunning {
		s.changed = s.changed || s.election.HasLost(rec.id) // rec may get these service IDs now
		p = &running{}
		rec.enter(p)
		p.exit = s.exits.watch(c.State.PID, c.ID)
	}
	if p.stop != nil && p.stop.until.IsZero() {
		p.stop = nil
		s.log.Info("container did not stop, back in service", "container", labels.ShortID(rec.id), "name", rec.name)
	}
	p.lifetime, p.death, p.paused, p.refused = life, nil, c.State.Paused, false
	rec.updateHealth(c, now)
	s.settings.rebuild(rec, p)
	rec.starting = s.settings.isStarting(rec, &p.settings)
	if !isRunning {
		s.crashes.CloseReplaced(c, serviceNames(s.define(rec, now)))
		s.resumeStop(rec, p, now)
		s.inspectSiblings(c)
	}
}

// portWait counts the inspects of one run that showed no published ports yet.
type portWait struct {
	started string
	tries   int
}

// awaitPorts asks for another inspect when ports are to be published and are not: Docker Desktop shows them some time
// after the start.
func (rec *record) awaitPorts(c *engine.Container, now time.Time) bool {
	if rec.ports.started != c.Started {
		rec.ports = portWait{started: c.Started}
	}
	if !c.LacksPorts() || rec.ports.tries == len(portPauses) {
		return false
	}
	rec.retryAt = now.Add(portPauses[rec.ports.tries])
	rec.ports.tries++
	return true
}

var portPauses = []time.Duration{100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second}

// ended returns the run of a container that has ended. When that was before this agent started, the settings in rec.last
// say what happens with its instances; without an inspect the options decide.
func (s *state) ended(rec *record) *lifetime {
	l := rec.lifetime()
	if l == nil {
		l = &lifetime{c: &engine.Container{}}
		if rec.last != nil {
			l.c, l.settings.Lifecycle = rec.last, s.settings.read(rec, rec.last, rec.last).Lifecycle
		}
	}
	return l
}

// exited removes the instances of a container that has ended, or keeps them as critical where that is asked for.
func (s *state) exited(rec *record, now time.Time) {
	since, code := now, -1
	switch p := rec.phase.(type) {
	case *kept:
		return
	case *running:
		since = p.criticalSince(now)
		if p.death != nil {
			code = p.death.code
		}
	}
	if len(rec.defs) == 0 || rec.stopped() {
		s.down(rec)
		return
	}
	if code < 0 && !rec.last.State.Up() {
		code = rec.last.State.ExitCode
	}
	end := &kept{lifetime: s.ended(rec), why: fmt.Sprintf("exited with code %d", max(code, 0)), since: since}
	switch mode := s.deregisterMode(end.lifetime); {
	case mode == labels.DeregisterNever:
	case mode == labels.DeregisterOnSuccess && code > 0 && code < 128:
		end.until = now.Add(s.cfg.DeadTTL)
	default:
		if end.until = since.Add(s.drainTime(end.lifetime)); !end.until.After(now) {
			s.down(rec)
			return
		}
	}
	rec.enter(end)
}

// deregisterMode is the container's DEREGISTER, or else the configured one.
func (s *state) deregisterMode(l *lifetime) string {
	return cmp.Or(l.settings.Deregister, s.cfg.Deregister)
}

// drainTime is how long the instances of a container stay registered as critical at least.
func (s *state) drainTime(l *lifetime) time.Duration {
	if l.settings.Drain != nil {
		return min(*l.settings.Drain, s.cfg.DeadTTL)
	}
	return s.cfg.Drain
}

// down removes what is registered of the container, which still exists.
func (s *state) down(rec *record) {
	literal := func(in labels.Instance) bool { return in.Literal }
	if l := rec.lifetime(); l != nil && !slices.ContainsFunc(l.settings.Instances, literal) {
		rec.held = nil // or docker.json would keep every stopped container
	}
	rec.enter(down{})
	rec.retryAt = time.Time{}
	s.dependants.setChain(rec, nil)
}
