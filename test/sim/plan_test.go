package sim

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// fixedSeeds run without BERTH_SEED.
var fixedSeeds = []uint64{31, 38, 89}

// plan depends only on its seed. Which host a step meets also depends on the run, such as on who leads.
type plan struct {
	seed      uint64
	compacts  bool          // raft's logs are short, so that servers catch up by snapshots
	reapAfter time.Duration // reconnect_timeout; 0: the default, which no schedule reaches
	steps     []step
}

type step struct {
	operation
	seed   uint64
	faults []timedFault
	pause  time.Duration // until the next step; faults may last longer
}

type timedFault struct {
	fault
	after time.Duration // the operation's start
}

// randomSteps is small: many short schedules find more than a long one, since each begins with a young cluster.
const randomSteps = 6

func newPlan(seed uint64) plan {
	rnd := rand.New(rand.NewPCG(seed, 0))
	p := plan{seed: seed, compacts: rnd.IntN(3) == 0}
	chosen := []operation{addServer, addClient, addServer}
	for range randomSteps {
		chosen = append(chosen, pick(rnd, operations))
	}
	if rnd.IntN(3) == 0 {
		chosen = slices.Insert(chosen, rnd.IntN(5), addDatacenter)
	}
	for _, op := range append(chosen, longOutage) {
		p.steps = append(p.steps, newStep(rnd, op))
	}
	for i := range p.steps {
		if rnd.IntN(4) == 0 {
			p.steps[i].addFault(rnd, strains)
		}
	}
	insert := func(op operation) { p.steps = slices.Insert(p.steps, 3+rnd.IntN(randomSteps), newStep(rnd, op)) }
	if rnd.IntN(2) == 0 {
		insert(busyOutage)
	}
	if rnd.IntN(2) == 0 {
		insert(longAbsence)
		p.reapAfter = earlyReap
	}
	insert(voteChanges[seed/2%uint64(len(voteChanges))]) // each of fixedSeeds gets another
	return p
}

func newStep(rnd *rand.Rand, op operation) step {
	s := step{operation: op, seed: rnd.Uint64(), pause: between(rnd, time.Second, 8*time.Second)}
	for range rnd.IntN(4) {
		s.addFault(rnd, faults)
	}
	return s
}

func (s *step) addFault(rnd *rand.Rand, from []fault) {
	// From 1 ms to 10 s, evenly by magnitude: some operations take three packets, and others many seconds.
	after := time.Duration(math.Pow(10, 4*rnd.Float64()) * float64(time.Millisecond))
	s.faults = append(s.faults, timedFault{pick(rnd, from), after})
}

func TestPlan_FixedSeedsHaveEveryKindOfStep(t *testing.T) {
	if names := missingFrom(fixedSeeds); len(names) > 0 {
		t.Errorf("choose other fixedSeeds: these have no %q", names)
	}
}

func missingFrom(seeds []uint64) []string {
	const compaction = "compaction"
	names := []string{compaction, addDatacenter.name, busyOutage.name, longAbsence.name}
	for _, op := range slices.Concat(operations, voteChanges) {
		names = append(names, op.name)
	}
	for _, f := range slices.Concat(faults, strains) {
		names = append(names, f.name)
	}
	planned := map[string]bool{}
	for _, seed := range seeds {
		p := newPlan(seed)
		planned[compaction] = planned[compaction] || p.compacts
		for _, s := range p.steps {
			planned[s.name] = true
			for _, f := range s.faults {
				planned[f.name] = true
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return planned[name] })
}
