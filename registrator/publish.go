package registrator

import (
	"time"

	"berth"
	"berth/registrator/internal/claims"
	"berth/registrator/internal/proxylabels"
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
		if s.election.Expire(now) {
			s.changed = true
		}
		due = s.changed && (s.loaded || s.synced) && !now.Before(s.publishAt)
	})
	if !due {
		return nil, nil, false
	}
	results := r.checkResults()
	r.mu.Lock()
	defer r.mu.Unlock()
	s.changed = false
	set, waiting = s.election.Elect(s.records.claimants(), results, s.synced, time.Now())
	proxylabels.Reconcile(set)
	return set, waiting, true
}

// checkResults asks the Checker about the contested instances, and has the loop watch it if there are any.
func (r *Registrator) checkResults() claims.Results {
	var contested []*berth.ServiceDefinition
	if r.cfg.Checker != nil {
		r.locked(func() { contested = r.state.election.Contested(r.state.records.claimants()) })
	}
	if len(contested) == 0 {
		r.checked = nil
		return nil
	}
	r.checked = r.cfg.Checker.WatchEntries()
	results := claims.Results{}
	for _, def := range contested {
		results[claims.KeyOf(def)] = r.cfg.Checker.CheckResults(def)
	}
	return results
}

// claimants returns the containers that have definitions.
func (all records) claimants() []claims.Container {
	list := make([]claims.Container, 0, len(all))
	for _, rec := range all {
		if len(rec.defs) > 0 {
			list = append(list, claims.Container{
				ID: rec.id, Name: rec.name, Defs: rec.defs, Rank: rec.rank(), Started: rec.startedAt(),
				MayServe: rec.mayServe(), OneOff: rec.last != nil && rec.last.OneOff(), Healthy: rec.health.Status == healthy,
			})
		}
	}
	return list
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
