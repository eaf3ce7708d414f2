package sim

import (
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/join/clusterid"
	"berth/internal/join/recovery"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
)

// earlyReap stands in for the 72 hours of reconnect_timeout.
const earlyReap = 40 * time.Second

// absence keeps a host from all others. Unlike a fault it has no end on the agenda.
type absence func(scene, *host) (back func())

var absences = []absence{switchedOff, cutOff}

func switchedOff(s scene, h *host) (back func()) {
	s.note("    %s is switched off", h)
	return h.down(powerOff)
}

func cutOff(s scene, h *host) (back func()) {
	s.note("    %s is cut off", h)
	return s.dc.separate([]*host{h}, except(s.hosts, h))
}

func (dc *datacenter) separate(some, others []*host) (mend func()) {
	var mends []func()
	for _, a := range some {
		for _, b := range others {
			mends = append(mends, dc.Impair(a.Node, b.Node, memnet.Cut), dc.Impair(b.Node, a.Node, memnet.Cut))
		}
	}
	return together(mends)
}

func together(all []func()) func() {
	return func() {
		for _, f := range all {
			f()
		}
	}
}

var longAbsence = operation{"a host stays away until it is reaped", voters(3), func(s scene) {
	if len(s.dc.servers()) > 3 { // autopilot removes voters that are dead together, if that shrinks the quorum
		s.settle(s.dc)
	}
	s.returnReaped(s.victim(), pick(s.rnd, absences))
}}

// returnReaped brings a server back just when the smallest majority needs it.
func (s scene) returnReaped(h *host, away absence) {
	back := away(s, h)
	s.endFaults()
	for _, other := range except(s.dc.members, h) {
		s.await("reap "+h.String(), func() error {
			listed := slices.ContainsFunc(other.Members(false), func(m berth.Member) bool {
				return m.Name == h.Name && m.Status != berth.MemberLeft // autopilot forces the dead one of four out
			})
			return holds(!listed, other.String()+" lists it")
		})
	}
	s.sleep(3 * time.Second) // the leader acts on it
	if !h.server() {
		back()
		s.checkProgress(s.dc)
		return
	}
	majority := s.dc.servers()
	var ups []func()
	for range (len(majority) - 1) / 2 {
		lost := pick(s.rnd, except(majority, h))
		majority, ups = except(majority, lost), append(ups, switchedOff(s, lost))
	}
	back()
	s.checkElection(majority)
	together(ups)()
	s.checkProgress(s.dc)
}

// The first server has no join addresses.
func TestProgress_ReapedServerCompletesAMajority(t *testing.T) {
	testutil.Long(t)
	for name, away := range map[string]absence{"switched off": switchedOff, "cut off": cutOff} {
		t.Run(name, func(t *testing.T) {
			run := func(s scene) { s.returnReaped(s.dc.servers()[0], away) }
			simulate(t, plan{reapAfter: earlyReap, steps: []step{{operation: operation{t.Name(), voters(3), run}}}})
		})
	}
}

// This is doctor's last remedy for a server that runs without a vote.
func TestRecover_BesideAServerWithoutAVote(t *testing.T) {
	run := func(s scene) {
		survivor := s.dc.leader()
		others, before := except(s.dc.servers(), survivor), survivor.history()
		back := switchedOff(s, others[0])
		s.sleep(15 * time.Second)
		testutil.NoError(s.t, survivor.RaftRemovePeer(s.t.Context(), others[0].ID(), ""))
		up := switchedOff(s, others[1])
		back()
		s.recoverAt(survivor, recovery.Continue, func(now recovery.Survey) bool {
			return clusterid.Supersedes(now.Self().Cluster, before)
		})
		up()
		s.followDoctor(s.dc, survivor)
		s.startLoad(s.dc)
	}
	simulate(t, plan{steps: []step{{operation: operation{t.Name(), beforeDisaster(3), run}}}})
}
