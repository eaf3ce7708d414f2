package registrator

import (
	"slices"
	"time"

	"berth/registrator/internal/engine"
)

const (
	flapWindow = time.Minute
	flapStarts = 3
	flapMin    = 2 * time.Second
	flapMax    = 30 * time.Second
)

// noteStart counts a new run of a container. In a crash loop, each start after the third within a minute delays the
// registration longer. A restart that somebody asked for begins a new count, as a new container does.
func (s *state) noteStart(rec *record, c *engine.Container, now time.Time) {
	// Only a restart policy counts its starts. A supervisor such as systemd starts a crashed container as a user would.
	if crashed := s.crashes.NewRun(rec.id); c.Restarts == 0 && !crashed {
		rec.starts = nil
	}
	rec.delayed = time.Time{}
	rec.starts = append(slices.DeleteFunc(rec.starts, func(t time.Time) bool { return now.Sub(t) >= flapWindow }), now)
	if extra := len(rec.starts) - flapStarts; extra > 0 && *s.cfg.FlapDamping {
		rec.delayed = now.Add(min(flapMin<<min(extra-1, 10), flapMax))
		s.stats.update(func(st *Stats) { st.FlapsDamped++ })
	}
}

// damped reports whether the container waits for a delayed registration, or for a start that will be delayed. One output
// for all of that time saves writes to the catalog.
func (s *state) damped(rec *record, now time.Time) bool {
	often := len(rec.starts) > flapStarts && now.Sub(rec.starts[len(rec.starts)-1]) < flapWindow
	looping := often && *s.cfg.FlapDamping && len(rec.waking) == 0
	if p, ok := rec.phase.(*running); ok {
		return !rec.delayed.IsZero() || looping && p.death != nil && p.stop == nil
	}
	_, waits := rec.phase.(*restarting)
	return looping && waits
}
