package registrator

import (
	"log/slog"
	"net/netip"
	"time"

	"berth/registrator/internal/claims"
	"berth/registrator/internal/crashes"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

const (
	missedWindow  = 10 * time.Minute
	missedLimit   = 3
	engineHold    = 30 * time.Second // another engine answers: wait before removing the containers that it does not know
	publishMaxGap = 50 * time.Millisecond
	uptimeSlack   = 2 * time.Second // the clock of a list is in whole seconds
)

// state belongs to the loop; Registrator.mu guards it.
type state struct {
	*shared
	records    records
	timers     map[string]time.Time       // when records, or new containers, have something due
	dependants map[string]map[string]bool // network owner -> who uses it
	seen       seenEvents
	settings   *settingsReader
	lost       *lostAddresses
	proxies    proxies
	crashes    *crashes.Book
	election   claims.Election

	loaded    bool            // docker.json said what was registered
	synced    bool            // every container of the first list has been inspected
	firstPass map[string]bool // those that have not

	*engineState
	inspectQueue
	listState
	publishState
}

// engineState is what is known of the engine.
type engineState struct {
	eng       *engine.Client // nil: not connected
	info      engine.Info
	engineID  string // the last one known, also from docker.json
	lostErr   error
	lostAt    time.Time
	holdUntil time.Time // another engine answers: containers that it does not know stay until then
}

// listState is what the next list is compared with.
type listState struct {
	keys        map[string]string // of the last list
	listAt      time.Time
	fullAt      time.Time            // last inspect of all
	lastEvents  map[string]time.Time // about a container, also of those removed since the last lists
	unannounced map[string]time.Time // changes that a list showed and no event, since when
	missed      []time.Time
}

// publishState says when the set of instances has to be handed over.
type publishState struct {
	changed    bool
	publishAt  time.Time // not before
	publishErr int       // failures, one after the other
}

func newState(sh *shared) state {
	all, eng := records{}, &engineState{}
	duplicate := func(container, id, winner string) {
		all[container].logOnce(sh.log, "duplicate "+id, slog.LevelWarn, "two containers claim one service ID, only one has it",
			"id", id, "winner", winner)
	}
	settings := &settingsReader{cfg: &sh.cfg, log: sh.log, labels: sh.labels, stats: &sh.stats, engine: eng}
	return state{
		shared: sh, records: all, timers: map[string]time.Time{}, dependants: map[string]map[string]bool{},
		engineState:  eng,
		settings:     settings,
		proxies:      proxies{cfg: &sh.cfg, settings: settings},
		crashes:      crashes.New(sh.clock, sh.save.fire),
		election:     claims.Election{Node: sh.cfg.Node, Duplicate: duplicate},
		lost:         &lostAddresses{cfg: &sh.cfg, log: sh.log, engine: eng, save: sh.save, held: map[netip.Addr]bool{}, unexamined: newTrigger()},
		inspectQueue: inspectQueue{queued: map[string]bool{}, repeat: map[string]bool{}, inflight: map[string]uint64{}},
		listState:    listState{keys: map[string]string{}, lastEvents: map[string]time.Time{}, unannounced: map[string]time.Time{}},
	}
}

func (s *state) record(id string) *record {
	rec := s.records[id]
	if rec == nil {
		rec = &record{id: id, phase: &unseen{}}
		s.records[id] = rec
	}
	return rec
}

func (s *state) nextTimer() time.Time {
	next := s.election.Deadline()
	for _, t := range s.timers {
		next = earliest(next, t)
	}
	for _, t := range s.unannounced {
		next = earliest(next, t.Add(engine.MissedAfter))
	}
	return next
}

// earliest returns the earlier of two times; the zero time means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// applyChanges handles the changes that are due in the dirty set, and returns when the next one will be.
func (s *state) applyChanges(now time.Time) time.Time {
	due, networks, next := s.dirty.due(now)
	for id, m := range due {
		if m.fromEvent {
			s.lastEvents[id] = now
			delete(s.unannounced, id)
		}
		if m.created {
			s.awaitStart(id, now)
		}
		rec := s.records[id]
		if rec == nil && len(m.acts) > 0 && (m.evenUnknown || s.queued[id] || s.inflight[id] != 0) {
			rec = s.record(id) // keeps a stop signal for the first inspect
		}
		if rec != nil && len(m.acts) > 0 {
			s.act(rec, m, now)
		}
		if m.evenUnknown || (m.inspect && rec != nil) {
			s.enqueue(id)
		}
		if m.inspect {
			for dep := range s.dependants[id] {
				s.enqueue(dep)
			}
		}
	}
	for net := range networks {
		for id, rec := range s.records {
			if rec.last != nil && rec.last.DependsOn(net) {
				s.enqueue(id)
			}
		}
	}
	return next
}

// handle handles a message of the connection.
func (s *state) handle(m any, now time.Time) {
	switch m := m.(type) {
	case connected:
		s.engineConnected(m, now)
	case disconnected:
		if s.eng != nil {
			s.lostAt = now
		}
		s.eng, s.lostErr = nil, m.err
	case stillRunning:
		s.inspectStopping(m)
	case allStatuses:
		s.compareDormant(m, now)
	case listResult:
		s.compareList(m.list, now)
	}
}

func (s *state) engineConnected(m connected, now time.Time) {
	if s.engineID != "" && m.info.ID != "" && m.info.ID != s.engineID && len(s.records) > 0 {
		s.holdUntil = now.Add(engineHold)
		s.log.Warn("another docker engine answers, waiting before the services of containers that it does not know are removed",
			"engine", m.info.ID, "before", s.engineID, "wait", engineHold)
	}
	s.crashes.Connected(now)
	s.eng, s.info, s.lostErr = m.eng, m.info, nil
	if m.info.ID != "" {
		s.engineID = m.info.ID
	}
	s.log.Info("docker is connected", "engine", s.engineID, "version", m.info.Version, "api", m.info.API,
		"podman", m.info.Podman, "rootless", m.info.Rootless, "containers", len(m.list))
	if !s.synced {
		s.firstPass = map[string]bool{}
	}
	s.rememberList(m.list, now)
	s.fullAt = now
	for _, l := range m.list {
		s.firstInspect(l.ID)
	}
	for id, rec := range s.records {
		rec.failures, rec.retryAt = 0, time.Time{}
		if v := rec.vitals(); v != nil {
			v.refused = false
		}
		if !rec.dormant(now) || rec.last.HasRestartPolicy { // an engine that starts may fail to start it
			s.firstInspect(id)
		}
	}
	s.checkSynced()
}

func (s *state) firstInspect(id string) {
	if !s.synced {
		s.firstPass[id] = true
	}
	s.enqueue(id)
}

func (s *state) checkSynced() {
	if !s.synced && s.eng != nil && len(s.firstPass) == 0 {
		s.synced, s.changed = true, true
		s.log.Info("first pass over the containers complete", "containers", len(s.records))
	}
}

// rememberList stores a list for the next comparison, and returns the keys of the previous one.
func (s *state) rememberList(list []engine.Listed, now time.Time) map[string]string {
	before := s.keys
	s.keys = make(map[string]string, len(list))
	for _, l := range list {
		s.keys[l.ID] = l.Key
	}
	s.listAt = now
	for id, t := range s.lastEvents {
		if now.Sub(t) > 2*s.cfg.Resync+engine.MissedAfter {
			delete(s.lastEvents, id)
		}
	}
	return before
}

// compareList finds the containers to be inspected: those that differ from the previous list or from what is registered.
func (s *state) compareList(list []engine.Listed, now time.Time) {
	lastAt := s.listAt
	before := s.rememberList(list, now)
	full := now.Sub(s.fullAt) >= s.cfg.FullInspect
	if full {
		s.fullAt = now
	}
	suspect := func(id string) {
		if s.records[id].stoppingInPodman() {
			return // there is no event for that
		}
		// The list may be older than events that came while it was on its way.
		if heard, ok := s.lastEvents[id]; (!ok || heard.Before(lastAt.Add(-engine.MissedAfter))) && s.inflight[id] == 0 {
			if _, known := s.unannounced[id]; !known {
				s.unannounced[id] = now
			}
		}
	}
	for _, l := range list {
		key, known := before[l.ID]
		rec := s.records[l.ID]
		switch {
		case !known || key != l.Key || rec.missedRestart(l.StartedAfter):
			suspect(l.ID)
			s.enqueue(l.ID)
		case full || rec == nil || !rec.running():
			s.enqueue(l.ID)
		}
	}
	for id := range before {
		if _, still := s.keys[id]; !still {
			suspect(id)
		}
	}
	for id, rec := range s.records {
		if _, running := s.keys[id]; !running && !rec.dormant(now) && (full || len(rec.defs) > 0 || rec.running()) {
			if rec.running() {
				suspect(id)
			}
			s.enqueue(id) // only an inspect removes
		}
	}
}

// missedRestart reports whether the list shows a later start than the one that is known.
func (rec *record) missedRestart(startedAfter time.Time) bool {
	return rec != nil && rec.lifetime() != nil && rec.lifetime().c.Stamps.Started.Add(uptimeSlack).Before(startedAfter)
}

// countMissed counts changes that no event announced. After several within ten minutes it asks for a new connection.
func (s *state) countMissed(now time.Time) {
	for id, since := range s.unannounced {
		if now.Sub(since) < engine.MissedAfter {
			continue
		}
		delete(s.unannounced, id)
		s.stats.update(func(st *Stats) { st.EventsMissed++ })
		s.log.Debug("a change was found that no event announced", "container", labels.ShortID(id))
		s.missed = append(s.missed, now)
	}
	for len(s.missed) > 0 && now.Sub(s.missed[0]) > missedWindow {
		s.missed = s.missed[1:]
	}
	if len(s.missed) >= missedLimit {
		s.missed = nil
		s.reconnect.fire()
	}
}

// rebuildAll reads the settings of all containers again.
func (s *state) rebuildAll(now time.Time) {
	s.settings.readHost()
	for _, rec := range s.records {
		for _, gate := range rec.gates {
			gate.Retry()
		}
		if p, ok := rec.phase.(*running); ok {
			s.settings.rebuild(rec, p)
		}
		s.settings.readWaking(rec)
		s.settle(rec, now)
	}
}
