package registrator_test

import (
	"cmp"
	"strings"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

// claimant runs a container with the ID "fixed" and a service of its own name. keys are labels as "key=value".
func (h *harness) claimant(name, health string, keys ...string) string {
	defer h.pass(time.Second)
	id := h.web(name, "1000", func(c *enginetest.Container) {
		c.Health, c.Labels["SERVICE_ID"] = health, "fixed"
		for _, l := range keys {
			k, v, _ := strings.Cut(l, "=")
			c.Labels[k] = v
		}
	})
	if health != "" {
		h.eng.SetHealth(id, health, "")
	}
	return id
}

func (h *harness) wantHolder(name string) berth.ServiceDefinition {
	h.t.Helper()
	h.pass(time.Second)
	d, _ := h.rec.get("fixed")
	testutil.Equal(h.t, d.Name, name)
	return d
}

// fakeChecker has one status for all checks of a service name.
type fakeChecker struct {
	statuses sync.Map
	changed  signal.Broadcast
}

func (f *fakeChecker) use(c *registrator.Config)                { c.Checker = f }
func (f *fakeChecker) ReplaceWaiting([]berth.ServiceDefinition) {}
func (f *fakeChecker) WatchEntries() <-chan struct{}            { return f.changed.Wait() }

func (f *fakeChecker) set(name, status string) {
	f.statuses.Store(name, status)
	f.changed.Fire()
}

func (f *fakeChecker) CheckResults(def *berth.ServiceDefinition) (results []berth.Check) {
	status, _ := f.statuses.LoadOrStore(def.Name, berth.StatusCritical)
	for _, c := range def.Checks {
		if !c.Passive {
			results = append(results, berth.Check{CheckID: c.ID, Type: c.Kind(), Status: status.(string)})
		}
	}
	return results
}

func TestHandover_EndsTheWait(t *testing.T) {
	for name, event := range map[string]func(e *enginetest.Engine, blue, green string){
		"newcomer healthy": func(e *enginetest.Engine, _, green string) { e.SetHealth(green, "healthy", "") },
		"holder unhealthy": func(e *enginetest.Engine, blue, _ string) { e.SetHealth(blue, "unhealthy", "") },
		"holder stopping":  func(e *enginetest.Engine, blue, _ string) { e.Kill(blue, 15) },
		"holder paused":    func(e *enginetest.Engine, blue, _ string) { e.Pause(blue) },
		"holder dead":      func(e *enginetest.Engine, blue, _ string) { e.Die(blue, 0, false) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, nil, nil, func(t *testing.T, h *harness) {
				blue, green := h.claimant("blue", "healthy"), h.claimant("green", "starting")
				h.wantHolder("blue")
				testutil.Equal(t, h.explain("green").Ports[0].Detail,
					"container blue has this service ID until this one is healthy; Docker reports starting")
				event(h.eng, blue, green)
				h.wantHolder("green")
				testutil.Equal(t, h.log.has("claim one service ID"), false)
			})
		})
	}
}

func TestHandover_IsNoProblem(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		h.claimant("replaced", "healthy")
		h.claimant("holder", "healthy")
		h.claimant("waiting", "starting")
		var report problems.Report
		report.AddContainers(realNode, h.reg.Explain(""), nil, nil)
		testutil.Equal(t, len(report.Problems), 0)
	})
}

func TestHandover_UnfinishedIsReported(t *testing.T) {
	for _, x := range []struct {
		health, holder, loser, reason string
		grace                         time.Duration
	}{{"healthy", "green", "blue", "replaced", time.Minute}, {"unhealthy", "blue", "green", "handover", 10 * time.Minute}} {
		bubble(t, nil, nil, func(t *testing.T, h *harness) {
			h.claimant("blue", "healthy")
			h.claimant("green", x.health)
			h.pass(x.grace - 2*time.Second)
			testutil.Equal(t, h.explain(x.loser).Reason, x.reason)
			testutil.Equal(t, h.log.warnings.Load(), int64(0))
			h.pass(2 * time.Second)
			testutil.Equal(t, h.explain(x.loser).Reason, "duplicate-id")
			testutil.Equal(t, h.log.has("claim one service ID"), true)
			h.wantHolder(x.holder)
		})
	}
}

func TestHandover_NewestHealthyOfThree(t *testing.T) {
	checks := new(fakeChecker)
	bubble(t, nil, checks.use, func(t *testing.T, h *harness) {
		const tcp = "SERVICE_CHECK_TCP=true"
		checks.set("a", berth.StatusPassing)
		checks.set("c", berth.StatusPassing)
		h.claimant("a", "", tcp)
		h.claimant("b", "healthy", tcp)
		c := h.claimant("c", "starting", tcp)
		h.wantHolder("a")
		checks.set("b", berth.StatusWarning)
		testutil.Equal(t, h.wantHolder("b").Checks[0].Status, berth.StatusWarning)
		h.eng.SetHealth(c, "healthy", "")
		testutil.Equal(t, h.wantHolder("c").Checks[0].Status, berth.StatusPassing)
		checks.set("c", berth.StatusCritical)
		h.wantHolder("b")
	})
}

func TestHandover_TTLStartsAsTheHolders(t *testing.T) {
	for _, status := range []string{berth.StatusPassing, berth.StatusCritical} {
		checks := new(fakeChecker)
		bubble(t, nil, checks.use, func(t *testing.T, h *harness) {
			checks.set("blue", status)
			h.claimant("blue", "", "SERVICE_CHECK_TTL=30s")
			h.claimant("green", "", "SERVICE_CHECK_TTL=30s")
			testutil.Equal(t, cmp.Or(h.wantHolder("green").Checks[0].Status, berth.StatusCritical), status)
		})
	}
}

func TestHandover_RestartKeepsTheHolder(t *testing.T) {
	dir := t.TempDir()
	saved := func(c *registrator.Config) { c.DataDir = dir }
	bubble(t, nil, saved, func(t *testing.T, h *harness) {
		h.claimant("replaced", "healthy")
		holder := h.claimant("holder", "healthy")
		waiting := h.claimant("waiting", "starting")
		h.end()
		release := h.eng.HangInspect(holder)
		h = startHarness(t, h.eng, saved)
		defer h.end()
		h.web("unrelated", "1001")
		h.wantHolder("holder")
		release()
		h.wantHolder("holder")
		h.eng.SetHealth(waiting, "healthy", "")
		h.wantHolder("waiting")
	})
}
