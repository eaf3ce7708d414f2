//go:build fault

package fault

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/testrelease"
	"berth/internal/testutil"
)

// event is one kind of fault; it begins, lasts, and is undone before it returns.
type event struct {
	name  string
	share int // of all events
	run   func(s *schedule)
}

// schedule draws faults from a seed. All draws are made by one goroutine, so that a seed always
// gives the same faults in the same order.
type schedule struct {
	*Cluster
	rnd     *rand.Rand
	spares  []*host // may become servers
	history *recorder
}

// requiredEvents are those of which every run has each at least once.
var requiredEvents = []event{
	{"server added", 1, (*schedule).grow},
	{"server removed", 1, (*schedule).shrink},
	{"server replaced", 1, (*schedule).replace},
	{"disk full", 2, (*schedule).fullDisk},
	{"server cut off from servers only", 2, func(s *schedule) {
		s.CutFromServers(s.pick(s.servers))
		s.healAfter(3000, 8000)
	}},
	{"random links cut", 2, func(s *schedule) {
		s.cutRandomLinks()
		s.healAfter(2000, 8000)
	}},
}

var events = append([]event{
	{"leader killed", 4, func(s *schedule) { s.restartAfter((*host).Kill, s.lead()) }},
	{"follower killed", 3, func(s *schedule) { s.restartAfter((*host).Kill, s.follow()) }},
	{"leader stopped", 2, func(s *schedule) { s.restartAfter((*host).Stop, s.lead()) }},
	{"client killed", 2, func(s *schedule) { s.restartAfter((*host).Kill, s.pick(s.clients[1:])) }},
	{"all servers killed", 1, func(s *schedule) { s.restartAfter((*host).Kill, s.servers...) }},
	{"leader paused", 2, func(s *schedule) { s.lead().Pause(s.between(300, 4000)) }},
	{"follower paused", 2, func(s *schedule) { s.follow().Pause(s.between(300, 6000)) }},
	{"leader cut off", 3, func(s *schedule) { s.Isolate(s.lead()); s.healAfter(1000, 7000) }},
	{"follower cut off", 2, func(s *schedule) { s.Isolate(s.follow()); s.healAfter(1000, 8000) }},
	{"client cut off from the leader", 1, func(s *schedule) { s.Partition(s.pick(s.clients), s.lead()); s.healAfter(1000, 6000) }},
	{"leader hears, is not heard", 2, func(s *schedule) { s.oneWay(s.lead(), true); s.healAfter(1000, 6000) }},
	{"leader is heard, hears not", 2, func(s *schedule) { s.oneWay(s.lead(), false); s.healAfter(1000, 6000) }},
	{"two servers cut off from one another", 2, func(s *schedule) { s.Partition(s.lead(), s.follow()); s.healAfter(1000, 7000) }},
	{"packets lost", 2, func(s *schedule) { s.lossy(); s.healAfter(1000, 5000) }},
	{"a slow link", 1, func(s *schedule) { s.Slow(s.lead(), 400); s.healAfter(1000, 5000) }},
	{"UDP blocked", 1, func(s *schedule) { s.BlockUDP(s.lead(), s.follow()); s.healAfter(2000, 8000) }},
	{"data wiped", 1, func(s *schedule) { s.wipe() }},
	{"new address", 1, func(s *schedule) { s.move() }},
	{"server leaves and returns", 1, func(s *schedule) { s.leave() }},
}, requiredEvents...)

// draw gives the next event.
func (s *schedule) draw() event {
	sum := 0
	for _, e := range events {
		sum += e.share
	}
	n := s.rnd.IntN(sum)
	for _, e := range events {
		if n -= e.share; n < 0 {
			return e
		}
	}
	return events[0]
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

// wipe takes the data of a server away, when the others have it all.
func (s *schedule) wipe() {
	h := s.follow()
	if s.voters(len(s.servers)) != nil {
		return
	}
	h.Kill()
	testutil.NoError(s.t, h.WipeData())
	h.Start()
	s.settle()
}

func (s *schedule) move() {
	h := s.follow()
	h.Kill()
	s.ChangeIP(h)
	h.Start()
}

func (s *schedule) leave() {
	h := s.follow()
	if s.voters(len(s.servers)) != nil {
		return
	}
	s.leaveCluster(h)
	h.Start()
	s.settle()
}

// scheduleSeeds reads BERTH_SEED: numbers and ranges with commas between, such as 7,20-29.
func scheduleSeeds(t *testing.T) (seeds []uint64) {
	t.Helper()
	text := cmp.Or(os.Getenv("BERTH_SEED"), fmt.Sprint(rand.IntN(1_000_000)))
	for part := range strings.SplitSeq(text, ",") {
		from, to, _ := strings.Cut(part, "-")
		first, err1 := strconv.ParseUint(from, 10, 63)
		last, err2 := strconv.ParseUint(cmp.Or(to, from), 10, 63)
		if err1 != nil || err2 != nil || last < first {
			t.Fatalf("BERTH_SEED=%s: write numbers and ranges, such as 7,20-29", text)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

func TestSchedule(t *testing.T) {
	t.Parallel() // without beside: this test is the longest, and must not wait for a place
	d, err := time.ParseDuration(cmp.Or(os.Getenv("BERTH_FAULT_DURATION"), "1m"))
	testutil.NoError(t, err)
	atOnce, err := strconv.Atoi(cmp.Or(os.Getenv("BERTH_FAULT_PARALLEL"), "2"))
	testutil.NoError(t, err)
	running := make(chan struct{}, max(1, atOnce))
	var all sync.WaitGroup
	for _, seed := range scheduleSeeds(t) {
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { runSchedule(t, seed, d) })
		})
	}
	all.Wait()
}

// newSchedule starts three servers and three clients. With an odd seed the servers begin with the
// last release, and one client stays there.
func newSchedule(t *testing.T, seed uint64) *schedule {
	c := newCluster(t, options{servers: maxServers, clients: 3, stopped: true})
	s := &schedule{Cluster: c, rnd: rand.New(rand.NewPCG(seed, 0))}
	for i, h := range c.servers {
		h.set(map[string]any{"bootstrap_expect": minServers})
		h.spare.Store(i >= minServers)
		c.smallDisk(h, 128)
	}
	c.servers, s.spares = slices.Clone(c.servers[:minServers]), c.servers[minServers:]
	for _, h := range s.active() {
		if seed%2 == 1 && (h.server || h == c.clients[2]) {
			h.binary = testrelease.Binary(t, testrelease.Second)
		}
		h.Start()
	}
	s.settle()
	c.awaitHealth(c.clients[0], "healthy")
	s.history = newRecorder(c)
	s.history.noTxn.Store(len(s.oldServers()) > 0)
	return s
}

func runSchedule(t *testing.T, seed uint64, d time.Duration) {
	t.Logf("BERTH_SEED=%d BERTH_FAULT_DURATION=%v", seed, d)
	s := newSchedule(t, seed)
	c := s.Cluster
	steady := c.clients[0] // is never killed
	testutil.NoError(t, steady.put("/v1/catalog/register", `{"Node":"steady","Address":"10.214.200.2","Service":{"ID":"steady","Service":"steady","Port":80}}`))
	c.eventually(patience(5*time.Second), func() error { return steady.resolves("steady.service.consul", 1) })
	dns := steady.streamDNS(t, "steady.service.consul")

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var load sync.WaitGroup
	rec, regs, smp := s.history, &registrations{want: map[string]bool{}}, &sampler{samples: map[*host][]usage{}}
	for i := range 6 {
		load.Go(func() { rec.run(ctx, c.hosts, seed+uint64(i)) })
	}
	for i, h := range c.clients {
		load.Go(func() { regs.agent(ctx, h, seed+uint64(i)) })
	}
	load.Go(func() { regs.catalog(ctx, c.hosts, seed) })
	load.Go(func() { smp.run(ctx, c.hosts) })
	acks := startWriters(t, "acked", c.clients...)

	s.run(t, d)

	cancel()
	load.Wait()
	acks.stop()
	settled := time.Now()
	s.settle()
	for _, h := range s.active() {
		c.eventually(patience(60*time.Second), func() error { return regs.hold(h) })
	}
	c.agree(patience(30 * time.Second))
	c.sameDNS()
	t.Logf("healed and agreed %v after the last fault; %d registrations acknowledged", time.Since(settled).Round(time.Millisecond), regs.n)
	acks.present(t, c.servers[0], "acked")
	dns.withoutGap(t)
	rec.check(t, patience(max(60*time.Second, d/5)))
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

// run makes faults, with pauses between them, until the time is over and all required events and upgrades
// have happened; then it heals all links.
func (s *schedule) run(t *testing.T, d time.Duration) {
	counts := map[string]int{}
	due := slices.Clone(requiredEvents)
	for range s.oldServers() {
		due = append(due, event{name: "server upgraded", run: (*schedule).upgrade})
	}
	s.rnd.Shuffle(len(due), func(i, j int) { due[i], due[j] = due[j], due[i] })
	for began := time.Now(); time.Since(began) < d || len(due) > 0; {
		time.Sleep(s.between(500, 6000))
		e := s.draw()
		if len(due) > 0 && s.rnd.IntN(5) < 3 {
			e, due = due[0], due[1:]
		}
		counts[e.name]++
		at := time.Now()
		e.run(s)
		t.Logf("%6.1fs %s, for %v", at.Sub(began).Seconds(), e.name, time.Since(at).Round(time.Millisecond))
		s.history.noTxn.Store(len(s.oldServers()) > 0)
		for _, h := range s.active() {
			if !h.running() {
				t.Errorf("%s has ended by itself:\n%s", h.name, h.tail(2000))
				h.Start()
			}
		}
	}
	s.Heal()
	t.Log(fmt.Sprint("faults: ", counts))
}
