package check

import (
	"time"

	"berth"
)

// A new instance is probed between its regular runs, so that it is in DNS within a second of being
// ready, whatever its interval.
const (
	// QuickFor is how long after its registration an instance is probed like that.
	QuickFor = 2 * time.Minute

	quickEarly      = 10 * time.Second // most programs are ready by then
	quickPauseEarly = 200 * time.Millisecond
	quickPauseLate  = 700 * time.Millisecond
	quickPauseEach  = 5 * time.Millisecond // bounds the probes of all tasks to 200 a second
)

// plan sets the time of the job's next run, after a run with result r. The regular run is at j.due.
func (s *Scheduler) plan(j *Job, r Result, now time.Time) {
	left := j.task.QuickUntil.Sub(now)
	if r.Status != berth.StatusCritical || left <= 0 {
		s.endQuick(j)
	}
	j.at, j.probe = j.due, false
	if !j.quick {
		return
	}
	pause := quickPauseLate
	if QuickFor-left < quickEarly {
		pause = quickPauseEarly
	}
	if at := now.Add(max(pause, time.Duration(s.quick)*quickPauseEach)); at.Before(j.due) {
		j.at, j.probe = at, true
	}
}

func (s *Scheduler) endQuick(j *Job) {
	if j.quick {
		j.quick = false
		s.quick--
	}
}
