// Package claims decides which container has a service ID that several want. The healthy one keeps the ID during a
// deploy, and no label can take an ID that contains another container's name.
package claims

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/text/servicename"
	"berth/registrator/labels"
)

// After these times, a shared ID is reported as a duplicate.
const (
	startGrace = 10 * time.Minute // for the new container to get healthy
	stopGrace  = time.Minute      // for the old container to be stopped
)

// Container is a container with definitions, as the life cycle sees it.
type Container struct {
	ID, Name string
	Defs     []berth.ServiceDefinition
	Rank     int // of its phase; among containers of equal health the highest wins, and then the newest
	Started  time.Time
	MayServe bool // it is a regular container that runs, as far as is known
	OneOff   bool
	Healthy  bool // its HEALTHCHECK passes
}

func (c *Container) outranks(o *Container) bool {
	return cmp.Or(c.Rank-o.Rank, c.Started.Compare(o.Started), cmp.Compare(c.ID, o.ID)) > 0
}

// claim is a service ID that a container wants.
type claim struct {
	by  *Container
	def *berth.ServiceDefinition
}

// Key identifies the claim of one run of a container.
type Key struct{ id, owner string }

// KeyOf returns the key of a definition.
func KeyOf(def *berth.ServiceDefinition) Key { return Key{def.ID, def.Meta[berth.MetaOwner]} }

func (c claim) ownID(node string) bool {
	return strings.HasPrefix(c.def.ID, node+":"+c.by.Name+":")
}

// Results are those of the labels' checks of the contested definitions.
type Results map[Key][]berth.Check

// Election decides who has each service ID, and remembers its last outcome. It is not safe for concurrent use.
type Election struct {
	Node string // name of this node, with which a container's own IDs begin
	// Duplicate is called at each election for a container that loses an ID although no deploy explains that.
	Duplicate func(containerID, serviceID, winner string)

	results Results
	outcome
}

type outcome struct {
	holders  map[string]holder // by folded service ID
	losers   map[Key]loser
	taken    map[string]map[string]string // container ID -> a service ID that it has lost -> the winner's name
	waiting  []berth.ServiceDefinition
	graceEnd time.Time // the next one of any loser; zero: none
}

// holder is the claim that has a service ID.
type holder struct {
	key     Key
	since   time.Time
	initial map[string]string // check ID -> the status with which it took the ID over
}

// loser is a claim whose service ID another container has.
type loser struct {
	since  time.Time
	reason string
	detail string // continues "container x has this service ID"
}

// byID returns the claims of all containers by folded service ID.
func (e *Election) byID(containers []Container) map[string][]claim {
	byID := make(map[string][]claim, len(e.holders))
	for i := range containers {
		c := &containers[i]
		for j := range c.Defs {
			id := servicename.Fold(c.Defs[j].ID)
			byID[id] = append(byID[id], claim{c, &c.Defs[j]})
		}
	}
	return byID
}

// Contested returns the definitions that have a rival, or had one at the last election.
func (e *Election) Contested(containers []Container) (defs []*berth.ServiceDefinition) {
	for _, rivals := range e.byID(containers) {
		for _, c := range rivals {
			if _, lost := e.losers[KeyOf(c.def)]; lost || len(rivals) > 1 {
				defs = append(defs, c.def)
			}
		}
	}
	return defs
}

// fault says why a claim is not healthy; "" if it is. A TTL check does not count, since only the holder can pass it.
func (e *Election) fault(c claim) string {
	for _, ch := range c.def.Checks {
		if ch.Passive && ch.Status != berth.StatusPassing {
			return "Docker reports " + ch.Output
		}
	}
	for _, r := range e.results[KeyOf(c.def)] {
		if r.Status == berth.StatusCritical && r.Type != berth.CheckTTL {
			return strings.TrimSuffix("its "+r.Type+" check is critical: "+r.Output, ": ")
		}
	}
	return ""
}

func (e *Election) isHealthy(c claim) bool { return c.by.MayServe && e.fault(c) == "" }

// wins decides which of two containers gets a service ID. An ID that contains the container's own name comes first, so
// that no label can replace the service of another container.
func (e *Election) wins(c, o claim, complete bool) bool {
	own, healthy, held := c.ownID(e.Node), e.isHealthy(c), e.holders[servicename.Fold(c.def.ID)].key
	switch {
	case own != o.ownID(e.Node):
		return own
	case own: // names are unique, so the older one is gone, whatever its last known health
	case healthy != e.isHealthy(o):
		return healthy
	case healthy && !complete && (held == KeyOf(c.def) || held == KeyOf(o.def)):
		return held == KeyOf(c.def) // the order of the first inspects must not move the ID
	}
	return c.by.outranks(o.by)
}

// Elect gives each service ID to one container. It returns the winners' definitions, sorted by ID, and those whose checks
// should run while they wait for their ID. complete reports that all of the engine's containers have been inspected.
func (e *Election) Elect(containers []Container, results Results, complete bool, now time.Time) (set, waiting []berth.ServiceDefinition) {
	e.results = results
	next := outcome{holders: make(map[string]holder, len(e.holders)), losers: map[Key]loser{}, taken: map[string]map[string]string{}}
	var winners []claim
	for id, rivals := range e.byID(containers) {
		win := rivals[0]
		for _, c := range rivals[1:] {
			if e.wins(c, win, complete) {
				win = c
			}
		}
		h := e.holders[id]
		if h.key != KeyOf(win.def) {
			h = holder{key: KeyOf(win.def), since: now, initial: e.initialStatuses(win, rivals)}
		}
		next.holders[id] = h
		for _, c := range rivals {
			if c != win {
				e.lose(&next, c, win, now)
			}
		}
		winners = append(winners, claim{win.by, withStatuses(win.def, h.initial)})
	}
	e.outcome = next
	slices.SortFunc(winners, func(a, b claim) int { return strings.Compare(a.def.ID, b.def.ID) })
	return uniqueChecks(winners), next.waiting
}

// lose notes in next that win has the ID of c, and warns unless a deploy explains that.
func (e *Election) lose(next *outcome, c, win claim, now time.Time) {
	id := c.def.ID
	if next.taken[c.by.ID] == nil {
		next.taken[c.by.ID] = map[string]string{}
	}
	next.taken[c.by.ID][id] = win.by.Name
	l := loser{since: cmp.Or(e.losers[KeyOf(c.def)].since, now)}
	var graceEnd time.Time
	switch fault, _, _ := strings.Cut(e.fault(c), "\n"); {
	case win.ownID(e.Node), c.by.OneOff:
	case fault != "" && c.by.Started.After(win.by.Started):
		l.reason = labels.ReasonHandover
		graceEnd, l.detail = l.since.Add(startGrace), " until this one is healthy; "+fault
	case len(win.def.Checks) > 0:
		graceEnd, l.reason = next.holders[servicename.Fold(id)].since.Add(stopGrace), labels.ReasonReplaced
	}
	if id != win.def.ID {
		l.detail += "; IDs ignore case, so give one of them another SERVICE_ID or container name"
	}
	if now.Before(graceEnd) {
		if next.graceEnd.IsZero() || graceEnd.Before(next.graceEnd) {
			next.graceEnd = graceEnd
		}
	} else {
		l.reason = labels.ReasonDuplicate
		if c.by.Name != win.by.Name { // names are unique, so one has replaced the other
			e.Duplicate(c.by.ID, id, win.by.Name)
		}
	}
	next.losers[KeyOf(c.def)] = l
	if c.by.MayServe && !win.ownID(e.Node) {
		next.waiting = append(next.waiting, *c.def)
	}
}

// uniqueChecks returns the definitions of claims with unique check IDs: without this, a check of service "a:2" could
// replace the second check of service "a".
func uniqueChecks(claims []claim) []berth.ServiceDefinition {
	out := make([]berth.ServiceDefinition, 0, len(claims))
	taken := map[string]bool{}
	for _, c := range claims {
		def := *c.def
		for i, ch := range def.Checks {
			if id := servicename.Fold(ch.ID); !taken[id] {
				taken[id] = true
				continue
			}
			renamed := *ch
			renamed.ID += "@" + labels.ShortID(c.by.ID)
			def.Checks = slices.Clone(def.Checks)
			def.Checks[i] = &renamed
		}
		out = append(out, def)
	}
	return out
}

// Deadline is when another election is due although nothing has changed; zero: never.
func (e *Election) Deadline() time.Time { return e.graceEnd }

// Expire reports whether the Deadline has come, and then clears it.
func (e *Election) Expire(now time.Time) bool {
	due := !e.graceEnd.IsZero() && !e.graceEnd.After(now)
	if due {
		e.graceEnd = time.Time{}
	}
	return due
}

// HasLost reports whether a container has lost any service ID at the last election.
func (e *Election) HasLost(containerID string) bool { return len(e.taken[containerID]) > 0 }

// Loss says why a container's definition is not registered, if another container has its ID.
func (e *Election) Loss(containerID string, def *berth.ServiceDefinition) (reason, detail string, lost bool) {
	winner, lost := e.taken[containerID][def.ID]
	l := e.losers[KeyOf(def)]
	return cmp.Or(l.reason, labels.ReasonDuplicate), "container " + winner + " has this service ID" + l.detail, lost
}
