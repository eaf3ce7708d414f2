package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"berth"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

const (
	// beatEvery is how often each host replaces its instance of the service beat, whose port counts the beats.
	beatEvery = 2 * time.Second

	// agreeWithin is how many beats a host's view of another may lag. A write may wait for 2 s, and a replica as long,
	// before anybody takes that for an outage.
	agreeWithin = 3
)

// agreement checks that hosts which reach each other know each other's instances, with or without a leader.
type agreement struct {
	beat      int
	next      time.Time
	stopped   bool
	restoring bool // a host that the backup lacks may be without instances until it has written them again
	pairs     map[pairKey]pair

	leaderless int // comparisons by a host without a leader
}

// pairKey has the history, because the catalog of a recovered cluster goes back to the backup on purpose.
type pairKey struct {
	observer, other *process
	history         string
}

// pair is what one process has seen of another, while they have reached each other without a break.
type pair struct{ since, seen int }

func definitions(beat int) []berth.ServiceDefinition {
	return []berth.ServiceDefinition{{Name: "web", Port: 80}, {ID: fmt.Sprint("beat-", beat), Name: "beat", Port: 1 + beat}}
}

// keepAgreement looks at all pairs, and begins the next beat, if that is due.
func (s *schedule) keepAgreement() {
	a := &s.agreement
	if a.stopped || time.Now().Before(a.next) {
		return
	}
	s.checkProposals()
	s.checkOneCluster()
	pairs := map[pairKey]pair{}
	for _, dc := range s.datacenters {
		for _, h := range dc.members {
			for _, other := range dc.members {
				if h != other && !a.restoring && s.reaches(h, other) && s.reaches(other, h) {
					key := pairKey{h.process.Load(), other.process.Load(), h.history()}
					pairs[key] = s.compare(h, other, a.pairs[key])
				}
			}
		}
	}
	a.beat, a.next, a.pairs = a.beat+1, time.Now().Add(beatEvery), pairs
	for _, h := range those(s.hosts, (*host).Running) {
		if err := h.process.Load().agent.Replace(berth.SourceConfig, h.definitions(a.beat)); !errors.Is(err, berth.ErrClosed) {
			testutil.NoError(s.t, err) // a removed host has stopped its agent
		}
	}
}

// reaches reports whether a host has a healthy link to another, and knows it as a member at that address.
func (s *schedule) reaches(h, other *host) bool {
	if !h.Running() || !other.Running() || !h.View().Synced() || h.process.Load().dismissed.Load() {
		return false
	}
	alive := func(m berth.Member) bool {
		return m.Name == other.Name && m.Addr == other.IP && m.Status == berth.MemberAlive
	}
	return testcluster.Of(s.t).Net.Healthy(h.IP, other.IP) && slices.ContainsFunc(h.Members(false), alive)
}

func (s *schedule) compare(h, other *host, before pair) pair {
	a, now := &s.agreement, pair{since: before.since + 1, seen: -1}
	for _, e := range store.LiveOf(h.Store).View().Service("beat") {
		if e.Node.Name == other.Name {
			now.seen = max(now.seen, e.Service.Port-1)
		}
	}
	if now.since <= 2*agreeWithin {
		return now
	}
	if h.Leader() == "" {
		a.leaderless++
	}
	if now.seen <= a.beat-agreeWithin {
		s.t.Fatalf("%s: %s has beat %d of %s; the present one is %d", s.now(), h, now.seen, other, a.beat)
	}
	return now
}

// longOutage ends each plan, since the random faults are over before hosts have been without a leader for long.
var longOutage = operation{"the servers stay away", beforeLongOutage, func(s scene) {
	servers := s.dc.servers()
	for _, h := range servers[:len(servers)/2+1] {
		defer h.down(pick(s.rnd, []func(*testcluster.Cluster, int){kill, powerOff, stop}))()
	}
	s.endFaults()
	enough := s.agreement.leaderless + 6
	s.await("compare hosts without a leader", func() error { return holds(s.agreement.leaderless >= enough, "they do not meet") })
}}

func beforeLongOutage(s scene) {
	for len(s.dc.members)-len(s.dc.servers()) < 2 {
		s.join(s.dc, false)
	}
	s.settle(s.dc)
	for _, h := range s.dc.members {
		s.await("bring "+h.String()+" up to date", func() error { return errors.Join(listsInstances(h), s.isFederated(h)) })
	}
}
