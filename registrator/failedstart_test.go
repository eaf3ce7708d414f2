package registrator_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

func TestFailedStart_OpensAndCloses(t *testing.T) {
	const text, failed = "port is\nalready allocated", "pay [pay] could not be started: port is already allocated x1"
	fail := func(h *harness, id string) {
		h.eng.FailStart(id, text)
		h.pass(3 * time.Second)
	}
	replace := func(h *harness) {
		h.web("pay-2", "81", func(c *enginetest.Container) { c.Labels["SERVICE_NAME"] = "pay" })
	}
	for name, c := range map[string]struct {
		do   func(h *harness, id string)
		want string
	}{
		"only created":       {func(*harness, string) {}, ""},
		"at once":            {fail, failed},
		"after a long wait":  {func(h *harness, id string) { h.pass(time.Hour); fail(h, id) }, failed},
		"started afterwards": {func(h *harness, id string) { fail(h, id); h.eng.Start(id) }, ""},
		"removed":            {func(h *harness, id string) { fail(h, id); h.eng.Remove(id) }, ""},
		"dismissed":          {func(h *harness, id string) { fail(h, id); h.reg.DismissCrash(id) }, ""},
		"replaced":           {func(h *harness, id string) { fail(h, id); replace(h) }, ""},
		"replaced before berth looks": {func(h *harness, id string) {
			h.eng.FailStart(id, text)
			h.pass(time.Second)
			replace(h)
		}, ""},
		"after a stop": {func(h *harness, id string) {
			h.eng.Start(id)
			h.pass(time.Second)
			h.eng.Stop(id)
			h.pass(time.Second)
			fail(h, id)
		}, failed},
		"by the restart policy, after a crash": {func(h *harness, id string) {
			h.eng.Start(id)
			h.pass(time.Second)
			h.eng.Die(id, 1, true)
			h.pass(time.Second)
			fail(h, id)
		}, failed},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, nil, nil, func(t *testing.T, h *harness) {
				c.do(h, h.eng.Create(webContainer("pay", "80")))
				h.pass(12 * time.Minute) // with two inspects of all
				testutil.Equal(t, h.crashes(), c.want)
			})
		})
	}
}

func TestFailedStart_OnlyOfServices(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		h.eng.FailStart(h.eng.Create(enginetest.Container{Name: "tool"}), "no such file")
		h.eng.FailStart(h.eng.Create(webContainer("pay", "80")), "no such file")
		h.pass(3 * time.Second)
		testutil.Equal(t, h.crashes(), "pay [pay] could not be started: no such file x1")
	})
}

// A shutdown stops the containers first, so docker.json has none of them.
func TestFailedStart_AtBoot(t *testing.T) {
	dir := t.TempDir()
	withDir := func(c *registrator.Config) { c.DataDir = dir }
	bubble(t, nil, withDir, func(t *testing.T, h *harness) {
		always := func(c *enginetest.Container) { c.Restart = "always" }
		lost, returns, old := h.web("lost", "80", always), h.web("returns", "81", always), h.web("old", "82")
		h.pass(5 * time.Second)
		for _, id := range []string{lost, returns, old} {
			h.eng.Stop(id)
		}
		h.pass(time.Minute)
		h.end()
		h.eng.FailStart(lost, "no such volume")
		h.eng.FailStart(old, "an error of long ago")
		h.eng.Start(returns)
		h.pass(time.Minute)
		startAgent := func(want string, dismiss ...string) {
			t.Helper()
			h = startHarness(t, h.eng, withDir)
			defer h.end()
			h.pass(5 * time.Second)
			testutil.Equal(t, h.crashes(), want)
			for _, id := range dismiss {
				h.reg.DismissCrash(id)
			}
		}
		const want = "lost [lost] could not be started: no such volume x1"
		startAgent(want)
		startAgent(want, lost)
		startAgent("")
		h.eng.FailStart(lost, "port is taken")
		startAgent("lost [lost] could not be started: port is taken x1")
	})
}

func TestFailedStart_StoppedContainersAreReadOnce(t *testing.T) {
	unreadable := func(e *enginetest.Engine) {
		id := e.Run(webContainer("old", "80"))
		e.Stop(id)
		e.FailInspect(id, 500)
		time.Sleep(time.Hour) // until its events are not repeated
	}
	bubble(t, unreadable, nil, func(t *testing.T, h *harness) {
		h.pass(10 * time.Minute)
		testutil.Equal(t, h.eng.Requests("inspect"), 1)
	})
}

func TestFailedStart_StoredFormatOpens(t *testing.T) {
	dir := t.TempDir()
	fixture, err := os.ReadFile("testdata/docker-failed-start-v1.json")
	testutil.NoError(t, err)
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "docker.json"), fixture, 0o600))
	exists := func(e *enginetest.Engine) {
		e.Create(enginetest.Container{Name: "db-1", ID: "7a9be35d1f0c7a9be35d1f0c7a9be35d1f0c7a9be35d1f0c7a9be35d1f0c7a9b"})
		e.Create(enginetest.Container{Name: "db-2", ID: "0c7a9be35d1f0c7a9be35d1f0c7a9be35d1f0c7a9be35d1f0c7a9be35d1f0c7a"})
	}
	bubble(t, exists, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
		h.pass(time.Minute)
		testutil.Equal(t, h.crashes(), "db-1 [db] could not be started: port is already allocated x1")
		testutil.Equal(t, len(h.reg.Crashes()[0].NotReplacedBy), 1)
	})
}

func TestStopped_AreNotInspectedForEver(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		started, failed, tool := h.web("started", "80"), h.web("failed", "81"), h.eng.Run(enginetest.Container{})
		kept := h.web("kept", "82", func(c *enginetest.Container) { c.Labels["SERVICE_DEREGISTER"] = "never" })
		created := h.eng.Create(webContainer("created", "83"))
		h.pass(time.Second)
		for _, id := range []string{started, failed, tool, kept} {
			h.eng.Die(id, 0, false)
		}
		h.pass(3 * time.Hour)
		inspects := h.eng.Requests("inspect")
		h.pass(time.Hour)
		testutil.Equal(t, h.eng.Requests("inspect"), inspects)

		h.eng.Silence(true)
		h.eng.Start(started)
		h.eng.FailStart(failed, "no such volume")
		for _, id := range []string{tool, kept, created} {
			h.eng.Vanish(id)
		}
		h.pass(6 * time.Minute)
		h.want("without events", sid("started"))
		testutil.Equal(t, len(h.reg.Explain("")), 2)
		testutil.Equal(t, h.crashes(), "failed [failed] could not be started: no such volume x1")
	})
}

func TestFailedStart_LongAfterAStopWithAnExitCode(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		var id string
		for i := range 40 {
			id = h.web(fmt.Sprint("pay", i), "80")
			h.pass(time.Second)
			h.eng.Die(id, 143, false)
		}
		h.pass(3 * time.Hour)
		inspects := h.eng.Requests("inspect")
		h.eng.FailStart(id, "port is taken")
		h.pass(10 * time.Hour)
		testutil.Equal(t, h.crashes(), "pay39 [pay39] could not be started: port is taken x1")
		testutil.Equal(t, h.eng.Requests("inspect")-inspects, 120*16)
	})
}
