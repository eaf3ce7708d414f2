package crashes

import (
	"iter"
	"slices"
	"strings"
	"time"

	"berth/internal/problems"
	"berth/registrator/internal/engine"
)

const (
	// eventSlack is how far the events about one end of a container may be apart.
	eventSlack = 2 * time.Second

	// A container that ends within loopRun, after so many restarts, has crashed even with a clean exit. So has one whose
	// runs end so many times in a row while its HEALTHCHECK still keeps it out of DNS as starting.
	LoopRestarts = 3
	loopRun      = 10 * time.Second

	// exitKilled is also the code of a stop that timed out. It means a crash only if the events show that nobody asked.
	exitKilled = 137

	keptKills = 4
)

// Subject is what the life cycle knew of a container before its latest inspect.
type Subject struct {
	ID        string
	InService bool            // it has had instances, and was not known to have ended
	Stopping  bool            // its instances were critical because it was asked to stop
	Starting  bool            // its names were waiting for the first result of its HEALTHCHECK
	Services  func() []string // those that it has had, or has asked for
}

// ending collects the events that say how a container's run has ended. They may come in any order.
type ending struct {
	crashedAt time.Time // the last run crashed then; zero: it did not, or the next one has started
	unready   int       // runs in a row that have ended while starting

	die     *engine.Event // not judged yet
	kills   []*engine.Event
	oom     time.Time
	stopped time.Time

	startError string // that JudgeStart has seen last
}

func (b *Book) ending(id string) *ending {
	if b.endings[id] == nil {
		b.endings[id] = &ending{}
	}
	return b.endings[id]
}

// Forget drops the events of a container that no longer exists. Its crash may stay.
func (b *Book) Forget(id string) { delete(b.endings, id) }

// NewRun notes that a container runs again, and reports whether its last run has crashed without a stop since.
func (b *Book) NewRun(id string) (afterCrash bool) {
	e := b.ending(id)
	afterCrash, e.crashedAt = e.crashedAt.After(e.stopped), time.Time{}
	return afterCrash
}

// Note keeps an event for JudgeEnd. A late one corrects a crash, or takes it back. last is the latest inspect of the
// event's container, or nil.
func (b *Book) Note(ev *engine.Event, last *engine.Container, now time.Time) {
	e, crash := b.ending(ev.ID), b.open[ev.ID]
	switch ev.Action {
	case "die":
		e.die = ev
	case "oom":
		e.oom = ev.At
		if crash != nil && ev.At.Sub(crash.Last).Abs() < eventSlack {
			crash.OOM = true
			b.causes.put(ev.ID, crash.Cause(), now)
			b.changed()
		}
	case "stop":
		e.stopped = ev.At
	case "kill":
		e.kills = append(e.kills[max(0, len(e.kills)+1-keptKills):], ev)
	}
	if crash != nil && last != nil && e.askedToStop(last, crash.Last) {
		b.close(ev.ID)
		b.causes.forget(ev.ID)
	}
}

// askedToStop reports whether somebody asked for the end that came at the time at.
func (e *ending) askedToStop(c *engine.Container, at time.Time) bool {
	return !e.stopped.Before(at) || slices.ContainsFunc(e.kills, func(ev *engine.Event) bool {
		hold := c.HoldAfter(ev.Signal())
		earlierRun := ev.At.Before(c.State.Started) && c.State.Started.Before(at)
		return hold > 0 && !earlierRun && ev.At.Sub(at) < eventSlack && at.Sub(ev.At) < hold
	})
}

// JudgeEnd opens or closes the crash of a container. c is its latest inspect. gone says that the container has been
// removed; then c may be nil.
func (b *Book) JudgeEnd(sub Subject, c *engine.Container, gone bool, now time.Time) {
	if c != nil {
		if end, ok := b.newEnd(sub, c, now); ok {
			b.judgeRun(sub, c, end, now)
		}
	}
	crash := b.open[sub.ID]
	if crash != nil && c != nil {
		crash.Container = c.Name // it may have been renamed
	}
	switch {
	case crash == nil:
	case gone && !crash.AutoRemove:
		b.reserveName(crash)
		b.close(sub.ID)
	case gone || !c.State.Up():
		crash.Running = false
	case !c.State.Started.After(crash.Last): // the inspect is older than the crash
	case c.Restarts == 0: // only a restart policy counts its starts
		b.close(sub.ID)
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

// newEnd returns an end that has not been judged yet: that of a die event, or one whose event cannot come any more.
func (b *Book) newEnd(sub Subject, c *engine.Container, now time.Time) (runEnd, bool) {
	e, finished := b.ending(sub.ID), c.State.Finished
	end := runEnd{at: finished, code: c.State.ExitCode}
	missed := finished.Before(b.connectedAt) || now.Sub(finished) > engine.MissedAfter
	switch ev := e.die; {
	case ev != nil:
		e.die, end.at = nil, ev.At
		end.witnessed = !ev.Podman // Podman has no event for a stop signal
		if code, ok := ev.ExitCode(c); ok {
			end.code = code
		}
	case !finished.After(c.State.Started): // the code is of an earlier run, as while Podman stops it
		return end, false
	case c.State.Up() || !missed || !sub.InService:
		return end, false
	}
	end.oom = !c.State.Up() && c.State.OOMKilled || end.at.Sub(e.oom) < eventSlack
	known := b.open[sub.ID]
	return end, known == nil || end.at.After(known.Last)
}

func (b *Book) judgeRun(sub Subject, c *engine.Container, end runEnd, now time.Time) {
	e := b.ending(sub.ID)
	b.causes.forget(sub.ID)
	e.crashedAt = time.Time{}
	if sub.Starting {
		e.unready++
	} else {
		e.unready = 0
	}
	if !sub.Stopping && e.crashed(c, end) {
		e.crashedAt = end.at
		b.openCrash(sub, c, end, now)
	}
	e.kills = nil // they were meant for that run
}

func (e *ending) crashed(c *engine.Container, end runEnd) bool {
	if e.askedToStop(c, end.at) {
		return false
	}
	if problems.IsCleanExit(end.code) {
		ran := c.State.Finished.Sub(c.State.Started)
		return c.Restarts >= LoopRestarts && (c.State.Restarting && ran < loopRun || e.unready >= LoopRestarts)
	}
	return end.witnessed || end.oom || end.code != exitKilled
}

func (b *Book) openCrash(sub Subject, c *engine.Container, end runEnd, now time.Time) {
	crash := problems.Crash{
		ContainerID: sub.ID, Container: c.Name, AutoRemove: c.AutoRemove,
		ExitCode: end.code, OOM: end.oom, Since: end.at, Last: end.at, Count: 1,
		Services: sub.Services(),
	}
	if old := b.open[sub.ID]; old != nil {
		crash.Since, crash.Count, crash.Services = old.Since, old.Count+1, old.Services
	}
	if len(crash.Services) == 0 || c.OneOff() {
		return
	}
	b.causes.put(sub.ID, crash.Cause(), now)
	b.add(&crash, c)
}

// Running yields the containers that run, each with the names of its services.
type Running = iter.Seq2[*engine.Container, []string]

// JudgeStart counts a failed start as a crash, once, unless one of others has replaced the container already. c is its
// latest inspect. explain returns what is to stand before the engine's error.
func (b *Book) JudgeStart(sub Subject, c *engine.Container, others Running, explain func() string, now time.Time) {
	e, failure := b.ending(sub.ID), c.State.StartError
	if c.State.Running || c.State.Dead {
		e.startError = ""
		return
	}
	if failure == "" || failure == e.startError {
		return
	}
	e.startError = failure
	crash := b.open[sub.ID]
	if crash == nil {
		crash = &problems.Crash{
			ContainerID: sub.ID, Container: c.Name, ExitCode: c.State.ExitCode, Count: 1,
			Since: now, Last: c.Created, Services: sub.Services(),
		}
		if c.State.Finished.After(c.Created) {
			crash.Last = c.State.Finished
		}
		if len(crash.Services) == 0 || c.OneOff() || c.AutoRemove || b.hasSuccessor(crash, others) {
			return
		}
		b.add(crash, c)
	}
	crash.Dismissed = crash.Dismissed && strings.HasSuffix(crash.StartError, failure)
	crash.StartError = explain() + failure
	b.changed()
}

func (b *Book) hasSuccessor(crash *problems.Crash, others Running) bool {
	for c, services := range others {
		if b.replaces(c, services, crash) {
			return true
		}
	}
	return false
}
