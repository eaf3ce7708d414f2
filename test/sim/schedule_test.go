package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

const (
	tick = 50 * time.Millisecond

	// patience is how long anything may take. It covers a step's faults, TCP's pauses after them, WAN gossip and
	// anti-entropy.
	patience = 5 * time.Minute
)

func TestSchedule(t *testing.T) {
	testutil.Long(t)
	for _, seed := range testutil.Seeds(t, fixedSeeds...) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { simulate(t, newPlan(seed)) })
	}
}

func simulate(t *testing.T, p plan) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		s := &schedule{t: t, plan: p, began: time.Now()}
		s.run()
	})
}

// schedule runs a plan. One goroutine starts, ends and cuts off all hosts, whenever it sleeps.
type schedule struct {
	t           *testing.T
	plan        plan
	began       time.Time
	datacenters []*datacenter
	hosts       []*host // also those that are no members yet, or no longer
	agenda      []appointment
	agreement   agreement
}

// appointment is the beginning or the end of a fault.
type appointment struct {
	at time.Time
	do func()
}

// scene is what an operation or a fault works with.
type scene struct {
	*schedule
	dc  *datacenter
	rnd *rand.Rand
}

func (s *schedule) run() {
	s.found("dc1")
	for _, step := range s.plan.steps {
		s.runStep(step)
	}
	s.checkProgress(s.datacenters...)
	for _, dc := range s.datacenters {
		s.checkMajorities(dc)
	}
	s.agreement.stopped = true
	for _, dc := range s.datacenters {
		s.stopLoad(dc)
	}
	s.await("converge", s.converged)
	for _, dc := range s.datacenters {
		s.audit(dc)
		s.addAndUndoDomain(dc)
		s.emptyNames(dc)
	}
	for _, h := range except(s.hosts, s.members()...) { // testcluster would compare their states too
		h.dc.Stop(h.index)
	}
}

func (s *schedule) runStep(step step) {
	rnd := rand.New(rand.NewPCG(step.seed, 0))
	dc := s.datacenters[0]
	if rnd.IntN(3) == 0 {
		dc = s.datacenters[len(s.datacenters)-1]
	}
	if step.prepare != nil {
		step.prepare(scene{s, dc, rnd})
	}
	for i, f := range step.faults {
		s.after(f.after, func() {
			s.note("  fault in %s: %s", dc.name, f.name)
			f.begin(scene{s, dc, rand.New(rand.NewPCG(step.seed, uint64(i+1)))})
		})
	}
	s.note("step in %s: %s", dc.name, step.name)
	s.moveClock(dc, step.seed)
	s.changeDomain(dc, step.seed)
	step.run(scene{s, dc, rnd})
	s.sleep(step.pause)
}

func (s *schedule) members() (all []*host) {
	for _, dc := range s.datacenters {
		all = append(all, dc.members...)
	}
	return all
}

func (s *schedule) now() string { return fmt.Sprintf("%.3f", time.Since(s.began).Seconds()) }

// note adds a line to the list of steps, and to the hosts' log.
func (s *schedule) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.t.Log(s.now(), text)
	testcluster.Of(s.t).Logger().Info("=== " + text)
}

func (s *schedule) after(d time.Duration, do func()) {
	s.agenda = append(s.agenda, appointment{time.Now().Add(d), do})
	slices.SortStableFunc(s.agenda, func(a, b appointment) int { return a.at.Compare(b.at) })
}

// sleep lets time pass, keeps the agenda and supervises the agents.
func (s *schedule) sleep(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		wait := min(tick, time.Until(end))
		if len(s.agenda) > 0 {
			wait = min(wait, time.Until(s.agenda[0].at))
		}
		time.Sleep(wait)
		for _, h := range s.hosts {
			h.supervise()
		}
		for _, dc := range s.datacenters {
			s.probeRivals(dc)
		}
		s.checkForward()
		s.keepAgreement()
		if len(s.agenda) > 0 && time.Until(s.agenda[0].at) <= 0 {
			due := s.agenda[0]
			s.agenda = s.agenda[1:]
			due.do()
		}
	}
}

func (s *schedule) endFaults() {
	for len(s.agenda) > 0 {
		s.sleep(tick)
	}
}

// settle waits until the faults are over and all servers vote, as a careful operator does before a risky step.
func (s *schedule) settle(dc *datacenter) {
	s.endFaults()
	s.await("settle", dc.allVote)
	s.await("list the true problems", dc.tellsTheTruth)
}

func (s *schedule) await(what string, done func() error) {
	s.t.Helper()
	s.within(patience, what, done)
}

func (s *schedule) within(limit time.Duration, what string, done func() error) {
	s.t.Helper()
	for end := time.Now().Add(limit); ; s.sleep(time.Second) {
		err := done()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("%s could not %s within %v: %v", s.now(), what, limit, err)
		}
	}
}

// insist repeats an operator's command until it succeeds.
func (s *schedule) insist(what string, at func() *host, command func(context.Context, *store.Store) error) {
	s.t.Helper()
	s.await(what, func() error { return s.attempt(what, at(), command) })
}

// attempt runs an operator's command once. Faults go on while it runs, and may end its host.
func (s *schedule) attempt(what string, h *host, command func(context.Context, *store.Store) error) error {
	if !h.Running() {
		return fmt.Errorf("%s is down", h)
	}
	ctx, cancel := context.WithTimeout(h.Context(), patience)
	defer cancel()
	result, server := make(chan error, 1), h.Store
	go func() { result <- command(ctx, server) }()
	for len(result) == 0 && ctx.Err() == nil {
		s.sleep(tick)
	}
	err := ctx.Err()
	if len(result) > 0 {
		err = errors.Join(err, <-result)
	}
	h.config().Logger.Info("=== "+what, "err", err)
	return err
}

func between(rnd *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(rnd.Int64N(int64(high-low)))
}
