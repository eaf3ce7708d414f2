package sim

import (
	"context"
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

// strains overlap operations as faults do, but a cluster has to work while they last.
var strains = []fault{
	{"slow disks", func(s scene) {
		servers := s.dc.servers()
		s.after(s.duration(), s.slowDisks(pick(s.rnd, [][]*host{servers, {s.dc.leader()}, {pick(s.rnd, servers)}})))
	}},
	{"changes without a pause", func(s scene) { s.after(s.duration(), s.keepChanging(s.victim())) }},
}

// busyOutage keeps both strains up after its faults, so that nothing can wait for a quiet moment.
var busyOutage = operation{"a busy host fails, and returns to slow disks", withClient(1), func(s scene) {
	s.returnBusy(s.dispensable(), pick(s.rnd, absences))
}}

// withClient is voters with at least one client.
func withClient(servers int) func(scene) {
	return func(s scene) {
		if len(s.clients()) == 0 {
			s.join(s.dc, false)
		}
		voters(servers)(s)
	}
}

// dispensable is a host without which there is a quorum.
func (s scene) dispensable() *host {
	if len(s.dc.servers()) < 3 {
		return pick(s.rnd, s.clients())
	}
	return pick(s.rnd, s.dc.members)
}

func (s scene) slowDisks(servers []*host) (mend func()) {
	s.note("    the disks of %s are slow", servers)
	var mends []func()
	for _, h := range servers {
		mends = append(mends, s.dc.SlowDisk(h.index))
	}
	return together(mends)
}

// keepChanging has a host change a service ten times a second.
func (s scene) keepChanging(h *host) (stop func()) {
	s.note("    %s is busy", h)
	return signal.Start(s.t.Context(), func(ctx context.Context) {
		for port := 1; backoff.Sleep(ctx, 100*time.Millisecond) == nil; port++ {
			// It fails while the agent is down. returnBusy checks that the changes arrive.
			_ = h.process.Load().agent.Replace("busy", []berth.ServiceDefinition{{Name: "busy", Port: port}})
		}
	})
}

func (s scene) returnBusy(h *host, away absence) {
	defer s.slowDisks(s.dc.servers())()
	defer s.keepChanging(h)()
	back := away(s, h)
	s.await("see "+h.String()+" fail", func() error {
		passes := func(e *berth.HealthEntry) bool { return e.Status() == berth.StatusPassing }
		return holds(!slices.ContainsFunc(s.dc.leader().View().Service(h.ownName()), passes), "it passes")
	})
	back()
	s.endFaults()
	s.within(slowlyElectedWithin, "elect a leader on slow disks", func() error { return holds(s.dc.leader().leads(), "nobody leads") })
	s.checkProgress(s.dc)
	port := func() int {
		for _, e := range s.dc.leader().View().Service("busy") {
			if e.Node.Name == h.Name {
				return e.Service.Port
			}
		}
		return 0
	}
	before := port()
	s.within(servedWithin, "commit a change of "+h.String(), func() error { return holds(port() != before, "none arrives") })
}

func TestProgress_BusyClientReturnsToASlowDisk(t *testing.T) {
	testutil.Long(t)
	run := func(s scene) { s.returnBusy(s.clients()[0], cutOff) }
	simulate(t, plan{steps: []step{{operation: operation{t.Name(), withClient(1), run}}}})
}
