package registrator

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/limits"
	"berth/internal/problems"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

const (
	// crashRecovery is how long a container must stay up after its restart policy has started it.
	// Then the new process counts as its replacement.
	crashRecovery = 10 * time.Minute
	// eventSlack is how far the events about one end of a container may be apart.
	eventSlack = 2 * time.Second
	// maxCrashes bounds the crashes of removed containers, which only a successor ends.
	maxCrashes = 256

	// A container that ends within loopRun, after so many restarts, has crashed even with a clean exit. So has one whose
	// runs end so many times in a row while its HEALTHCHECK still keeps it out of DNS as starting.
	loopRestarts = 3
	loopRun      = 10 * time.Second

	keptKills = 4
)

// ending collects the events that say how a container's run has ended. They may come in any order.
type ending struct {
	crashedAt time.Time // the last run crashed then; zero: it did not, or the next one has started

	starting bool // the last result of isStarting
	unready  int  // runs in a row that have ended while starting

	die     *engine.Event // not judged yet
	kills   []*engine.Event
	oom     time.Time
	stopped time.Time

	startError string // that judgeStart has seen last
}

// noteEnding keeps an event for judgeEnd. A late one corrects a crash, or takes it back.
func (s *state) noteEnding(rec *record, ev *engine.Event, now time.Time) {
	e, crash := &rec.ending, s.crashes[rec.id]
	switch ev.Action {
	case "die":
		e.die = ev
	case "oom":
		e.oom = ev.At
		if crash != nil && ev.At.Sub(crash.Last).Abs() < eventSlack {
			crash.OOM = true
			s.exitCauses.put(rec.id, crash.Cause(), now)
			s.save.fire()
		}
	case "stop":
		e.stopped = ev.At
	case "kill":
		e.kills = append(e.kills[max(0, len(e.kills)+1-keptKills):], ev)
	}
	if crash != nil && rec.last != nil && rec.askedToStop(rec.last, crash.Last) {
		s.closeCrash(rec.id)
		s.exitCauses.forget(rec.id)
	}
}

// askedToStop reports whether somebody asked for the end that came at the time at.
func (rec *record) askedToStop(c *engine.Container, at time.Time) bool {
	e := &rec.ending
	return !e.stopped.Before(at) || slices.ContainsFunc(e.kills, func(ev *engine.Event) bool {
		hold := c.HoldAfter(ev.Signal())
		earlierRun := ev.At.Before(c.State.Started) && c.State.Started.Before(at)
		return hold > 0 && !earlierRun && ev.At.Sub(at) < eventSlack && at.Sub(ev.At) < hold
	})
}

// judgeEnd opens or closes the crash of a container. c is its latest inspect, and rec is still in
// the phase before that. gone says that the container has been removed; then c may be nil.
func (s *state) judgeEnd(rec *record, c *engine.Container, gone bool, now time.Time) {
	if c != nil {
		if end, ok := s.newEnd(rec, c, now); ok {
			s.exitCauses.forget(rec.id)
			rec.ending.crashedAt = time.Time{}
			if rec.ending.starting {
				rec.ending.unready++
			} else {
				rec.ending.unready = 0
			}
			if rec.crashed(c, end) {
				rec.ending.crashedAt = end.at
				s.openCrash(rec, c, end, now)
			}
			rec.ending.kills = nil // they were meant for that run
		}
	}
	crash := s.crashes[rec.id]
	if crash != nil && c != nil {
		crash.Container = c.Name // it may have been renamed
	}
	switch {
	case crash == nil:
	case gone && !crash.AutoRemove:
		s.reserveName(crash)
		s.closeCrash(rec.id)
	case gone || !c.State.Up():
		crash.Running = false
	case !c.State.Started.After(crash.Last): // the inspect is older than the crash
	case c.Restarts == 0: // only a restart policy counts its starts
		s.closeCrash(rec.id)
	default:
		crash.Running = true
	}
}

// runEnd is the end of one run of a container.
type runEnd struct {
	at        time.Time
	code      int
	oom       bool
	witnessed bool // a request to stop would have been seen
}

// newEnd returns an end that has not been judged yet: that of a die event, or one whose event
// cannot come any more.
func (s *state) newEnd(rec *record, c *engine.Container, now time.Time) (runEnd, bool) {
	e, finished := &rec.ending, c.State.Finished
	end := runEnd{at: finished, code: c.State.ExitCode}
	missed := finished.Before(s.connectedAt) || now.Sub(finished) > missedAfter
	_, wasUnseen := rec.phase.(*unseen)
	wasRegistered := (len(rec.defs) > 0 || len(rec.lastDefs) > 0) && !rec.stopped()
	switch ev := e.die; {
	case ev != nil:
		e.die, end.at = nil, ev.At
		end.witnessed = !ev.Podman // Podman has no event for a stop signal
		if code, ok := ev.ExitCode(c); ok {
			end.code = code
		}
	case !finished.After(c.State.Started): // the code is of an earlier run, as while Podman stops it
		return end, false
	case c.State.Up() || !missed || !wasRegistered || !wasUnseen && !rec.running():
		return end, false
	}
	end.oom = !c.State.Up() && c.State.OOMKilled || end.at.Sub(e.oom) < eventSlack
	known := s.crashes[rec.id]
	return end, known == nil || end.at.After(known.Last)
}

// isStarting reports whether names that the container's labels ask for wait for its HEALTHCHECK's first result.
func (s *state) isStarting(rec *record, settings *labels.Result) bool {
	ignores := slices.ContainsFunc(settings.Instances, func(in labels.Instance) bool { return !in.UseHealth })
	labelled := len(settings.Named)+len(settings.Proxied) > 0
	return labelled && !ignores && rec.health.Status == healthStarting && s.cfg.HealthStarting == berth.StatusCritical
}

func (rec *record) crashed(c *engine.Container, end runEnd) bool {
	p, wasRunning := rec.phase.(*running)
	if rec.askedToStop(c, end.at) || wasRunning && p.stop != nil {
		return false
	}
	if problems.IsCleanExit(end.code) {
		ran := c.State.Finished.Sub(c.State.Started)
		return c.Restarts >= loopRestarts && (c.State.Restarting && ran < loopRun || rec.ending.unready >= loopRestarts)
	}
	return end.witnessed || end.oom || end.code != exitKilled
}

// exitKilled is also the code of a stop that timed out. It means a crash only if the events show
// that nobody asked.
const exitKilled = 137

func (s *state) openCrash(rec *record, c *engine.Container, end runEnd, now time.Time) {
	crash := problems.Crash{
		ContainerID: rec.id, Container: c.Name, AutoRemove: c.AutoRemove,
		ExitCode: end.code, OOM: end.oom, Since: end.at, Last: end.at, Count: 1,
		Services: s.servicesOf(rec, c),
	}
	if old := s.crashes[rec.id]; old != nil {
		crash.Since, crash.Count, crash.Services = old.Since, old.Count+1, old.Services
	}
	if len(crash.Services) == 0 || c.OneOff() {
		return
	}
	s.exitCauses.put(rec.id, crash.Cause(), now)
	s.addCrash(&crash, c)
}

func (s *state) addCrash(crash *problems.Crash, c *engine.Container) {
	if s.clock.InFuture(c.Stamps.Finished) {
		s.dates[c.State.Finished] = c.Stamps.Finished
	}
	s.crashes[crash.ContainerID] = crash
	s.closeReplaced(c, crash.Services)
	s.dropOldestCrash()
	s.save.fire()
}

// servicesOf names the services that a container has had, or has asked for.
func (s *state) servicesOf(rec *record, c *engine.Container) []string {
	switch {
	case len(rec.defs) > 0:
		return serviceNames(rec.defs)
	case len(rec.lastDefs) == 0 && !rec.running(): // it ended before it was registered
		return s.read(rec, c, c).Named
	}
	return serviceNames(rec.lastDefs)
}

func serviceNames(defs []berth.ServiceDefinition) (names []string) {
	for i := range defs {
		names = append(names, defs[i].Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// closeReplaced closes the crash of the one container that c has replaced: that of its name, or
// else the oldest.
func (s *state) closeReplaced(c *engine.Container, services []string) {
	open := slices.DeleteFunc(s.sortedCrashes(), func(crash problems.Crash) bool {
		return !s.replaces(c, services, &crash)
	})
	if len(open) == 0 {
		return
	}
	for _, crash := range open {
		s.crashes[crash.ContainerID].NotReplacedBy = limits.Remember(crash.NotReplacedBy, c.ID)
	}
	namesake := slices.IndexFunc(open, func(crash problems.Crash) bool { return crash.Container == c.Name })
	s.closeCrash(open[max(namesake, 0)].ContainerID)
}

// reserveName keeps the next container with a removed one's name from replacing another replica.
func (s *state) reserveName(removed *problems.Crash) {
	for _, other := range s.crashes {
		if hasService(other, removed.Services) {
			other.NotReplacedBy = limits.Remember(other.NotReplacedBy, removed.Container)
		}
	}
}

func hasService(crash *problems.Crash, oneOf []string) bool {
	return slices.ContainsFunc(oneOf, func(name string) bool { return slices.Contains(crash.Services, name) })
}

// replaces reports whether c was created after a crash, and has the name or a service of its container.
func (s *state) replaces(c *engine.Container, services []string, crash *problems.Crash) bool {
	shared := hasService(crash, services) && !slices.Contains(crash.NotReplacedBy, c.Name)
	later := c.Created.After(crash.Last)
	if date, ok := s.dates[crash.Last]; ok { // the clock may have been set since that was converted
		later = s.clock.Steady(c.Stamps.Created).After(s.clock.Steady(date))
	}
	successor := c.ID != crash.ContainerID && later && !c.OneOff() &&
		!slices.Contains(crash.NotReplacedBy, c.ID)
	return successor && (shared || c.Name == crash.Container)
}

func (s *state) dropOldestCrash() {
	if len(s.crashes) > maxCrashes {
		s.closeCrash(s.sortedCrashes()[0].ContainerID)
	}
}

func (s *state) closeCrash(id string) {
	if s.crashes[id] != nil {
		delete(s.crashes, id)
		s.save.fire()
	}
}

func (s *state) sortedCrashes() (all []problems.Crash) {
	for _, crash := range s.crashes {
		all = append(all, *crash)
	}
	slices.SortFunc(all, func(a, b problems.Crash) int {
		return cmp.Or(a.Last.Compare(b.Last), strings.Compare(a.ContainerID, b.ContainerID))
	})
	return all
}

// stampedCrashes is sortedCrashes with times that have a meaning outside this process.
func (s *state) stampedCrashes() []problems.Crash {
	all := s.sortedCrashes()
	if !s.connectedAt.IsZero() {
		for i := range all {
			c := &all[i]
			c.Since = cmp.Or(s.dates[c.Since], s.clock.Stamp(c.Since))
			c.Last = cmp.Or(s.dates[c.Last], s.clock.Stamp(c.Last))
		}
	}
	return all
}

// Crashes lists the containers of services that ended although nobody asked them to, and that have
// not been started by hand, replaced, removed or dismissed since.
func (r *Registrator) Crashes() []problems.Crash {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.state
	for id, crash := range s.crashes {
		rec := s.records[id]
		if crash.Running && rec != nil && rec.running() && time.Since(rec.startedAt()) > crashRecovery {
			s.closeCrash(id)
		}
	}
	return slices.DeleteFunc(s.stampedCrashes(), func(crash problems.Crash) bool { return crash.Dismissed })
}

// DismissCrash forgets the crash of a container, by its full ID.
func (r *Registrator) DismissCrash(containerID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.state
	r.dismissed.Store(true)
	if crash := s.crashes[containerID]; crash != nil && crash.StartError != "" {
		crash.Dismissed = true // or the agent's next start would find it again
		s.save.fire()
		return
	}
	s.closeCrash(containerID)
}

// convertSaved converts a time of a crash in docker.json.
func (s *state) convertSaved(stamp time.Time) time.Time {
	t, thisBoot := s.clock.Saved(stamp, s.booted)
	if !thisBoot {
		s.dates[t] = stamp
	}
	return t
}
