package registrator

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/registrator/labels"
)

// After these times, a shared ID is reported as a duplicate.
const (
	startGrace = 10 * time.Minute // for the new container to get healthy
	stopGrace  = time.Minute      // for the old container to be stopped
)

// claim is a service ID that a container wants.
type claim struct {
	rec *record
	def *berth.ServiceDefinition
}

// claimKey identifies the claim of one run of a container.
type claimKey struct{ id, owner string }

func keyOf(def *berth.ServiceDefinition) claimKey { return claimKey{def.ID, def.Meta[berth.MetaOwner]} }

func (c claim) ownID(node string) bool {
	return strings.HasPrefix(c.def.ID, node+":"+c.rec.name+":")
}

// claimState is the outcome of the last election of each service ID.
type claimState struct {
	holders  map[string]holder // by service ID
	losers   map[claimKey]loser
	results  map[claimKey][]berth.Check // from Config.Checker
	waiting  []berth.ServiceDefinition  // for Config.Checker
	graceEnd time.Time                  // the next one of any loser; zero: none
}

// holder is the claim that has a service ID.
type holder struct {
	key     claimKey
	since   time.Time
	initial map[string]string // check ID -> the status with which it took the ID over
}

// loser is a claim whose service ID another container has.
type loser struct {
	since  time.Time
	reason string
	detail string // continues "container x has this service ID"
}

// claims returns the claims of all records by service ID.
func (s *state) claims() map[string][]claim {
	byID := make(map[string][]claim, len(s.holders))
	for _, rec := range s.records {
		for i := range rec.defs {
			byID[rec.defs[i].ID] = append(byID[rec.defs[i].ID], claim{rec, &rec.defs[i]})
		}
	}
	return byID
}

// contested returns the definitions that have a rival, or had one at the last election.
func (s *state) contested() (defs []*berth.ServiceDefinition) {
	for _, rivals := range s.claims() {
		for _, c := range rivals {
			if _, lost := s.losers[keyOf(c.def)]; lost || len(rivals) > 1 {
				defs = append(defs, c.def)
			}
		}
	}
	return defs
}

// fault says why a claim is not healthy; "" if it is. A TTL check does not count, since only the holder can pass it.
func (s *state) fault(c claim) string {
	for _, ch := range c.def.Checks {
		if ch.Passive && ch.Status != berth.StatusPassing {
			return "Docker reports " + ch.Output
		}
	}
	for _, r := range s.results[keyOf(c.def)] {
		if r.Status == berth.StatusCritical && r.Type != berth.CheckTTL {
			return strings.TrimSuffix("its "+r.Type+" check is critical: "+r.Output, ": ")
		}
	}
	return ""
}

func (s *state) isHealthy(c claim) bool { return c.rec.mayServe() && s.fault(c) == "" }

// wins decides which of two containers gets a service ID. An ID that contains the container's own name comes first, so
// that no label can replace the service of another container.
func (s *state) wins(c, o claim) bool {
	own, healthy, held := c.ownID(s.cfg.Node), s.isHealthy(c), s.holders[c.def.ID].key
	switch {
	case own != o.ownID(s.cfg.Node):
		return own
	case own: // names are unique, so the older one is gone, whatever its last known health
	case healthy != s.isHealthy(o):
		return healthy
	case healthy && !s.synced && (held == keyOf(c.def) || held == keyOf(o.def)):
		return held == keyOf(c.def) // the order of the first inspects must not move the ID
	}
	return c.rec.outranks(o.rec)
}

// elect gives each service ID to one claim, and returns those claims.
func (s *state) elect(now time.Time) (winners []claim) {
	next := claimState{holders: make(map[string]holder, len(s.holders)), losers: map[claimKey]loser{}}
	for _, rec := range s.records {
		rec.taken = nil
	}
	for id, rivals := range s.claims() {
		win := rivals[0]
		for _, c := range rivals[1:] {
			if s.wins(c, win) {
				win = c
			}
		}
		h := s.holders[id]
		if h.key != keyOf(win.def) {
			h = holder{key: keyOf(win.def), since: now, initial: s.initialStatuses(win, rivals)}
		}
		next.holders[id] = h
		for _, c := range rivals {
			if c != win {
				s.lose(&next, c, win, now)
			}
		}
		winners = append(winners, claim{win.rec, withStatuses(win.def, h.initial)})
	}
	s.claimState = next
	return winners
}

// lose notes in next that win has the ID of c, and warns unless a deploy explains that.
func (s *state) lose(next *claimState, c, win claim, now time.Time) {
	id := c.def.ID
	if c.rec.taken == nil {
		c.rec.taken = map[string]string{}
	}
	c.rec.taken[id] = win.rec.name
	l := loser{since: cmp.Or(s.losers[keyOf(c.def)].since, now)}
	var graceEnd time.Time
	switch fault, _, _ := strings.Cut(s.fault(c), "\n"); {
	case win.ownID(s.cfg.Node), c.rec.last != nil && c.rec.last.OneOff():
	case fault != "" && c.rec.startedAt().After(win.rec.startedAt()):
		l.reason = labels.ReasonHandover
		graceEnd, l.detail = l.since.Add(startGrace), " until this one is healthy; "+fault
	case len(win.def.Checks) > 0:
		graceEnd, l.reason = next.holders[id].since.Add(stopGrace), labels.ReasonReplaced
	}
	if now.Before(graceEnd) {
		next.graceEnd = earliest(next.graceEnd, graceEnd)
	} else {
		l.reason = labels.ReasonDuplicate
		if c.rec.name != win.rec.name { // names are unique, so one has replaced the other
			s.logOnce(c.rec, "duplicate "+id, slog.LevelWarn, "two containers claim one service ID, only one has it",
				"id", id, "winner", win.rec.name)
		}
	}
	next.losers[keyOf(c.def)] = l
	if c.rec.mayServe() && !win.ownID(s.cfg.Node) {
		next.waiting = append(next.waiting, *c.def)
	}
}

// initialStatuses returns the statuses with which a healthy container's checks start when it takes an ID over. If they
// started as critical, the name would have no instance until their first results.
func (s *state) initialStatuses(win claim, rivals []claim) map[string]string {
	_, waited := s.losers[keyOf(win.def)]
	last := s.holders[win.def.ID].key
	served := slices.ContainsFunc(rivals, func(c claim) bool { return keyOf(c.def) == last && s.isHealthy(c) })
	if !waited && !served || win.ownID(s.cfg.Node) || !s.isHealthy(win) {
		return nil
	}
	ttlFailed := slices.ContainsFunc(s.results[last], func(r berth.Check) bool {
		return r.Type == berth.CheckTTL && r.Status == berth.StatusCritical
	})
	statuses := map[string]string{}
	for _, ch := range win.def.Checks {
		presumed := win.rec.health.Status == healthy // all that is known without a Checker
		if ch.Kind() == berth.CheckTTL {
			presumed = !ttlFailed // its reports so far went to the holder's check, which has the same ID
		}
		if presumed && ch.Status == "" {
			statuses[ch.ID] = berth.StatusPassing
		}
	}
	for _, r := range s.results[keyOf(win.def)] {
		if r.Type != berth.CheckTTL {
			statuses[r.CheckID] = r.Status
		}
	}
	return statuses
}

// withStatuses returns def, or a copy whose checks have these initial statuses.
func withStatuses(def *berth.ServiceDefinition, statuses map[string]string) *berth.ServiceDefinition {
	if len(statuses) == 0 {
		return def
	}
	out := *def
	out.Checks = nil
	for _, ch := range def.Checks {
		c := *ch
		c.Status = cmp.Or(statuses[c.ID], c.Status)
		out.Checks = append(out.Checks, &c)
	}
	return &out
}
