package registrator

import (
	"log/slog"
	"net/netip"
	"time"

	"berth/registrator/internal/claims"
	"berth/registrator/internal/crashes"
	"berth/registrator/internal/engine"
)

const (
	engineHold    = 30 * time.Second // another engine answers: wait before removing the containers that it does not know
	publishMaxGap = 50 * time.Millisecond
)

// state has the records of the containers, and the parts that work on them. Registrator.mu guards it.
type state struct {
	*shared
	*engineState
	publishState

	records    records
	timers     map[string]time.Time // when records, or new containers, have something due
	dependants dependants
	seen       seenEvents

	loaded    bool            // docker.json said what was registered
	synced    bool            // every container of the first list has been inspected
	firstPass map[string]bool // those that have not

	inspects *inspectQueue
	lists    *listAudit
	exits    *exitWatcher
	settings *settingsReader
	lost     *lostAddresses
	proxies  *proxies
	crashes  *crashes.Book
	election *claims.Election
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

// publishState says when the set of instances has to be handed over.
type publishState struct {
	changed    bool
	publishAt  time.Time // not before
	publishErr int       // failures, one after the other
}

func newState(sh *shared) state {
	s := state{shared: sh, engineState: &engineState{}, records: records{}, timers: map[string]time.Time{}, dependants: dependants{}}
	s.inspects = newInspectQueue()
	s.lists = &listAudit{cfg: &sh.cfg, log: sh.log, stats: &sh.stats, records: s.records, inspects: s.inspects,
		lastEvents: map[string]time.Time{}, unannounced: map[string]time.Time{}}
	s.exits = &exitWatcher{dirty: sh.dirty}
	s.settings = &settingsReader{cfg: &sh.cfg, log: sh.log, labels: sh.labels, stats: &sh.stats, engine: s.engineState}
	s.lost = &lostAddresses{cfg: &sh.cfg, log: sh.log, engine: s.engineState, save: sh.save,
		held: map[netip.Addr]bool{}, unexamined: newTrigger()}
	s.proxies = &proxies{cfg: &sh.cfg, settings: s.settings}
	s.crashes = crashes.New(sh.clock, sh.save.fire)
	s.election = &claims.Election{Node: sh.cfg.Node, Duplicate: func(container, id, winner string) {
		s.records[container].logOnce(sh.log, "duplicate "+id, slog.LevelWarn, "two containers claim one service ID, only one has it",
			"id", id, "winner", winner)
	}}
	return s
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
	next := earliest(s.election.Deadline(), s.lists.deadline())
	for _, t := range s.timers {
		next = earliest(next, t)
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
			s.lists.heard(id, now)
		}
		if m.created {
			s.awaitStart(id, now)
		}
		rec := s.records[id]
		if rec == nil && len(m.acts) > 0 && (m.evenUnknown || s.inspects.queued[id] || s.inspects.inflight[id] != 0) {
			rec = s.record(id) // keeps a stop signal for the first inspect
		}
		if rec != nil && len(m.acts) > 0 {
			s.act(rec, m, now)
		}
		if m.evenUnknown || (m.inspect && rec != nil) {
			s.inspects.enqueue(id)
		}
		if m.inspect {
			for dep := range s.dependants[id] {
				s.inspects.enqueue(dep)
			}
		}
	}
	for net := range networks {
		for id, rec := range s.records {
			if rec.last != nil && rec.last.DependsOn(net) {
				s.inspects.enqueue(id)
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
		s.lists.inspectStopping(m)
	case allStatuses:
		s.lists.compareDormant(m, now)
	case listResult:
		s.lists.compareList(m.list, now)
	}
}

func (s *state) engineConnected(m connected, now time.Time) {
	otherID := s.engineID != "" && m.info.ID != "" && m.info.ID != s.engineID
	stillPodman := m.info.Podman && (s.info.Podman || s.info.ID == "") // which makes up an ID for each request
	if otherID && !stillPodman && len(s.records) > 0 {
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
	s.lists.begin(m.list, now)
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
	s.inspects.enqueue(id)
}

func (s *state) checkSynced() {
	if !s.synced && s.eng != nil && len(s.firstPass) == 0 {
		s.synced, s.changed = true, true
		s.log.Info("first pass over the containers complete", "containers", len(s.records))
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
