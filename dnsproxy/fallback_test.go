package dnsproxy

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/failoverdc"
	"berth/dnsproxy/internal/response"
	"berth/internal/testkit/testutil"
)

func withMeta(key, value string) func(*berth.HealthEntry) {
	return func(e *berth.HealthEntry) {
		if e.Service.Meta == nil {
			e.Service.Meta = map[string]string{}
		}
		e.Service.Meta[key] = value
	}
}

var asBackup = withMeta(berth.MetaDNSBackup, "true")

// sites is an agent on n1 of dc1, without sockets, and the datacenters dc2 and dc3. Each has the nodes n1 to n3, at
// 10.DATACENTER.0.NODE.
type sites struct {
	*Server
	t        *testing.T
	catalogs map[string]*catalog

	mu        sync.Mutex // guards what follows
	failovers map[string][]string
	silent    string // a datacenter
	requests  int
}

func newSites(t *testing.T, change ...func(*Config)) *sites {
	s := &sites{t: t, catalogs: map[string]*catalog{}}
	for dc := 1; dc <= 3; dc++ {
		c := newCatalog()
		for n := 1; n <= 3; n++ {
			c.node(fmt.Sprint("n", n), fmt.Sprintf("10.%d.0.%d", dc, n))
		}
		s.catalogs[fmt.Sprint("dc", dc)] = c
	}
	cfg := Config{
		Logger: testutil.Logger(t), View: s.catalogs["dc1"].view, NodeName: "n1", Remote: s,
		Failovers: func() map[string][]string { return s.failovers },
		Forward:   forward.Config{Upstreams: []string{"127.0.0.1:1"}, StrictDomainNeeded: true},
		Static:    StaticConfig{CNAMEs: map[string]string{"www.lan": "web.service.consul"}},
	}
	for _, f := range change {
		f(&cfg)
	}
	var err error
	s.Server, err = New(cfg)
	testutil.NoError(t, err)
	testutil.Start(t, s.resolver.Run)
	return s
}

func (s *sites) Service(ctx context.Context, dc, name string) ([]*berth.HealthEntry, error) {
	s.mu.Lock()
	silent := s.silent == dc
	s.requests++
	s.mu.Unlock()
	if silent {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.catalogs[dc].Service(name), nil
}

func (s *sites) Node(context.Context, string, string) (*berth.Node, error) { return nil, nil }

func (s *sites) Query(_ context.Context, dc, name string, _ netip.Addr) (*berth.QueryResult, error) {
	return &berth.QueryResult{Service: "web", Nodes: s.catalogs[dc].Service("web"), Sorted: name == "near"}, nil
}

func (s *sites) silence(dc string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent = dc
}

func (s *sites) failOver(failovers map[string][]string) {
	s.failovers = failovers
	s.CatalogChanged(nil)
	synctest.Wait()
}

// run replaces the instances of web: the first one is on n1, and so on. nil leaves a node without one.
func (s *sites) run(dc string, instances ...func(*berth.HealthEntry)) {
	c := s.catalogs[dc]
	next := &catalog{nodes: c.nodes, services: map[string][]*berth.HealthEntry{}}
	for i, option := range instances {
		if option != nil {
			own := names(fmt.Sprintf("web-%d.container web.shop.project shop.example.lan.", i+1))
			next.add(fmt.Sprint("n", i+1), "web", "", 80, own, tags("blue"), option)
		}
	}
	s.replace(dc, next.services["web"])
}

func (s *sites) replace(dc string, entries []*berth.HealthEntry) {
	c := s.catalogs[dc]
	c.mu.Lock()
	c.services["web"] = entries
	c.mu.Unlock()
	if dc == "dc1" {
		s.CatalogChanged([]berth.Change{{Service: "web"}, {Host: "shop.example.lan."}})
	}
}

func (s *sites) records(name, typ string) (data []string) {
	r, err := s.Resolve(s.t.Context(), name, typ)
	testutil.NoError(s.t, err)
	for _, record := range r.Answers {
		if record.Type == typ {
			data = append(data, record.Data)
		}
	}
	return data
}

func (s *sites) want(addresses string, names ...string) {
	s.t.Helper()
	for _, name := range names {
		if got := strings.Join(slices.Sorted(slices.Values(s.records(name, "A"))), " "); got != addresses {
			s.t.Errorf("%s: got %q, want %q", name, got, addresses)
		}
	}
}

const webName = "web.service.consul"

var (
	isUp, isDown  = options(), status(berth.StatusCritical)
	ordinaryNames = []string{"www.lan", webName, "web", "web.short.consul", "blue." + webName, "_web._tcp.consul"}
	everyName     = slices.Concat(ordinaryNames, []string{"web.service.dc1.consul", "shop.example.lan", "web.shop.project.consul"})
)

func TestFallback_LabelsApplyToEveryName(t *testing.T) {
	s := newSites(t)
	s.run("dc1", asBackup, isUp, isUp)
	s.want("10.1.0.2 10.1.0.3", append(everyName, "q.query.consul")...)
	s.want("10.1.0.1", "web-1.container.consul")
	s.run("dc1", asBackup, isDown)
	s.want("10.1.0.1", everyName...)

	prefer := withMeta(berth.MetaDNSPrefer, "host")
	s.run("dc1", prefer, prefer, prefer)
	s.want("10.1.0.1", append(everyName, "q.query.consul")...)
	s.run("dc1", isDown, prefer, prefer)
	s.want("10.1.0.2 10.1.0.3", everyName...)
	s.run("dc2", prefer, prefer, asBackup) // its n1 is another host
	s.want("10.2.0.1 10.2.0.2", "web.service.dc2.consul")
}

func TestFallback_LimitDrawsByWeight(t *testing.T) {
	s := newSites(t)
	s.run("dc1", weights(3, 1), withMeta(berth.MetaDNSLimit, "1"))
	for _, name := range everyName {
		seen := map[string]int{}
		for range 1000 {
			seen[strings.Join(s.records(name, "A"), " ")]++
		}
		if heavy := seen["10.1.0.1"]; heavy < 660 || heavy > 840 || heavy+seen["10.1.0.2"] != 1000 { // 6.5 deviations
			t.Errorf("%s: %v, want about 750 and 250", name, seen)
		}
		testutil.Equal(t, len(s.records(name, "SRV")), 2)
	}
}

func TestFallback_QueryWithNearKeepsItsOrder(t *testing.T) {
	s := newSites(t)
	s.run("dc1", isUp, isUp, weights(9, 1))
	for range 20 {
		testutil.Equal(t, s.records("near.query.consul", "A"), []string{"10.1.0.1", "10.1.0.2", "10.1.0.3"})
		testutil.Equal(t, s.records("near.query.consul", "SRV")[0], "1 1 80 n1.node.dc1.consul.")
	}
}

// In these tests time is simulated: a sleep takes none, and a delay is exact.

func TestFailover_OrderOfChoice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t, holding(time.Hour))
		s.run("dc2", nil, isUp, asBackup)
		s.run("dc3", isUp)
		s.want("", ordinaryNames...)
		s.failOver(map[string][]string{"web": {"dc2", "dc3"}})
		s.want("10.2.0.2", ordinaryNames...)
		testutil.Equal(t, s.records(webName, "SRV"), []string{"1 1 80 n2.node.dc2.consul."})

		s.run("dc1", isDown, asBackup)
		s.want("10.1.0.2", everyName...)
		s.SetFailedHosts([]string{"N2"})
		s.want("10.2.0.2", append(ordinaryNames, "shop.example.lan")...)
		s.want("10.1.0.2", "web.service.dc1.consul", "web.shop.project.consul")

		s.run("dc1", failing("http", berth.OutputTimedOut, 0))
		s.want("10.2.0.2", ordinaryNames...)
		for _, step := range [][2]string{{"dc2", "10.3.0.1"}, {"dc3", "10.1.0.1"}} {
			s.run(step[0], isDown)
			time.Sleep(failoverdc.BusyPause + response.BriefAge)
			s.want(step[1], ordinaryNames...)
		}
		s.run("dc1")
		s.want("", ordinaryNames...)
		s.run("dc2", isUp)
		time.Sleep(failoverdc.BusyPause + response.BriefAge)
		s.want("10.2.0.1", ordinaryNames...)

		s.failOver(nil)
		s.want("", ordinaryNames...)
		requests := s.requests
		time.Sleep(time.Hour)
		testutil.Equal(t, s.requests, requests)
	})
}

func TestFailover_FirstQueryGetsCurrentInstances(t *testing.T) {
	for _, name := range append(ordinaryNames, "shop.example.lan") {
		synctest.Test(t, func(t *testing.T) {
			s, began := newSites(t), time.Now()
			s.run("dc1", isDown)
			s.run("dc2", isUp)
			s.silence("dc3")
			s.failOver(map[string][]string{"web": {"dc2", "dc3"}})
			s.run("dc2", nil, isUp)
			s.want("10.2.0.2", name)
			testutil.Equal(t, time.Since(began), time.Duration(0))
		})
	}
}

func TestFailover_SilentDatacenterDelaysOneQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := newSites(t), time.Now()
		s.run("dc1", isUp)
		s.run("dc2", isUp)
		s.failOver(map[string][]string{"web": {"dc2", "dc3"}})
		s.silence("dc2")
		s.want("10.1.0.1", webName)
		s.want("", "other.service.consul", "green."+webName)
		testutil.Equal(t, time.Since(began), time.Duration(0))

		s.run("dc1")
		s.want("10.2.0.1", ordinaryNames...)
		testutil.Equal(t, time.Since(began), failoverdc.MaxDelay)
		time.Sleep(time.Hour)
		s.want("10.2.0.1", webName)
		s.run("dc3", isUp)
		time.Sleep(failoverdc.BusyPause + response.BriefAge)
		s.want("10.3.0.1", webName)
	})
}

func TestFailover_ComesBeforeLastKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t, func(c *Config) { c.Zone.EmptyService = EmptyLastKnown })
		s.failOver(map[string][]string{"web": {"dc2"}})
		s.run("dc1", isUp)
		s.want("10.1.0.1", webName)
		s.run("dc1", isDown)
		s.want("10.1.0.1", webName)
		s.run("dc2", isUp)
		time.Sleep(failoverdc.BusyPause + response.BriefAge)
		s.want("10.2.0.1", webName)
	})
}

// The queries that have waited store their response while others read it, so the race detector must see this.
func TestFailover_ManyQueriesWaitTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t, func(c *Config) { c.Zone.EmptyService = EmptyLastKnown })
		s.run("dc1", isUp)
		s.want("10.1.0.1", webName)
		s.silence("dc2")
		s.failOver(map[string][]string{"web": {"dc2"}})
		s.run("dc1", isDown)
		var clients sync.WaitGroup
		for range 64 {
			clients.Go(func() { s.want("10.1.0.1", webName, webName) })
		}
		clients.Wait()
	})
}

func TestFailover_MeasuresHowLongADatacenterIsUnusable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t, func(c *Config) { c.Zone.OnlyPassing = true })
		minutesAfter := func(pause time.Duration) int {
			time.Sleep(pause)
			synctest.Wait()
			return int(s.Situation(t.Context(), "web", s.catalogs["dc1"].Service("web")).Standbys[0].Unusable.Minutes())
		}
		s.run("dc1", isUp)
		s.failOver(map[string][]string{"web": {"dc2"}})
		testutil.Equal(t, minutesAfter(0), 0)
		s.run("dc2", status(berth.StatusWarning))
		testutil.Equal(t, minutesAfter(5*time.Minute), 5)
		s.run("dc2", isUp)
		testutil.Equal(t, minutesAfter(failoverdc.IdlePause), 0)
		s.silence("dc2")
		testutil.Equal(t, minutesAfter(failoverdc.IdlePause+failoverdc.Timeout+5*time.Minute), 5)
	})
}

func TestFailover_NeverMakesANameWorse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t, holding(time.Hour))
		s.run("dc2", isUp)
		s.failOver(map[string][]string{"web": {"dc2"}})
		s.run("dc1", func(e *berth.HealthEntry) { failing("http", berth.OutputTimedOut, 0)(e); tags("primary")(e) })
		s.want("10.2.0.1", webName)
		s.want("10.1.0.1", "primary."+webName) // dc2 has none

		s.silence("dc2")
		time.Sleep(10 * time.Second)
		s.want("10.1.0.1", webName)

		s.run("dc1", nil, isUp)
		s.SetFailedHosts([]string{"n2"})
		s.want("10.2.0.1", webName) // only the way there may have failed
		time.Sleep(2 * time.Minute)
		s.want("10.1.0.2", webName)

		s.run("dc1", isDown)
		s.want("10.2.0.1", webName) // it is better than nothing
	})
}

func TestSuspectHost_CausesNoFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t)
		s.run("dc2", isUp)
		s.failOver(map[string][]string{"web": {"dc2"}})
		s.SetHosts(nil, []string{"N2"})
		s.run("dc1", nil, isUp, isUp)
		s.want("10.1.0.3", append(ordinaryNames, "near.query.consul")...)
		s.want("10.1.0.2", "web-2.container.consul")
		s.run("dc1", nil, isUp, isDown)
		s.want("10.1.0.2", ordinaryNames...)
	})
}
