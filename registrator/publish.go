package registrator

import (
	"context"
	"log/slog"
	"slices"
	"sort"
	"time"

	"berth"
	"berth/registrator/internal/proxylabels"
	"berth/registrator/labels"
)

// handOver gives the Sink a new set, if one is due.
func (r *Registrator) handOver(now time.Time) {
	if set, waiting, due := r.gather(now); due {
		r.publish(set, waiting)
	}
}

// gather returns the instances of all containers, those that wait for their ID, and whether they have to be handed over now.
func (r *Registrator) gather(now time.Time) (set, waiting []berth.ServiceDefinition, due bool) {
	s := &r.state
	r.locked(func() {
		if !s.graceEnd.IsZero() && !s.graceEnd.After(now) {
			s.changed, s.graceEnd = true, time.Time{}
		}
		due = s.changed && (s.loaded || s.synced) && !now.Before(s.publishAt)
	})
	if !due {
		return nil, nil, false
	}
	results := r.checkResults()
	r.mu.Lock()
	defer r.mu.Unlock()
	s.changed, s.results = false, results
	set = s.desired()
	return set, s.waiting, true
}

// checkResults asks the Checker about the contested instances, and has the loop watch it if there are any.
func (r *Registrator) checkResults() map[claimKey][]berth.Check {
	var contested []*berth.ServiceDefinition
	if r.cfg.Checker != nil {
		r.locked(func() { contested = r.state.contested() })
	}
	if len(contested) == 0 {
		r.checked = nil
		return nil
	}
	r.checked = r.cfg.Checker.WatchEntries()
	results := map[claimKey][]berth.Check{}
	for _, def := range contested {
		results[keyOf(def)] = r.cfg.Checker.CheckResults(def)
	}
	return results
}

// desired returns the definitions of all records, sorted by ID. When two have the same ID, one is left out and reported.
func (s *state) desired() []berth.ServiceDefinition {
	claims := s.elect(time.Now())
	sort.Slice(claims, func(i, j int) bool { return claims[i].def.ID < claims[j].def.ID })
	defs := uniqueChecks(claims)
	proxylabels.Reconcile(defs)
	return defs
}

// uniqueChecks returns the definitions of claims with unique check IDs: without this, a check of service "a:2" could
// replace the second check of service "a".
func uniqueChecks(claims []claim) []berth.ServiceDefinition {
	out := make([]berth.ServiceDefinition, 0, len(claims))
	taken := map[string]bool{}
	for _, c := range claims {
		def := *c.def
		for i, ch := range def.Checks {
			if !taken[ch.ID] {
				taken[ch.ID] = true
				continue
			}
			renamed := *ch
			renamed.ID += "@" + labels.ShortID(c.rec.id)
			def.Checks = slices.Clone(def.Checks)
			def.Checks[i] = &renamed
		}
		out = append(out, def)
	}
	return out
}

// publish hands the set over. After a slow Replace the next one waits longer, so that many changes need few of them.
func (r *Registrator) publish(set, waiting []berth.ServiceDefinition) {
	began := time.Now()
	err := r.cfg.Sink.Replace(berth.SourceDocker, set)
	if err == nil && r.cfg.Checker != nil {
		r.cfg.Checker.ReplaceWaiting(waiting)
	}
	cost := time.Since(began)
	r.stats.update(func(s *Stats) {
		s.Replaces++
		s.Instances = len(set)
		if err != nil {
			s.ReplaceErrors++
		}
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.state
	s.publishAt = time.Now().Add(min(2*cost, publishMaxGap))
	if err != nil {
		s.publishErr++
		s.changed = true
		s.publishAt = time.Now().Add(retryPause(s.publishErr))
		r.log.Error("handing over the desired services failed, trying again", "err", err)
		return
	}
	s.publishErr = 0
	r.save.fire()
}

// logOnce logs a message once for each container and cause.
func (s *state) logOnce(rec *record, cause string, level slog.Level, msg string, args ...any) {
	key := rec.id + "\x00" + cause
	if s.warned[key] {
		return
	}
	s.warned[key] = true
	s.log.Log(context.Background(), level, msg, append([]any{"container", labels.ShortID(rec.id), "name", rec.name}, args...)...)
}
