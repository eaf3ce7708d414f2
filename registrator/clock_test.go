package registrator_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

const to1970 = time.Minute - 946684800*time.Second // fake time begins in 2000

// withWrongClock runs f with an engine whose clock is wrong until f calls correct, which may also restart the agent.
func withWrongClock(t *testing.T, f func(t *testing.T, h *harness, correct func())) {
	for name, off := range map[string]time.Duration{"ahead": 2 * time.Hour, "behind": -2 * time.Hour, "1970": to1970} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", restart ", restart), func(t *testing.T) {
				dir := t.TempDir()
				withDir := func(c *registrator.Config) { c.DataDir = dir }
				bubble(t, func(e *enginetest.Engine) { e.SetClock(off) }, withDir, func(t *testing.T, h *harness) {
					defer func() { h.end() }()
					f(t, h, func() {
						h.pass(5 * time.Second)
						h.eng.SetClock(0)
						if restart {
							h.end()
							*h = *startHarness(t, h.eng, withDir)
							h.pass(time.Second)
						}
					})
				})
			})
		}
	}
}

func TestClockStep_StopCountsAtTheSignal(t *testing.T) {
	withWrongClock(t, func(t *testing.T, h *harness, correct func()) {
		id := h.web("web", "1000")
		correct()
		h.eng.Kill(id, 15)
		h.pass(time.Millisecond)
		h.want("at the signal", sid("web")+" critical/"+berth.OutputStopping)
		h.eng.Die(id, 137, false)
		h.pass(time.Minute)
		h.want("stopped")
		testutil.Equal(t, h.crashes(), "")
	})
}

func TestClockStep_EarlierStopDoesNotHitTheNextRun(t *testing.T) {
	withWrongClock(t, func(t *testing.T, h *harness, correct func()) {
		id := h.web("web", "1000")
		h.pass(time.Second)
		h.eng.Stop(id)
		correct()
		h.eng.Start(id)
		h.eng.CutStreams(true)
		h.pass(5 * time.Second)
		h.want("started again", sid("web"))
		h.eng.Die(id, 1, false)
		h.pass(time.Second)
		testutil.Equal(t, h.crashes(), "web [web] exited with code 1 x1")
	})
}

func TestClockStep_CrashesAreCountedAndClosed(t *testing.T) {
	withWrongClock(t, func(t *testing.T, h *harness, correct func()) {
		again, replaced := h.web("again", "1000"), h.web("pay", "1001")
		h.pass(time.Second)
		h.eng.Die(replaced, 1, false)
		h.crashAndRestart(again, time.Second)
		correct()
		h.crashAndRestart(again, time.Second)
		h.web("pay-2", "1002", func(c *enginetest.Container) { c.Labels["SERVICE_NAME"] = "pay" })
		h.pass(9 * time.Minute)
		testutil.Equal(t, h.crashes(), "again [again] exited with code 1 x2 running")
		crash := h.reg.Crashes()[0]
		testutil.Equal(t, crash.Last.Sub(crash.Since).Round(time.Hour), time.Duration(0))
		h.pass(2 * time.Minute)
		testutil.Equal(t, h.crashes(), "")
	})
}

func TestClockStep_NewestContainerHasTheID(t *testing.T) {
	withWrongClock(t, func(t *testing.T, h *harness, correct func()) {
		shared := func(c *enginetest.Container) { c.Labels["SERVICE_ID"] = "shared" }
		h.web("old", "1000", shared)
		correct()
		h.web("new", "1001", shared)
		for _, wait := range []time.Duration{time.Second, 3 * time.Hour} {
			h.pass(wait)
			testutil.Equal(t, h.explain("new").Ports[0].Reason, "")
		}
	})
}

func TestClockStep_NetworkOwner(t *testing.T) {
	withWrongClock(t, func(t *testing.T, h *harness, correct func()) {
		join := func(name, owner string) {
			h.eng.Run(enginetest.Container{Name: name, NetworkMode: "container:" + owner, Exposed: []string{"80/tcp"},
				Labels: map[string]string{"SERVICE_80_NAME": name}})
		}
		stays, restarts := h.web("stays", "1000"), h.web("restarts", "1001")
		join("early", restarts)
		correct()
		join("late", stays)
		h.crashAndRestart(restarts, time.Second)
		for _, wait := range []time.Duration{time.Second, 3 * time.Hour} {
			h.pass(wait)
			testutil.Equal(t, h.explain("late").Detail, "")
			testutil.Equal(t, h.explain("early").Detail, "network owner restarts has restarted, this container has not")
		}
	})
}

func (h *harness) crashAndRestart(id string, backOff time.Duration) {
	h.eng.Die(id, 1, true)
	h.pass(backOff)
	h.eng.Start(id)
}

func TestClockStep_PodmanIsAskedForEventsAgain(t *testing.T) {
	bubble(t, (*enginetest.Engine).SetPodman, nil, func(t *testing.T, h *harness) {
		h.eng.SetClock(-time.Hour)
		h.pass(time.Minute)
		testutil.Equal(t, h.eng.Requests("events"), 2)
	})
}

func TestClockStep_CrashOutlastsABootIn1970(t *testing.T) {
	for _, missed := range []bool{false, true} {
		t.Run(fmt.Sprint("step missed ", missed), func(t *testing.T) {
			dir := t.TempDir()
			withDir := func(c *registrator.Config) { c.DataDir = dir }
			bubble(t, nil, withDir, func(t *testing.T, h *harness) {
				defer func() { h.end() }()
				replica := func(c *enginetest.Container) { c.Labels["SERVICE_NAME"] = "pay" }
				crashed, stopped := h.web("pay", "1000"), h.web("stopped", "1001", replica)
				h.web("running", "1002", replica)
				h.pass(time.Minute)
				h.eng.Stop(stopped)
				h.eng.Die(crashed, 1, false)
				since := time.Now()
				stillOpen := func() {
					t.Helper()
					h.pass(time.Minute)
					testutil.Equal(t, h.crashes(), "pay [pay] exited with code 1 x1")
					testutil.Equal(t, h.reg.Crashes()[0].Since.Sub(since).Round(time.Second), time.Duration(0))
				}
				stillOpen()
				h.end()
				file := filepath.Join(dir, "docker.json")
				saved, err := os.ReadFile(file)
				testutil.NoError(t, err)
				testutil.NoError(t, os.Remove(file+".sum"))
				testutil.NoError(t, os.WriteFile(file, bytes.Replace(saved, []byte(`"BootID":"`), []byte(`"BootID":"x`), 1), 0o600))

				h.eng.SetClock(to1970)
				h = startHarness(t, h.eng, withDir)
				h.pass(time.Minute)
				h.eng.SetClock(0)
				if missed {
					h.end()
					h = startHarness(t, h.eng, withDir)
				}
				stillOpen()
				h.eng.Start(stopped)
				stillOpen()
				h.web("successor", "1003", replica)
				h.pass(time.Second)
				testutil.Equal(t, h.crashes(), "")
			})
		})
	}
}
