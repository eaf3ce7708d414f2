package lookups

import (
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// host is a table with a clock and a catalog.
type host struct {
	Table
	now      time.Time
	services []string
}

func newHost(services ...string) *host {
	h := &host{now: time.Now(), services: services}
	h.Switch(true, h.now)
	return h
}

func addr(n int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)})
}

func packed(name string) (out []byte) {
	for label := range strings.SplitSeq(name+".", ".") {
		out = append(append(out, byte(len(label))), label...)
	}
	return out
}

func (h *host) pass(d time.Duration) { h.now = h.now.Add(d) }

func (h *host) start(client int, name string, aliases ...string) {
	h.SetOwner(addr(client), Container{ID: name, Name: name, Aliases: aliases, Started: h.now}, h.now)
}

func (h *host) stop(client int) { h.SetOwner(addr(client), Container{}, h.now) }

// ask takes the first label for the service.
func (h *host) ask(client int, name string) {
	service, _, _ := strings.Cut(name, ".")
	s, result := Subject{Services: []string{strings.Clone(service)}, Exists: h.catalog().Has(service)}, NotFound
	if s.Exists {
		result = Answered
	}
	h.Note(addr(client), packed(name), s.Mark(result), h.now, func() Subject { return s })
}

func (h *host) keepAsking(client int, name string) {
	for range 3 {
		h.pass(attemptLength)
		h.ask(client, name)
	}
}

func (h *host) catalog() Catalog {
	has := func(name string) bool { return slices.Contains(h.services, name) }
	return Catalog{Services: func() []string { return h.services }, Has: has}
}

func (h *host) report(service string) Host { return h.Report("n1", service, h.catalog(), h.now) }

func (h *host) clients(service string) (list []string) {
	for _, l := range h.report(service).Lookups {
		list = append(list, fmt.Sprintf("%s %d%s", l.Client(), l.Count, map[bool]string{true: " stopped"}[l.Stopped]))
	}
	return list
}

func (h *host) problems() int { return len(h.Misspelt(h.catalog(), h.now)) }

func TestTable_ClientIsTheContainerOfThatTime(t *testing.T) {
	h := newHost("web", "db")
	h.ask(1, "db") // a container that ended before its inspect
	h.pass(time.Second)
	for _, name := range []string{"job", "job", "shop"} {
		h.stop(1)
		h.ask(1, "web") // before the inspect
		h.start(1, name)
		h.ask(1, "web")
		h.pass(time.Second)
	}
	testutil.Equal(t, h.clients("web"), []string{"job 4 stopped", "shop 2"})
	testutil.Equal(t, h.clients("db"), []string{"10.0.0.1 1"})

	h.SetOwner(addr(1), Container{ID: "shop", Name: "renamed"}, h.now)
	h.ask(1, "web") // by a successor, before the registrator has heard of the change
	h.start(1, "successor")
	testutil.Equal(t, h.clients("web"), []string{"job 4 stopped", "renamed 2 stopped", "successor 1"})
}

func TestTable_FloodKeepsDependenciesAndStaysSmall(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	long := strings.Repeat("x", 63)
	longest := func(service string, n int) string { return fmt.Sprintf("%s.%061d.%s.%s", service, n, long, long) }
	before, h := heap(), newHost("db", long)
	h.start(1, "shop")
	h.ask(1, "db")
	h.ask(2, "db")
	for i := range 200 {
		h.start(10+i, fmt.Sprintf("%063d", i))
	}
	for i := range 20_000 {
		h.pass(time.Millisecond)
		for _, client := range []int{1, 10 + i%200, 1000 + i} {
			h.ask(client, longest(long, i))
			h.ask(client, longest(fmt.Sprintf("%063d", i), i))
		}
		h.CatalogChanged([]berth.Change{{Service: fmt.Sprint(i)}})
	}
	size := heap() - before
	t.Logf("%d bytes", size)
	if size > 2_000_000 {
		t.Errorf("the table has %d bytes", size)
	}
	for i, p := range h.pools {
		testutil.Equal(t, len(p.rows), poolSizes[i])
	}
	for _, client := range []int{3, 3, 4} {
		h.Note(addr(client), packed("db"), Mark{Result: Answered, services: 1}, h.now, func() Subject {
			t.Error("a query for which there is no room reads the catalog")
			return Subject{}
		})
	}
	h.pass(sweepEvery)
	h.ask(3, "db")
	testutil.Equal(t, h.clients("db"), []string{"10.0.0.2 1", "10.0.0.3 1", "shop 1"})
	testutil.Equal(t, strings.Contains(h.report("db").Warning, "dropped"), true)
}

func TestTable_StoppedContainersGoFirst(t *testing.T) {
	h := newHost("db", "web")
	var want []string
	for i := range poolSizes[poolLocal] + 200 {
		h.pass(time.Minute)
		name := fmt.Sprintf("c%04d", i)
		h.start(i, name)
		if i%50 == 0 {
			h.ask(i, "db")
			want = append(want, name+" 1")
			continue
		}
		h.ask(i, "web")
		h.stop(i)
	}
	testutil.Equal(t, h.clients("db"), want)
}

func TestTable_ConcurrentUse(t *testing.T) {
	h := newHost("web", "db")
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for i := range 200 {
				h.ask(1, "web")
				h.start(2, fmt.Sprint("c", i%3))
				h.ask(2, "db")
				h.ask(2, "none")
				h.Resolved(addr(2), packed("none.lan"), h.now)
				h.report("")
				h.stop(2)
			}
		})
	}
	wg.Wait()
	testutil.Equal(t, h.clients("web"), []string{"10.0.0.1 800"})
}

func TestReport_HidesTheIDOfAQuery(t *testing.T) {
	h, s := newHost(), Subject{Services: []string{"web"}, Exists: true, Query: true}
	name := packed("8f246b77-f3e1-ff88-5b48-8ec93abf3e05.query.consul")
	h.Note(addr(1), name, s.Mark(Answered), h.now, func() Subject { return s })
	testutil.Equal(t, h.report("WEB").Lookups[0].Name, "8f24*.query.consul")
}

func TestMisspelt_OpensAndCloses(t *testing.T) {
	h := newHost("payment")
	h.start(1, "shop")
	for range 20 {
		h.ask(1, "paymnt")
	}
	for _, want := range []int{0, 1} {
		h.pass(attemptLength)
		h.ask(1, "paymnt")
		testutil.Equal(t, h.problems(), want)
	}
	h.pass(maxPause + time.Second)
	testutil.Equal(t, h.problems(), 0)
	for i := range 3 { // a crash loop, with a new address each time
		h.pass(time.Minute)
		h.start(10+i, "crashes")
		h.ask(10+i, "paymnt")
		h.stop(10 + i)
	}
	testutil.Equal(t, h.problems(), 1)
	h.services = append(h.services, "paymnt")
	testutil.Equal(t, h.problems(), 0)
}

func TestMisspelt_Exceptions(t *testing.T) {
	for name, prepare := range map[string]func(*host){
		"no container":   func(h *host) { h.stop(1) },
		"Docker's alias": func(h *host) { h.start(2, "other", "Payments") },
		"just removed":   func(h *host) { h.CatalogChanged([]berth.Change{{Service: "payments"}}) },
		"found on the LAN": func(h *host) {
			h.ask(1, "payments")
			h.Resolved(addr(1), packed("payments.lan"), h.now)
		},
		"once a service": func(h *host) {
			h.services = []string{"payment", "payments"}
			h.ask(1, "payments")
			h.services = h.services[:1]
		},
	} {
		h := newHost("payment")
		h.start(1, "shop")
		prepare(h)
		if h.keepAsking(1, "payments"); h.problems() > 0 {
			t.Errorf("%s: is a problem", name)
		}
	}
}

func TestClosest(t *testing.T) {
	services := []string{"api", "notifications", "payment", "redis", "shop-eu", "web2", "worker-a"}
	for name, want := range map[string]string{
		"paymnt": "payment", "pyament": "payment", "reds": "redis", "notifcation": "notifications",
		"app": "", "web1": "", "web": "", "redis2": "", "worker_b": "", "shop-es": "", "parent": "",
	} {
		if got := closest(name, services); got != want {
			t.Errorf("%s is close to %q, want %q", name, got, want)
		}
	}
}

func TestTable_IgnoresAClockStep(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for _, step := range []time.Duration{year, -year} {
		h := newHost("postgres")
		h.start(1, "app")
		h.keepAsking(1, "postgers")
		h.now = testutil.Stepped(t, h.now, step)
		testutil.Equal(t, h.problems(), 1)
		testutil.Equal(t, h.report("").Lookups[0].Last.Unix(), h.now.Unix())
		h.pass(2 * maxPause)
		testutil.Equal(t, h.problems(), 0)
	}
}
