package notify

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

var (
	shopDown = problems.KindServiceDown.New(problems.Problem{Service: "Shop", Nodes: []string{"x"}, Down: []string{"Shop"}}, "shop")
	shopWorn = problems.KindServiceDegraded.New(problems.Problem{Service: "Shop"}, "shop")
)

func silent(node string, down ...string) problems.Problem {
	return problems.KindHostSilent.New(problems.Problem{Node: node, Down: down}, node)
}

func (d *datacenter) deployShop(n int) {
	d.services = problems.ServiceStates{"shop": {Serves: true, Deployed: []string{fmt.Sprint(n)}}}
}

// alternate has 25 outages, and checks all that is sent meanwhile.
func (d *datacenter) alternate(down, up int, want string, outage func(int) problems.Problem, between ...problems.Problem) {
	d.t.Helper()
	d.sent = nil
	for i := range 25 {
		d.pass(down, outage(i))
		d.pass(up, between...)
	}
	testutil.Equal(d.t, strings.Join(d.sent, ", "), want)
}

func always(p problems.Problem) func(int) problems.Problem {
	return func(int) problems.Problem { return p }
}

func TestFlapping_OpensOnceAndClosesAfterACalm(t *testing.T) {
	for kind, outage := range map[string]func(int) problems.Problem{
		"service-down": always(shopDown),
		"host-silent":  always(silent("c")),
		"no-leader":    always(noLeader),
		"crash": func(i int) problems.Problem {
			return problems.KindCrash.New(problems.Problem{Node: "c", Container: "shop-1", Service: "shop"}, fmt.Sprint(i))
		},
	} {
		simulate(t, func(d *datacenter) {
			d.deployShop(1)
			if kind == "no-leader" {
				d.agents = map[string]*Notifier{"a": d.agents["a"]}
			}
			d.alternate(20, 10, "a opened "+kind, outage)
			d.hold(280, "")
			d.hold(60, "a closed "+kind)
			d.hold(40, "a opened "+kind, outage(99))
			d.hold(32, "a closed "+kind)
		})
	}
}

func TestFlapping_DatesFromTheFirstOutage(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.deployShop(1)
		p, began := shopDown, time.Now()
		d.alternate(20, 10, "a opened service-down", func(int) problems.Problem { p.Since = time.Now(); return p })
		testutil.Equal(t, d.agents["a"].Ledger()[p.ID].Problem.Since.Sub(began), time.Duration(0))
	})
}

func TestFlapping_LongOutagesAreNoStorm(t *testing.T) {
	for _, up := range []int{60, 400} {
		simulate(t, func(d *datacenter) {
			d.deployShop(1)
			d.alternate(60, up, strings.Repeat("a opened service-down, a closed service-down, ", 2)+"a opened service-down", always(shopDown))
			d.hold(600, "a closed service-down")
		})
	}
}

func TestFlapping_BetweenDegradedAndDown(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.deployShop(1)
		d.hold(40, "a opened service-degraded", shopWorn)
		d.alternate(20, 10, "a opened service-down", always(shopDown), shopWorn)
		d.hold(400, "a opened service-degraded", shopWorn)
	})
}

func TestFlapping_RedeploysAreQuiet(t *testing.T) {
	for _, outagesEach := range []int{1, 2} {
		simulate(t, func(d *datacenter) {
			d.alternate(20, 10, "", func(i int) problems.Problem { d.deployShop(1 + i/outagesEach); return shopDown })
		})
	}
}

func TestFlapping_OfTheSender(t *testing.T) {
	simulate(t, func(d *datacenter) {
		for range 10 {
			delete(d.agents, "a")
			d.pass(20, silent("a"))
			d.start("a")
			d.pass(60)
		}
		testutil.Equal(t, d.sent, []string{"b opened host-silent"})
		d.hold(300, "a closed host-silent")
	})
}

func (d *datacenter) lastState(p problems.Problem) string {
	e := d.agents["a"].Ledger()[p.ID]
	return fmt.Sprint(e.state(), e.Gone)
}

func TestClosing_GoneIsNotRecovered(t *testing.T) {
	for _, p := range []problems.Problem{shopDown, silent("c", "Shop")} {
		opened, closed := "a opened "+string(p.Kind), "a closed "+string(p.Kind)
		simulate(t, func(d *datacenter) {
			d.services = problems.ServiceStates{}
			d.hold(40, opened, p)
			d.hold(120, "") // A boot has deregistered it.
			d.deployShop(1)
			d.hold(32, closed)
			testutil.Equal(t, d.lastState(p), "resolved[]")

			d.hold(40, opened, p)
			clear(d.services)
			d.hold(1000, closed)
			testutil.Equal(t, d.lastState(p), "gone[Shop]")
			d.deployShop(2)
			d.hold(1000, closed)
			testutil.Equal(t, d.lastState(p), "resolved[]")
		})
	}
}

func TestClosing_AwaitsTheHostOfAService(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.services = problems.ServiceStates{}
		d.hold(40, "a opened service-down", shopDown)
		d.left = "x"
		d.hold(14*60, "")
		d.hold(7*60, "a closed service-down")
	})
}

func TestClosing_ARemovedHostIsGone(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.hold(40, "a opened host-silent", silent("x", "shop"))
		d.hold(50, "a closed host-silent")
		testutil.Equal(t, d.lastState(silent("x")), "gone[x]")
	})
}

func TestLedger_StoresFlappingAndGone(t *testing.T) {
	fixture, err := os.ReadFile("testdata/notified-v1-outcomes.json")
	testutil.NoError(t, err)
	simulate(t, func(d *datacenter) {
		testutil.NoError(t, os.WriteFile(filepath.Join(d.dir, "a"), fixture, 0o600))
		d.start("a")
		testutil.Equal(t, d.lastState(dbDown), "gone[db]")
		testutil.Equal(t, d.agents["a"].Ledger()["pay"].Flapping, true)
	})
}

// A watchdog ends each outage with a restart, during which the instance is not registered.
func TestFlapping_RestartsAreNoRedeploys(t *testing.T) {
	simulate(t, func(d *datacenter) {
		for range 5 {
			d.deployShop(1)
			d.pass(20, shopDown)
			clear(d.services)
			d.pass(10)
		}
		testutil.Equal(t, d.sent, []string{"a opened service-down"})
	})
}

func TestFlapping_ACrashLoopStaysCritical(t *testing.T) {
	restarted := problems.KindCrash.New(problems.Problem{Node: "c", Container: "shop-1"}, "1")
	down := restarted
	down.Severity = problems.Critical
	simulate(t, func(d *datacenter) {
		d.hold(20, "", restarted)
		d.hold(20, "a opened crash", down)
		d.pass(20, restarted)
		d.alternate(2, 20, "", always(down), restarted)
	})
}

func TestFlapping_ForgetsReplacedInstances(t *testing.T) {
	all, now := flaps{}, time.Now()
	for i := range 1000 {
		services := func() (problems.ServiceStates, error) {
			return problems.ServiceStates{"shop": {Deployed: []string{fmt.Sprint(i)}}}, nil
		}
		now = now.Add(10 * time.Minute)
		all.see(shopDown, now, time.Minute, services)
		all.endUnseen(now.Add(time.Second), time.Minute, services)
	}
	if n := len(all[flapKey{shopDown.ID, shopDown.Severity, shopDown.Kind}].deployed); n > 10 {
		t.Errorf("%d instances are remembered", n)
	}
}

func TestFlapping_GivesWayToAnOutageThatLasts(t *testing.T) {
	for _, p := range []problems.Problem{shopDown, silent("c")} {
		for _, newSender := range []bool{false, true} {
			opened, closed := "a opened "+string(p.Kind), "a closed "+string(p.Kind)
			simulate(t, func(d *datacenter) {
				d.deployShop(1)
				d.alternate(15, 10, opened, always(p))
				d.hold(185, "")
				if newSender {
					d.start("a")
				} else {
					d.hold(55, "", p)
				}
				d.hold(35, opened, p)
				testutil.Equal(t, d.agents["a"].Ledger()[p.ID].Flapping, false)
				d.hold(3600, "", p)
				d.hold(32, closed)
			})
		}
	}
}

// The receiver then never hears of the flapping, and its notification is of an outage that is long over.
func TestFlapping_BeginsWhileTheProblemIsOpen(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.deployShop(1)
		d.hold(40, "a opened service-down", shopDown)
		d.hold(10, "")
		d.alternate(15, 10, "", always(shopDown))
		d.hold(120, "a opened service-down", shopDown)
	})
}

func TestFlapping_OfAWarningGivesWayToALastingOutage(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.deployShop(1)
		d.alternate(15, 10, "a opened service-degraded", always(shopWorn))
		d.hold(90, "a opened service-down", shopDown)
		d.hold(32, "a closed service-down")
	})
}

func TestFlapping_OfAHostThatGossipThenForgets(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.alternate(15, 10, "a opened host-silent", always(silent("c")))
		d.hold(400, "a opened host-missing", problems.KindHostMissing.New(problems.Problem{Node: "c"}, "c"))
	})
}

func TestFlapping_StandsInTitlesAndSummaries(t *testing.T) {
	for _, flapping := range []bool{true, false} {
		e := Event{Event: Opened, Problem: shopDown, Flapping: flapping}
		for _, text := range []string{e.title(), summary{e}.details()} {
			testutil.Equal(t, strings.Contains(text, shopDown.What+" (flapping)"), flapping)
		}
	}
}
