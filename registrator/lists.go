package registrator

import (
	"log/slog"
	"time"

	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

const (
	missedWindow = 10 * time.Minute
	missedLimit  = 3
	uptimeSlack  = 2 * time.Second // the clock of a list is in whole seconds
)

// listAudit compares the engine's lists with the records, because events get lost. It only asks for inspects.
type listAudit struct {
	cfg      *Config
	log      *slog.Logger
	stats    *counters
	records  records
	inspects *inspectQueue

	keys        map[string]string // of the last list
	listAt      time.Time
	fullAt      time.Time            // last inspect of all
	lastEvents  map[string]time.Time // about a container, also of those removed since the last lists
	unannounced map[string]time.Time // changes that a list showed and no event, since when
	missed      []time.Time
}

// heard notes an event about a container.
func (a *listAudit) heard(id string, now time.Time) {
	a.lastEvents[id] = now
	delete(a.unannounced, id)
}

// deadline is when countMissed has something to count; zero: never.
func (a *listAudit) deadline() (next time.Time) {
	for _, t := range a.unannounced {
		next = earliest(next, t.Add(engine.MissedAfter))
	}
	return next
}

// begin stores the first list of a connection, after which all containers are inspected.
func (a *listAudit) begin(list []engine.Listed, now time.Time) {
	a.rememberList(list, now)
	a.fullAt = now
}

// rememberList stores a list for the next comparison, and returns the keys of the previous one.
func (a *listAudit) rememberList(list []engine.Listed, now time.Time) map[string]string {
	before := a.keys
	a.keys = make(map[string]string, len(list))
	for _, l := range list {
		a.keys[l.ID] = l.Key
	}
	a.listAt = now
	for id, t := range a.lastEvents {
		if now.Sub(t) > 2*a.cfg.Resync+engine.MissedAfter {
			delete(a.lastEvents, id)
		}
	}
	return before
}

// compareList finds the containers to be inspected: those that differ from the previous list or from what is registered.
func (a *listAudit) compareList(list []engine.Listed, now time.Time) {
	lastAt := a.listAt
	before := a.rememberList(list, now)
	full := now.Sub(a.fullAt) >= a.cfg.FullInspect
	if full {
		a.fullAt = now
	}
	suspect := func(id string) {
		if a.records[id].stoppingInPodman() {
			return // there is no event for that
		}
		// The list may be older than events that came while it was on its way.
		if heard, ok := a.lastEvents[id]; (!ok || heard.Before(lastAt.Add(-engine.MissedAfter))) && a.inspects.inflight[id] == 0 {
			if _, known := a.unannounced[id]; !known {
				a.unannounced[id] = now
			}
		}
	}
	for _, l := range list {
		key, known := before[l.ID]
		rec := a.records[l.ID]
		switch {
		case !known || key != l.Key || rec.missedRestart(l.StartedAfter):
			suspect(l.ID)
			a.inspects.enqueue(l.ID)
		case full || rec == nil || !rec.running():
			a.inspects.enqueue(l.ID)
		}
	}
	for id := range before {
		if _, still := a.keys[id]; !still {
			suspect(id)
		}
	}
	for id, rec := range a.records {
		if _, running := a.keys[id]; !running && !rec.dormant(now) && (full || len(rec.defs) > 0 || rec.running()) {
			if rec.running() {
				suspect(id)
			}
			a.inspects.enqueue(id) // only an inspect removes
		}
	}
}

// missedRestart reports whether the list shows a later start than the one that is known.
func (rec *record) missedRestart(startedAfter time.Time) bool {
	return rec != nil && rec.lifetime() != nil && rec.lifetime().c.Stamps.Started.Add(uptimeSlack).Before(startedAfter)
}

// countMissed counts changes that no event announced. It reports whether there have been so many within ten minutes
// that a new connection is needed.
func (a *listAudit) countMissed(now time.Time) (tooMany bool) {
	for id, since := range a.unannounced {
		if now.Sub(since) < engine.MissedAfter {
			continue
		}
		delete(a.unannounced, id)
		a.stats.update(func(st *Stats) { st.EventsMissed++ })
		a.log.Debug("a change was found that no event announced", "container", labels.ShortID(id))
		a.missed = append(a.missed, now)
	}
	for len(a.missed) > 0 && now.Sub(a.missed[0]) > missedWindow {
		a.missed = a.missed[1:]
	}
	if len(a.missed) < missedLimit {
		return false
	}
	a.missed = nil
	return true
}

// compareDormant asks for an inspect of the dormant containers that are gone or have another exit code. A failed start
// may leave any code but 0 as it is, so a few containers of services with such a code are inspected too.
func (a *listAudit) compareDormant(statuses allStatuses, now time.Time) {
	samples := 16 // the order of the map is random, so each has its turn
	for id, rec := range a.records {
		status, exists := statuses[id]
		switch {
		case !rec.dormant(now):
		case !exists || status.Exited && status.ExitCode != rec.last.State.ExitCode:
			a.inspects.enqueue(id)
		case status.ExitCode != 0 && len(rec.defs)+len(rec.lastDefs) > 0 && samples > 0:
			samples--
			a.inspects.enqueue(id)
		}
	}
}

// inspectStopping asks for an inspect of the containers in service that no longer run.
func (a *listAudit) inspectStopping(ids stillRunning) {
	for id, rec := range a.records {
		if rec.running() && !ids[id] && rec.phase.critical() == "" && !rec.stoppingInPodman() {
			a.inspects.enqueue(id)
		}
	}
}

func (rec *record) stoppingInPodman() bool {
	return rec != nil && rec.last != nil && rec.last.State.Stopping()
}
