package registrator

import (
	"slices"
	"time"
)

const (
	flapWindow = time.Minute
	flapStarts = 3
	flapMin    = 2 * time.Second
	flapMax    = 30 * time.Second
)

// flapping damps the crash loop of one container. It has no starts if the option is off.
type flapping struct {
	starts  []time.Time // within flapWindow
	delayed time.Time   // too many starts: registered only after this
}

// start counts a new run, and reports whether its registration is delayed. In a crash loop, each start after the third
// within a minute delays it longer. A start that somebody asked for begins a new count, as a new container does.
func (f *flapping) start(askedFor bool, now time.Time) (delayed bool) {
	if askedFor {
		f.starts = nil
	}
	f.starts = append(slices.DeleteFunc(f.starts, func(t time.Time) bool { return now.Sub(t) >= flapWindow }), now)
	f.delayed = time.Time{}
	extra := len(f.starts) - flapStarts
	if extra > 0 {
		f.delayed = now.Add(min(flapMin<<min(extra-1, 10), flapMax))
	}
	return extra > 0
}

func (f *flapping) often(now time.Time) bool {
	return len(f.starts) > flapStarts && now.Sub(f.starts[len(f.starts)-1]) < flapWindow
}

// damped reports whether the container waits for a delayed registration, or for a start that will be delayed. One output
// for all of that time saves writes to the catalog.
func (rec *record) damped(now time.Time) bool {
	looping := rec.flaps.often(now)
	if p, ok := rec.phase.(*running); ok {
		return !rec.flaps.delayed.IsZero() || looping && p.death != nil && p.stop == nil
	}
	_, waits := rec.phase.(*restarting)
	return looping && waits
}
