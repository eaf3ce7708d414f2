package registrator

import (
	"slices"
	"time"

	"berth/registrator/labels"
)

const (
	flapWindow = time.Minute
	flapStarts = 3
	flapMin    = 2 * time.Second
	flapMax    = 30 * time.Second
)

// noteStart counts a new run of a container. In a crash loop, each start after the third within a minute delays the
// registration longer. A restart that somebody asked for begins a new count, as a new container does.
func (s *state) noteStart(rec *record, c *inspected, now time.Time) {
	// Only a restart policy counts its starts. A supervisor such as systemd starts a crashed container as a user would.
	if crashed := rec.ending.crashedAt.After(rec.ending.stopped); c.restarts == 0 && !crashed {
		rec.starts = nil
	} else {
		s.noteSetback(rec, now)
	}
	rec.ending.crashedAt, rec.delayed = time.Time{}, time.Time{}
	rec.starts = append(slices.DeleteFunc(rec.starts, func(t time.Time) bool { return now.Sub(t) >= flapWindow }), now)
	if extra := len(rec.starts) - flapStarts; extra > 0 && *s.cfg.FlapDamping {
		rec.delayed = now.Add(min(flapMin<<min(extra-1, 10), flapMax))
		s.stats.update(func(st *Stats) { st.FlapsDamped++ })
	}
}

// A container is unstable from its third setback on, until it has had none for stableAfter.
const (
	unstableSetbacks = 3
	stableAfter      = 3 * time.Minute
)

func (rec *record) unstable() bool { return rec.setbacks >= unstableSetbacks && len(rec.lastDefs) > 0 }

func (s *state) noteSetback(rec *record, now time.Time) {
	rec.setbacks, rec.stableAt = rec.setbacks+1, now.Add(stableAfter)
	if rec.setbacks == unstableSetbacks && rec.unstable() {
		s.log.Info("container fails repeatedly, logging less about it", "container", labels.ShortID(rec.id), "name", rec.name)
	}
}

func (s *state) endSetbacks(rec *record) {
	if rec.unstable() {
		s.log.Info("container's series of failures has ended", "container", labels.ShortID(rec.id), "name", rec.name,
			"failures", rec.setbacks, "state", rec.last.state.text(), "health", rec.health.Status)
		s.save.fire()
	}
	rec.setbacks, rec.stableAt = 0, time.Time{}
}

// damped reports whether the container waits for a delayed registration, or for a start that will be delayed. One output
// for all of that time saves writes to the catalog.
func (s *state) damped(rec *record) bool {
	looping := rec.unstable() && len(rec.starts) > flapStarts && *s.cfg.FlapDamping && len(rec.waking) == 0
	if p, ok := rec.phase.(*running); ok {
		return !rec.delayed.IsZero() || looping && p.death != nil
	}
	_, waits := rec.phase.(*restarting)
	return looping && waits
}
