//go:build fault

package fault

import (
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"testing"

	"berth/internal/testkit/testutil"
)

// event is one kind of fault; it begins, lasts, and is undone before it returns.
type event struct {
	name  string
	share int // of the events among which it is drawn
	run   func(s *schedule)
}

// The last release survives these events, so they may come during an upgrade.
var (
	crashEvents = []event{
		{"leader killed", 4, func(s *schedule) { s.restartAfter((*host).Kill, s.lead()) }},
		{"follower killed", 3, func(s *schedule) { s.restartAfter((*host).Kill, s.follow()) }},
		{"leader stopped", 2, func(s *schedule) { s.restartAfter((*host).Stop, s.lead()) }},
		{"client killed", 2, func(s *schedule) { s.restartAfter((*host).Kill, s.pick(s.clients[1:])) }},
		{"all servers killed", 1, func(s *schedule) { s.restartAfter((*host).Kill, s.servers...) }},
		{"client paused", 1, func(s *schedule) { s.pick(s.clients[1:]).Pause(s.between(300, 6000)) }},
		{"new address", 1, (*schedule).move},
		{"disk full", 2, (*schedule).fullDisk},
	}
	linkEvents = []event{
		{"leader cut off", 3, cutFor(1000, 7000, func(s *schedule) { s.Isolate(s.lead()) })},
		{"follower cut off", 2, cutFor(1000, 8000, func(s *schedule) { s.Isolate(s.follow()) })},
		{"client cut off from the leader", 1,
			cutFor(1000, 6000, func(s *schedule) { s.Partition(s.pick(s.clients), s.lead()) })},
		{"leader hears, is not heard", 2, cutFor(1000, 6000, func(s *schedule) { s.oneWay(s.lead(), true) })},
		{"leader is heard, hears not", 2, cutFor(1000, 6000, func(s *schedule) { s.oneWay(s.lead(), false) })},
		{"two servers cut off from one another", 2,
			cutFor(1000, 7000, func(s *schedule) { s.Partition(s.lead(), s.follow()) })},
		{"server cut off from servers only", 2,
			cutFor(3000, 8000, func(s *schedule) { s.CutFromServers(s.pick(s.servers)) })},
		{"random links cut", 2, cutFor(2000, 8000, (*schedule).cutRandomLinks)},
		{"packets lost", 2, cutFor(1000, 5000, (*schedule).lossy)},
		{"a slow link", 1, cutFor(1000, 5000, func(s *schedule) { s.Slow(s.lead(), 400) })},
		{"UDP blocked", 1, cutFor(2000, 8000, func(s *schedule) { s.BlockUDP(s.lead(), s.follow()) })},
	}
	membershipEvents = []event{
		{"server added", 1, (*schedule).grow},
		{"server removed", 1, (*schedule).shrink},
		{"server replaced", 1, (*schedule).replace},
		{"server leaves and returns", 1, (*schedule).leave},
	}
)

// These events wait until no server runs the last release, which may have faults that they would find.
var (
	dataLossEvents = []event{
		{"log corrupted", 3, (*schedule).corrupt},
		{"data wiped", 3, (*schedule).wipe},
	}
	addressEvents = []event{
		{"addresses swapped", 1, func(s *schedule) { s.outage(s.swapAddresses) }},
		{"address reused", 1, func(s *schedule) { s.outage(s.reuseAddresses) }},
	}
	hostEvents = []event{
		{"fsync fails", 3, (*schedule).failSync},
		{"clock skewed", 3, (*schedule).skewClock},
		{"server renamed", 2, (*schedule).renameServer},
		{"client renamed", 1, (*schedule).renameClient},
		{"leader paused until it is deposed", 3, (*schedule).deposeLeader},
		{"server paused", 2, func(s *schedule) { s.pick(s.servers).Pause(s.between(300, 6000)) }},
	}
)

var upgradeEvent = event{name: "server upgraded", run: (*schedule).upgrade}

func allEvents() []event {
	return slices.Concat(crashEvents, linkEvents, membershipEvents, dataLossEvents, addressEvents, hostEvents)
}

// coveringSeeds run without BERTH_SEED. All events are dealt out among them, since it would take dozens
// of seeds to draw each. One begins with the last release, and the other with a host of `berth init`.
var coveringSeeds = []uint64{2, 3}

// dealtTo returns the events of a covering seed, and none for another.
func dealtTo(seed uint64) (events []event) {
	for i, e := range allEvents() {
		if coveringSeeds[i%len(coveringSeeds)] == seed {
			events = append(events, e)
		}
	}
	return events
}

func cutFor(low, high int, cut func(*schedule)) func(*schedule) {
	return func(s *schedule) {
		cut(s)
		s.healAfter(low, high)
	}
}

// plan is the order of a seed's events. It depends on nothing that happens in the run.
type plan struct {
	rnd  *rand.Rand
	due  []event // come first, however long they take
	pool []event
}

// newPlan takes both losses of data, and draws from the other groups. All events in each run would take
// too long, and many short runs find more than one long one, because each begins with a young cluster.
func newPlan(t testing.TB, seed uint64, oldServers int) *plan {
	p := &plan{
		rnd:  rand.New(rand.NewPCG(seed, 6)),
		pool: allEvents(),
	}
	p.due = slices.Clone(dataLossEvents)
	for _, group := range [][]event{
		addressEvents, hostEvents, hostEvents, membershipEvents, slices.Concat(crashEvents, linkEvents),
	} {
		p.due = append(p.due, p.draw(group))
	}
	if dealt := dealtTo(seed); dealt != nil {
		p.due = dealt
	}
	if pattern := os.Getenv("BERTH_FAULT_EVENTS"); pattern != "" {
		wanted, err := regexp.Compile(pattern)
		testutil.NoError(t, err)
		p.pool = slices.DeleteFunc(p.pool, func(e event) bool { return !wanted.MatchString(e.name) })
		if p.due = slices.Clone(p.pool); len(p.pool) == 0 {
			t.Fatalf("BERTH_FAULT_EVENTS=%s matches no name in plan_test.go", pattern)
		}
	}
	p.rnd.Shuffle(len(p.due), func(i, j int) { p.due[i], p.due[j] = p.due[j], p.due[i] })
	p.due = append(p.upgrade(oldServers), p.due...)
	return p
}

// upgrade replaces all old servers, with one fault while the versions are mixed.
func (p *plan) upgrade(oldServers int) []event {
	if oldServers == 0 {
		return nil
	}
	steps := slices.Repeat([]event{upgradeEvent}, oldServers)
	fault := p.draw(slices.Concat(crashEvents, linkEvents, membershipEvents))
	return slices.Insert(steps, 1+p.rnd.IntN(oldServers-1), fault)
}

func (p *plan) next() event {
	if len(p.due) == 0 {
		return p.draw(p.pool)
	}
	e := p.due[0]
	p.due = p.due[1:]
	return e
}

func (p *plan) draw(from []event) event {
	sum := 0
	for _, e := range from {
		sum += e.share
	}
	n := p.rnd.IntN(sum)
	for _, e := range from {
		if n -= e.share; n < 0 {
			return e
		}
	}
	return from[0]
}

// Only steps that are due count: how many others follow depends on the machine's speed.
func TestPlan_DefaultSeedsCoverEveryStep(t *testing.T) {
	t.Setenv("BERTH_SEED", "")
	t.Setenv("BERTH_FAULT_EVENTS", "")
	covered := map[string]bool{}
	for _, seed := range testutil.Seeds(t, coveringSeeds...) {
		oldServers := 0
		if beginsWithRelease(seed) {
			oldServers = minServers
		}
		for _, e := range newPlan(t, seed, oldServers).due {
			covered[e.name] = true
		}
	}
	for _, e := range append(allEvents(), upgradeEvent) {
		if !covered[e.name] {
			t.Errorf("no default seed has the step %q", e.name)
		}
	}
}
