//go:build fault

package fault

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"berth/internal/testkit/history"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// schedule draws faults from a seed. Each step has its own source of random numbers, so that the
// timing of one step cannot change the draws of the next.
type schedule struct {
	*Cluster
	seed    uint64
	step    int
	rnd     *rand.Rand
	first   *host   // founded the cluster; nil once it is retired
	absent  *host   // has left, and stays out until it is told to join
	spares  []*host // may become servers
	history *history.Recorder
	ledger  *ledger
}

// note logs with the time that the ledger's keys have in their names.
func (s *schedule) note(format string, args ...any) {
	s.t.Helper()
	now := time.Now()
	s.t.Logf("%s %5.1fs %s", now.UTC().Format("15:04:05.000"), now.Sub(s.ledger.began).Seconds(),
		fmt.Sprintf(format, args...))
}

// await polls f for a limit that patience stretches. It ends the test as soon as a write is lost or
// a process has ended, since that explains more than the timeout that would follow.
func (s *schedule) await(limit, every time.Duration, f func() error) {
	s.t.Helper()
	var broken error
	testutil.Eventually(s.t, patience(limit), every, func() error {
		if broken = s.broken(); broken != nil {
			return nil
		}
		return f()
	})
	if broken != nil {
		s.t.Fatal(broken)
	}
}

func (s *schedule) broken() error {
	for _, h := range s.active() {
		if h.pid() != 0 && !h.running() {
			return fmt.Errorf("%s has ended by itself:\n%s", h.name, h.tail(2000))
		}
	}
	return s.ledger.lost()
}

// awaitAPI waits for a host that may just have been started.
func (s *schedule) awaitAPI(h *host) {
	s.t.Helper()
	s.await(20*time.Second, 100*time.Millisecond, func() error { _, err := h.get("/v1/agent/self"); return err })
}

func (s *schedule) shuffle(hosts []*host) {
	s.rnd.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
}

func (s *schedule) between(low, high int) time.Duration {
	return time.Duration(low+s.rnd.IntN(high-low)) * time.Millisecond
}

func (s *schedule) pick(hosts []*host) *host { return hosts[s.rnd.IntN(len(hosts))] }

// lead is the leader, or the first server while there is none that all agree on.
func (s *schedule) lead() *host {
	if h, err := s.leader("dc1"); err == nil {
		return h
	}
	return s.servers[0]
}

func (s *schedule) follow() *host {
	lead := s.lead()
	i := s.rnd.IntN(len(s.servers))
	if s.servers[i] == lead {
		i++
	}
	return s.servers[i%len(s.servers)]
}

func (s *schedule) restartAfter(end func(*host), hosts ...*host) {
	pause := s.between(200, 6000)
	var wg sync.WaitGroup
	for _, h := range hosts {
		wg.Go(func() { end(h) })
	}
	wg.Wait()
	time.Sleep(pause)
	for _, h := range hosts {
		h.Start()
	}
}

func (s *schedule) healAfter(low, high int) {
	time.Sleep(s.between(low, high))
	s.Heal()
}

func (s *schedule) oneWay(h *host, heard bool) {
	for _, other := range s.hosts {
		switch {
		case other == h:
		case heard:
			s.OneWay(h, other)
		default:
			s.OneWay(other, h)
		}
	}
}

func (s *schedule) lossy() {
	share := 0.05 + s.rnd.Float64()*0.3
	for _, h := range s.hosts {
		s.Lossy(h, share)
	}
}

func (s *schedule) cutRandomLinks() {
	for range 4 {
		if a, b := s.pick(s.servers), s.pick(s.active()); a != b {
			s.Partition(a, b)
		}
	}
}

func (s *schedule) fullDisk() {
	s.settle() // filling the log takes a leader
	free := s.exhaustDisk(s.pick(s.servers))
	time.Sleep(s.between(2000, 8000))
	free()
}

func (s *schedule) move() {
	h := s.follow()
	h.Kill()
	s.ChangeIP(h)
	h.Start()
}

func (s *schedule) leave() {
	s.settle()
	h := s.follow()
	if s.rnd.IntN(2) == 1 && s.first != nil { // only the first host may be one of `berth init`, which stays out
		h = s.first
	}
	s.leaveCluster(h)
	h.Start()
	s.settle()
}

func TestSchedule(t *testing.T) {
	d, err := time.ParseDuration(cmp.Or(os.Getenv("BERTH_FAULT_DURATION"), "1m"))
	testutil.NoError(t, err)
	atOnce, err := strconv.Atoi(cmp.Or(os.Getenv("BERTH_FAULT_PARALLEL"), strconv.Itoa(runtime.GOMAXPROCS(0))))
	testutil.NoError(t, err)
	running := make(chan struct{}, max(1, atOnce))
	var all sync.WaitGroup
	for _, seed := range testutil.Seeds(t, coveringSeeds...) {
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { runSchedule(t, seed, d) })
		})
	}
	all.Wait()
}

func beginsWithRelease(seed uint64) bool { return seed%2 == 1 }

// newSchedule starts one server with some keys, and three clients. With an odd seed the first three
// servers begin with the last release, and one client stays there.
func newSchedule(t *testing.T, seed uint64) *schedule {
	c := newCluster(t, options{servers: maxServers, clients: 3, stopped: true, configure: likeInit})
	s := &schedule{Cluster: c, seed: seed, rnd: rand.New(rand.NewPCG(seed, 0)), ledger: newLedger()}
	compacts := s.rnd.IntN(4) == 0
	for i, h := range c.servers {
		h.spare.Store(i > 0)
		c.smallDisk(h, 128)
		if compacts { // a refill then begins with a snapshot
			h.set(map[string]any{
				"raft_snapshot_threshold": 500, "raft_trailing_logs": 500, "raft_snapshot_interval": "2s",
			})
		}
	}
	if beginsWithRelease(seed) {
		for _, h := range append(slices.Clone(c.servers[:minServers]), c.clients[2]) {
			h.binary = testrelease.Binary(t, testrelease.Last)
		}
	}
	s.first, s.spares, c.servers = c.servers[0], c.servers[1:], slices.Clone(c.servers[:1])
	if seed%3 > 0 { // the others have the same settings, written by hand
		s.first.markInit()
	}
	c.initFirst(s.first)
	for _, h := range c.clients {
		h.Start()
	}
	keys := 100 + s.rnd.IntN(1500)
	c.writeMany(s.first, "ledger/alone", keys)
	for i := range keys {
		s.ledger.add(0, fmt.Sprint("ledger/alone/", i))
	}
	s.note("%s has %d keys; logs are compacted early: %v", s.first.name, keys, compacts)
	s.history = newRecorder(c)
	s.history.MaxPause = 120 * time.Millisecond
	s.history.CatalogShare, s.history.CatalogWrites = 35, 30
	return s
}

// startLoad starts all clients of the cluster. Their rates let several schedules share two CPUs.
func (s *schedule) startLoad(regs *registrations, smp *sampler) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var load sync.WaitGroup
	for i := range uint64(4) {
		load.Go(func() { s.history.Run(ctx, anyOf(s.hosts), s.seed+i, math.MaxInt) })
	}
	for i, h := range s.clients {
		load.Go(func() { regs.agent(ctx, h, s.seed+uint64(i)) })
		load.Go(func() { s.ledger.write(ctx, s.hosts, s.seed+uint64(i)) })
	}
	load.Go(func() { s.ledger.watch(ctx, s.hosts, s.seed) })
	load.Go(func() { regs.catalog(ctx, s.hosts, s.seed) })
	load.Go(func() { smp.run(ctx, s.hosts) })
	return func() { cancel(); load.Wait() }
}

func runSchedule(t *testing.T, seed uint64, d time.Duration) {
	t.Logf("BERTH_SEED=%d BERTH_FAULT_DURATION=%v", seed, d)
	s := newSchedule(t, seed)
	c := s.Cluster
	steady := c.clients[0] // is never killed
	name := c.publish(s.first, "steady")
	c.eventually(patience(20*time.Second), func() error { return steady.resolves(name, 1) })
	dns := steady.streamDNSEvery(t, name, 20*time.Millisecond)
	regs, smp := &registrations{want: map[string]bool{}}, &sampler{samples: map[*host][]usage{}}
	stopLoad := s.startLoad(regs, smp)
	defer stopLoad()

	for len(s.servers) < minServers {
		s.join(s.takeSpare())
	}
	s.run(d)

	stopLoad()
	settled := time.Now()
	s.settle()
	for _, h := range s.active() {
		s.await(60*time.Second, 100*time.Millisecond, func() error { return regs.hold(h) })
		s.await(10*time.Second, 100*time.Millisecond, func() error { return s.ledger.audit(h) })
	}
	testutil.NoError(t, s.ledger.lost())
	c.agree(patience(30 * time.Second))
	c.sameDNS()
	s.note("healed and agreed %v after the last fault; %d new keys and %d registrations acknowledged",
		time.Since(settled).Round(time.Millisecond), s.ledger.n, regs.n)
	dns.withoutGap(t)
	checkHistory(t, s.history, patience(max(10*time.Second, d/5)))
	smp.noGrowth(t, s.active())
	for _, h := range c.hosts {
		if bad := h.linesWith("panic:"); len(bad) > 0 {
			t.Errorf("%s panicked: %v", h.name, bad)
		}
	}
	for _, h := range s.active() {
		c.awaitHealth(h, "healthy")
	}
	c.sameHashes()
}

// run makes the faults that are due, and then random ones until the time is over.
func (s *schedule) run(d time.Duration) {
	plan := newPlan(s.t, s.seed, len(s.oldServers()))
	for began := time.Now(); time.Since(began) < d || len(plan.due) > 0; {
		s.step++
		s.rnd = rand.New(rand.NewPCG(s.seed, 100+uint64(s.step)))
		time.Sleep(s.between(200, 2500))
		e := plan.next()
		s.note("step %d: %s", s.step, e.name)
		e.run(s)
		testutil.NoError(s.t, s.broken())
	}
	s.note("the faults are over")
}
