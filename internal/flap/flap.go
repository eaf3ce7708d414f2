// Package flap recognizes things that change again and again, so that the disk and the log need not follow each change.
package flap

import "time"

const (
	// Calm is the pause that ends a series of changes. Docker restarts a crashing container at least once a minute.
	Calm = 5 * time.Minute
	// Changes is the length of a series that still counts as ordinary, as in a few redeploys.
	Changes = 8

	maxKeys = 1024
)

// Detector counts the changes of each key. The zero value is ready for use, by one goroutine at a time.
type Detector struct {
	series map[string]series
}

type series struct {
	changes int
	last    time.Time
	longest time.Duration // pause
}

// Changed counts a change, and reports whether the key flaps. A full Detector starts again, so it errs towards false.
func (d *Detector) Changed(key string) (flaps bool) {
	s, known := d.series[key]
	if d.series == nil || !known && len(d.series) >= maxKeys {
		d.series = map[string]series{}
	}
	now := time.Now()
	pause := now.Sub(s.last)
	if pause >= Calm {
		s, pause = series{}, 0
	}
	d.series[key] = series{min(s.changes+1, Changes), now, max(s.longest, pause)}
	return s.changes == Changes
}

// Settles returns when the key has probably stopped flapping, if it does not change again: after twice its longest pause.
func (d *Detector) Settles(key string) time.Time {
	s := d.series[key]
	return s.last.Add(min(2*s.longest+time.Second, Calm))
}
