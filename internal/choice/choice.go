// Package choice decides which instances a name returns. Site picks the datacenter, and Choose the instances in it.
// Assess puts that into words for the API, the commands and the list of problems. All are pure, so they cannot disagree.
package choice

import (
	"slices"
	"strings"

	"berth"
)

// Candidate is all that Choose knows about an instance. Equal candidates get the same verdict, and their number does
// not matter, so a large service can be decided by its few distinct candidates.
type Candidate struct {
	Service    string // in lower case: a container's name leads to all of its services
	Health     Health
	Suspect    bool // its host may have failed. It keeps backups waiting, and yields only to an equal.
	Backup     bool
	Local      bool      // on the client's host
	ZeroWeight bool      // it asks for no traffic
	Address    bool      // the query is for addresses, and the instance has one of that family
	Way        berth.Way // without its address
}

// NewCandidate describes an instance to a client on the host node. The caller sets Suspect and Address.
func NewCandidate(e *berth.HealthEntry, health Health, node string, way berth.Way) Candidate {
	way.ServiceAddress = berth.ServiceAddress{}
	return Candidate{
		Service: strings.ToLower(e.Service.Name), Health: health, Backup: IsBackup(e.Service),
		Local: strings.EqualFold(e.Node.Name, node), ZeroWeight: Weight(e) == 0, Way: way,
	}
}

// Weight returns the weight of an instance in its present state.
func Weight(e *berth.HealthEntry) int {
	switch w := e.Service.Weights; {
	case w == nil:
		return 1
	case e.Status() == berth.StatusWarning:
		return max(w.Warning, 0)
	default:
		return max(w.Passing, 0)
	}
}

// Verdict says whether a response has an instance, or else why not.
type Verdict uint8

// The verdicts, in the order in which Choose leaves instances out.
const (
	Chosen      Verdict = iota
	NotHealthy          // its checks fail
	StandsBy            // it is a backup, and a regular instance is as healthy
	Withheld            // its address would lead this client elsewhere
	LessHealthy         // it is held or its host has failed, and another instance is better off
	Unreachable         // the client cannot use its address, and can use another
	OtherHost           // the service prefers the client's host, which has an instance
	NoWeight            // its weight is 0, which only an SRV record can tell
	Suspected           // its host may have failed, and a regular instance can take its place

	Yields // it is chosen unless the name has an address elsewhere; see Assessment.Yielding

	// Assess gives these to the instances of a name in proxy labels, before it calls Choose.
	LeftAlone  // the name keeps the address that it has elsewhere
	Unproven   // another host's proxy has served the name better
	NotOwner   // another host or service had the name first
	FewerPaths // see Rules.Serving
)

// Choose returns a verdict for each instance that a name leads to. Policy.Limit is left to each response, which draws
// that many of the chosen addresses.
func Choose(list []Candidate, policy Policy) []Verdict {
	s := sieve{list, make([]Verdict, len(list))}
	s.drop(NotHealthy, func(c Candidate) bool { return !policy.Allows(c.Health) })
	s.dropBackups() // before the client matters: one that cannot reach the primary must not write to the replica
	s.drop(Withheld, func(c Candidate) bool { return c.Way.Withheld != "" })
	for _, health := range []Health{Healthy, HostFailed} {
		if s.has(func(c Candidate) bool { return c.Health == health }) {
			s.drop(LessHealthy, func(c Candidate) bool { return c.Health > health })
		}
	}
	s.dropUnreachable()
	weighted := s.has(func(c Candidate) bool { return !c.ZeroWeight })
	if policy.PreferHost && s.has(func(c Candidate) bool { return c.Local && !(c.ZeroWeight && weighted) }) {
		s.drop(OtherHost, func(c Candidate) bool { return !c.Local })
	}
	if s.has(func(c Candidate) bool { return c.Address && !c.ZeroWeight }) {
		s.drop(NoWeight, func(c Candidate) bool { return c.Address && c.ZeroWeight })
	}
	s.dropSuspects() // last, so that what remains is known to serve this client
	return s.verdicts
}

// sieve holds the candidates. Its methods see only those that are still Chosen.
type sieve struct {
	list     []Candidate
	verdicts []Verdict
}

func (s sieve) each(yield func(int, Candidate) bool) {
	for i, c := range s.list {
		if s.verdicts[i] == Chosen && !yield(i, c) {
			return
		}
	}
}

func (s sieve) has(match func(Candidate) bool) bool {
	for _, c := range s.each {
		if match(c) {
			return true
		}
	}
	return false
}

func (s sieve) drop(why Verdict, match func(Candidate) bool) {
	for i, c := range s.each {
		if match(c) {
			s.verdicts[i] = why
		}
	}
}

func (s sieve) dropBackups() {
	regular := map[string]Health{} // the best of each service
	for _, c := range s.each {
		if best, ok := regular[c.Service]; !c.Backup && (!ok || c.Health < best) {
			regular[c.Service] = c.Health
		}
	}
	s.drop(StandsBy, func(c Candidate) bool {
		best, ok := regular[c.Service]
		return c.Backup && ok && best <= c.Health
	})
}

func (s sieve) dropSuspects() {
	if !s.has(func(c Candidate) bool { return c.Suspect }) {
		return
	}
	type role struct {
		service string
		address bool
	}
	covered := map[role]bool{}
	for _, c := range s.each {
		if c.Health == Healthy && !c.Suspect && !c.Backup && !c.ZeroWeight {
			covered[role{c.Service, c.Address}] = true
		}
	}
	s.drop(Suspected, func(c Candidate) bool { return c.Suspect && covered[role{c.Service, c.Address}] })
}

func (s sieve) dropUnreachable() {
	ways := make([]berth.Way, 0, 4)
	for _, c := range s.each {
		if !slices.Contains(ways, c.Way) {
			ways = append(ways, c.Way)
		}
	}
	ways = berth.Reachable(ways, func(w berth.Way) berth.Way { return w })
	s.drop(Unreachable, func(c Candidate) bool { return !slices.Contains(ways, c.Way) })
}
