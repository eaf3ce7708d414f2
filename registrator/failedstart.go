package registrator

import (
	"cmp"
	"context"
	"time"

	"berth/internal/backoff"
	"berth/registrator/internal/engine"
)

// The engine sends no event for a start that fails, and lists only running containers. So berth
// looks at a new container that has not started, and once after its own start at the stopped ones.

// startPatience is how long after its creation a container is first looked at.
const startPatience = 2 * time.Second

// startWatch is how long the container of a service is inspected for a failed start after it was created or has stopped.
const startWatch = 2 * time.Hour

// dormant reports whether the container is inspected only when an event or a list gives a reason.
func (rec *record) dormant(now time.Time) bool {
	return !rec.dormantAt.IsZero() && !now.Before(rec.dormantAt) && rec.lastErr == nil && !rec.running()
}

func (s *state) planDormancy(rec *record, c *engine.Container, now time.Time) {
	switch {
	case c.State.Running:
		rec.dormantAt = time.Time{}
	case len(s.settings.servicesOf(rec, c)) == 0:
		rec.dormantAt = now
	case rec.dormantAt.IsZero():
		rec.dormantAt = now.Add(startWatch)
	}
}

// awaitStart asks for an inspect unless the container's start comes first.
func (s *state) awaitStart(id string, now time.Time) {
	if s.records[id] == nil {
		s.timers[id] = now.Add(startPatience)
	}
}

// judgeStart looks for a failed start in c, the latest inspect of rec.
func (s *state) judgeStart(rec *record, c *engine.Container, now time.Time) {
	if s.info.Podman { // it keeps the errors of other commands in the same field
		return
	}
	if c.State.StartError == "" && c.State.Status == "created" && !rec.dormant(now) { // it may wait for its dependencies
		rec.retryAt = now.Add(min(max(now.Sub(c.Created)/2, startPatience), s.cfg.FullInspect))
	}
	others := func(yield func(*engine.Container, []string) bool) {
		for _, other := range s.records {
			if other.running() && !yield(other.lifetime().c, serviceNames(other.defs)) {
				return
			}
		}
	}
	explain := func() string { return s.lost.atStart(c, cmp.Or(s.settings.nodeAddr, s.settings.nodeAddr6)) }
	s.crashes.JudgeStart(s.subject(rec, c), c, others, explain, now)
}

// findFailedStarts has the loop inspect the containers that their restart policy could not start
// while berth was away, as at a boot. A starting engine answers only after it has tried them all.
func (w *watcher) findFailedStarts(ctx context.Context, eng *engine.Client) error {
	for !w.sawStopped {
		err := eng.EachFailedRestart(ctx, func(id string) {
			w.dirty.add(id, change{inspect: true, evenUnknown: true}, time.Now())
		})
		if err == nil {
			w.sawStopped = true
			break
		}
		w.log.Debug("look for containers that could not start", "err", err)
		if backoff.Sleep(ctx, w.cfg.Resync) != nil {
			break
		}
	}
	return nil
}
