package problems

import (
	"maps"
	"slices"
	"time"

	"berth/internal/choice"

	"berth"
)

// Facts are all that the list is made from.
type Facts struct {
	Datacenter string
	Self       string // the node that evaluates
	Nodes      []*berth.NodeServices
	Members    []berth.Member
	Autopilot  *berth.AutopilotHealth      // nil: there is no leader
	Findings   []Finding                   // of the leader, about the cluster as a whole
	Reports    map[string]*Report          // by node
	Rules      choice.Rules                // of the DNS of Self
	Unheard    []string                    // without a leader: the hosts that respond, but do not tell Self their instances
	Voters     []string                    // without a leader: their IDs; nil if no server tells them
	Failovers  map[string]choice.Situation // by lower-case service, as Self sees them
	Now        time.Time
}

// Service counts the instances of a service in one datacenter.
type Service struct {
	Name    string
	Healthy int // passing, or in warning unless a host has only_passing
	Failing int // critical, or on a host that is silent or fails a check
	Drained int // also those that are starting or stopping
	Down    bool
}

// Result is the state of a datacenter.
type Result struct {
	Problems []Problem
	Services []Service
	Reaped   []Service // see addReaped

	nodes   []*berth.NodeServices
	changed <-chan struct{} // closed when a report or the catalog has changed since
	kept    time.Time       // until then a Monitor reuses the result even so
}

// Evaluate lists the problems, one for each cause. Since is zero where the facts have no time.
func Evaluate(f *Facts) Result {
	f = f.withSilentHostsFailed()
	c := newCatalog(f)
	list := slices.Concat(
		c.serviceProblems(), c.crashes(), c.withAbsentHosts(c.hostProblems()), c.collisions(), c.fallbacks(), c.proofProblems(),
		f.overlaps(), f.clonedNetworks(), c.reported(), f.blockedUDP(), f.blockedTCP(), f.clusterProblems())
	list = f.withFork(list)
	for i := range list {
		list[i].Datacenter = f.Datacenter
	}
	out := Result{Problems: list}
	for _, name := range slices.Sorted(maps.Keys(c.services)) {
		out.Services = append(out.Services, c.services[name].Service)
	}
	return out
}

// silenceLimit is how long a living agent may leave the leader's requests unanswered.
const silenceLimit = 10 * time.Second

// reported lists the problems that the hosts have found themselves.
func (c *catalog) reported() (list []Problem) {
	f := c.Facts
	for node, r := range f.Reports {
		stale := f.isStale(node)
		cannotWrite := HasKind(r.Problems, KindDiskFull) || HasKind(r.Problems, KindReadOnly)
		for _, p := range r.Problems {
			if p.Kind == KindStaleReplica && (f.Autopilot == nil || cannotWrite) {
				continue // a consequence
			}
			if p.Kind == KindOverdue {
				p.markDown([]*service{c.service(p.Service)})
			}
			list = append(list, p)
		}
		if stale && !HasKind(r.Problems, KindStaleReplica) {
			why := "its agent takes part in gossip, but the leader cannot reach it"
			list = append(list, KindStaleReplica.New(Problem{Node: node, Why: why}, node))
		}
	}
	return list
}

func (f *Facts) isStale(node string) bool {
	r := f.Reports[node]
	return r != nil && (r.Silence >= silenceLimit || HasKind(r.Problems, KindStaleReplica))
}
