package registrator

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/registrator/labels"
)

// Docker's kill event has only the signal: `docker stop -t 300` looks like a `docker kill -s TERM`
// that the program ignores. So instances stay out for longer than most stops take, and come back
// if the container outlives that.
const (
	stopHold      = 5 * time.Minute // after the container's stop signal or SIGKILL
	otherStopHold = time.Minute     // after another signal that usually ends a program
	endlessStop   = 100 * 365 * 24 * time.Hour
	stopSlack     = 5 * time.Second
)

// outputStoppingUnhealthy keeps DNS from holding a stopping container that does not serve anyway.
const outputStoppingUnhealthy = berth.OutputStopping + ", not healthy"

// holdAfter is how long signal sig keeps the instances of c critical; 0: it does not ask to stop.
func (c *inspected) holdAfter(sig int) time.Duration {
	switch {
	case sig == cmp.Or(signalNumber(c.stopSignal), signals["TERM"]), sig == signals["KILL"]:
		if c.stopTimeout < 0 {
			return endlessStop
		}
		return max(stopHold, c.stopTime())
	case sig == signals["TERM"], sig == signals["INT"], sig == signals["QUIT"] && !c.java:
		return max(otherStopHold, c.stopTime())
	}
	return 0
}

func (c *inspected) stopTime() time.Duration {
	return min(time.Duration(c.stopTimeout), endlessStop/time.Second)*time.Second + stopSlack
}

// runsJava guesses whether a container runs a JVM, for which SIGQUIT asks for a thread dump.
func runsJava(program string, env []string) bool {
	return path.Base(program) == "java" || slices.ContainsFunc(env, func(v string) bool {
		return strings.HasPrefix(v, "JAVA_HOME=") || strings.HasPrefix(v, "JAVA_VERSION=")
	})
}

// stopSignal makes the instances critical when ev asks the container to stop.
func (s *state) stopSignal(rec *record, p *running, ev *event, now time.Time) {
	sig := signalNumber(ev.attrs["signal"])
	if hold := p.c.holdAfter(sig); hold > 0 && !p.c.shadows("signal") {
		s.beginStop(rec, p, now, now.Add(hold), "signal", sig)
	}
}

// beginStop makes the instances critical. After until, or at any time if it is zero, an inspect
// that shows a running container brings them back.
func (s *state) beginStop(rec *record, p *running, now, until time.Time, logArgs ...any) {
	if p.death != nil || !*cmp.Or(p.settings.DeregisterOnStop, s.cfg.DeregisterOnStop) {
		return
	}
	if p.stop == nil {
		p.stop = &stopping{since: now}
		if len(p.settings.Instances)+len(p.settings.Proxied) > 0 {
			s.log.Info("container was asked to stop, draining",
				append([]any{"container", labels.ShortID(rec.id), "name", rec.name}, logArgs...)...)
		}
	}
	if until.After(p.stop.until) {
		p.stop.until = until
	}
}

// resumeStop catches up on a stop that began before the first inspect of this run: one that
// docker.json shows, or whose event came too early to be applied.
func (s *state) resumeStop(rec *record, p *running, now time.Time) {
	stopping := func(c *berth.CheckDefinition) bool {
		return c.Passive && strings.HasPrefix(c.Output, berth.OutputStopping)
	}
	if len(rec.defs) > 0 && rec.defs[0].Meta[berth.MetaStarted] == p.c.Started &&
		slices.ContainsFunc(rec.defs[0].Checks, stopping) {
		s.beginStop(rec, p, now, now.Add(p.c.holdAfter(signals["KILL"])))
	}
	if ev := rec.earlyKill; ev != nil && ev.at.After(p.c.state.started) {
		s.stopSignal(rec, p, ev, now)
	}
	rec.earlyKill = nil
}
