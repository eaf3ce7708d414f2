package registrator

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

// outputStoppingUnhealthy keeps DNS from holding a stopping container that does not serve anyway.
const outputStoppingUnhealthy = berth.OutputStopping + ", not healthy"

// stopSignal makes the instances critical when ev asks the container to stop.
func (s *state) stopSignal(rec *record, p *running, ev *engine.Event, now time.Time) {
	sig := ev.Signal()
	if hold := p.c.HoldAfter(sig); hold > 0 && !p.c.Shadows("signal") {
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
		s.beginStop(rec, p, now, now.Add(p.c.HoldAfter(engine.SignalKill)))
	}
	if ev := rec.earlyKill; ev != nil && ev.At.After(p.c.State.Started) {
		s.stopSignal(rec, p, ev, now)
	}
	rec.earlyKill = nil
}
