package registrator_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

func (h *harness) crashes() string {
	var lines []string
	for _, c := range h.reg.Crashes() {
		line := fmt.Sprintf("%s %v %s x%d", c.Container, c.Services, c.Cause(), c.Count)
		if c.Running {
			line += " running"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

func TestCrash_OpensAndCloses(t *testing.T) {
	const crashed = "pay [pay] exited with code 1 x1"
	emit := func(h *harness, id, action string, attrs map[string]string) {
		h.eng.Emit(enginetest.Event{Type: "container", Action: action, ID: id, Attributes: attrs})
	}
	die := func(h *harness, id string, code int, restarting bool) {
		h.eng.Die(id, code, restarting)
		h.pass(5 * time.Second)
	}
	loop := func(code int) func(*harness, string) {
		return func(h *harness, id string) {
			for range 3 {
				die(h, id, code, true)
				h.eng.Start(id)
				h.pass(time.Second)
			}
			die(h, id, code, true)
		}
	}
	for name, c := range map[string]struct {
		do   func(h *harness, id string)
		want string
	}{
		"exit 1":         {func(h *harness, id string) { die(h, id, 1, false) }, crashed},
		"exit 0":         {func(h *harness, id string) { die(h, id, 0, false) }, ""},
		"docker stop":    {func(h *harness, id string) { h.eng.Stop(id) }, ""},
		"docker rm -f":   {func(h *harness, id string) { h.eng.Remove(id) }, ""},
		"docker kill":    {func(h *harness, id string) { h.eng.Kill(id, 9); die(h, id, 137, false) }, ""},
		"stop, exit 1":   {func(h *harness, id string) { h.eng.Kill(id, 15); die(h, id, 1, false) }, ""},
		"reload, exit 1": {func(h *harness, id string) { h.eng.Kill(id, 1); die(h, id, 1, false) }, crashed},
		"kill -9 of its process": {
			func(h *harness, id string) { die(h, id, 137, false) }, "pay [pay] exited with code 137 x1"},
		"OOM": {func(h *harness, id string) {
			emit(h, id, "oom", nil)
			die(h, id, 137, false)
		}, "pay [pay] was killed for lack of memory (OOM), exit code 137 x1"},
		"the OOM's event comes last": {func(h *harness, id string) {
			h.eng.Die(id, 137, false)
			h.pass(50 * time.Millisecond)
			emit(h, id, "oom", nil)
		}, "pay [pay] was killed for lack of memory (OOM), exit code 137 x1"},
		"renamed": {func(h *harness, id string) {
			die(h, id, 1, false)
			h.eng.Rename(id, "old")
		}, "old [pay] exited with code 1 x1"},
		"the stop signal's event comes last": {func(h *harness, id string) {
			h.eng.Die(id, 1, false)
			h.pass(50 * time.Millisecond)
			emit(h, id, "kill", map[string]string{"signal": "15"})
		}, ""},
		"crash after docker restart": {func(h *harness, id string) {
			h.eng.Stop(id)
			h.pass(time.Second)
			h.eng.Start(id)
			h.pass(time.Second)
			die(h, id, 1, false)
		}, crashed},
		"removed":   {func(h *harness, id string) { die(h, id, 1, false); h.eng.Remove(id) }, ""},
		"started":   {func(h *harness, id string) { die(h, id, 1, false); h.eng.Start(id) }, ""},
		"dismissed": {func(h *harness, id string) { die(h, id, 1, false); h.reg.DismissCrash(id) }, ""},
		"replaced": {func(h *harness, id string) {
			die(h, id, 1, false)
			h.web("pay-2", "81", func(c *enginetest.Container) { c.Labels["SERVICE_NAME"] = "pay" })
		}, ""},
		"another service starts": {func(h *harness, id string) { die(h, id, 1, false); h.web("db", "81") }, crashed},
		"an older replica restarts": {func(h *harness, id string) {
			other := h.web("pay-2", "81", func(c *enginetest.Container) { c.Labels["SERVICE_NAME"] = "pay" })
			h.pass(time.Second)
			die(h, id, 1, false)
			h.eng.Stop(other)
			h.pass(time.Second)
			h.eng.Start(other)
		}, crashed},
		"restart policy": {func(h *harness, id string) {
			for range 2 {
				die(h, id, 1, true)
				h.eng.Start(id)
				h.pass(time.Second)
			}
		}, "pay [pay] exited with code 1 x2 running"},
		"restart loop with exit 0":   {loop(0), "pay [pay] exited with code 0 right after each start, or before it was healthy x1"},
		"restart loop with exit 130": {loop(130), "pay [pay] exited with code 130 right after each start, or before it was healthy x1"},
		"restart loop with exit 143": {loop(143), "pay [pay] exited with code 143 right after each start, or before it was healthy x1"},
		"restart policy, then it stays up": {func(h *harness, id string) {
			die(h, id, 1, true)
			h.eng.Start(id)
			h.pass(11 * time.Minute)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, nil, nil, func(t *testing.T, h *harness) {
				id := h.web("pay", "80")
				h.pass(time.Second)
				c.do(h, id)
				h.pass(time.Minute)
				testutil.Equal(t, h.crashes(), c.want)
			})
		})
	}
}

func TestCrash_ALoopThatNeverBecomesHealthy(t *testing.T) {
	for runs, want := range map[string]string{
		"starting starting starting starting":         "pay [pay] exited with code 0 right after each start, or before it was healthy x1 running",
		"starting starting healthy starting starting": "",
		"healthy healthy healthy healthy":             "",
	} {
		bubble(t, nil, nil, func(t *testing.T, h *harness) {
			id := h.web("pay", "80", func(c *enginetest.Container) { c.Health, c.Labels["SERVICE_NAME"] = "starting", "pay" })
			unlabelled := h.web("job", "81", func(c *enginetest.Container) { c.Health, c.Labels = "starting", nil })
			for status := range strings.FieldsSeq(runs) {
				h.eng.SetHealth(id, status, "")
				h.pass(25 * time.Second)
				release := h.eng.HangInspect(id) // the die event alone deregisters it
				h.eng.Die(id, 0, true)
				h.eng.Die(unlabelled, 0, true)
				h.pass(3 * time.Second)
				release()
				h.pass(100 * time.Millisecond)
				h.eng.Start(id)
				h.eng.Start(unlabelled)
			}
			h.pass(time.Second)
			testutil.Equal(t, h.crashes(), want)
		})
	}
}

func TestCrash_OneContainerReplacesOne(t *testing.T) {
	dir := t.TempDir()
	withDir := func(c *registrator.Config) { c.DataDir = dir }
	bubble(t, nil, withDir, func(t *testing.T, h *harness) {
		ports := 80
		replica := func(name string) string {
			ports++
			id := h.web(name, fmt.Sprint(ports), func(c *enginetest.Container) {
				c.Labels["SERVICE_NAME"], c.AutoRemove = "api", name != "b" // --rm frees the name
			})
			h.pass(time.Second)
			return id
		}
		open := func(want ...string) {
			t.Helper()
			var names []string
			for _, c := range h.reg.Crashes() {
				names = append(names, c.Container)
			}
			testutil.Equal(t, names, want)
		}
		for _, id := range []string{replica("a1"), replica("a2"), replica("a3")} {
			h.eng.Die(id, 1, false)
			h.pass(time.Second)
		}
		replica("a3")
		open("a1", "a2")
		b := replica("b")
		open("a2")
		h.eng.Stop(b)
		h.pass(time.Second)
		h.eng.Start(b)
		h.pass(5 * time.Second)
		h.end()
		h = startHarness(t, h.eng, withDir)
		defer h.end()
		h.pass(time.Minute)
		open("a2")
		replica("c")
		open()
	})
}

func TestCrash_RemovedAndRunAgainReplacesOnlyItself(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		api := func(c *enginetest.Container) { c.Labels["SERVICE_NAME"] = "api" }
		first, second := h.web("a1", "81", api), h.web("a2", "82", api)
		h.pass(time.Second)
		h.eng.Die(first, 1, false)
		h.eng.Die(second, 1, false)
		h.pass(time.Second)
		h.eng.Remove(first)
		h.pass(time.Second)
		h.web("a1", "81", api)
		h.pass(time.Minute)
		testutil.Equal(t, h.crashes(), "a2 [api] exited with code 1 x1")
	})
}

func TestCrash_WhichContainersCount(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		autoRemoved := h.web("pay", "80", func(c *enginetest.Container) { c.AutoRemove = true })
		tool := h.eng.Run(enginetest.Container{Name: "tool"})
		h.pass(time.Second)
		h.eng.Die(autoRemoved, 2, false)
		h.eng.Die(tool, 1, false)
		h.pass(time.Second)
		h.eng.Die(h.web("early", "81"), 3, false) // before the first inspect
		h.eng.Die(h.web("ignored", "82", func(c *enginetest.Container) { c.Labels["SERVICE_IGNORE"] = "true" }), 1, false)
		h.pass(time.Minute)
		testutil.Equal(t, h.crashes(), "pay [pay] exited with code 2 x1; early [early] exited with code 3 x1")
		testutil.Equal(t, h.reg.ExitCause("engine/"+autoRemoved+"/start"), "exited with code 2")
	})
}

func TestCrash_AcrossARestartOfTheAgent(t *testing.T) {
	dir := t.TempDir()
	withDir := func(c *registrator.Config) { c.DataDir = dir }
	bubble(t, nil, withDir, func(t *testing.T, h *harness) {
		ids := map[string]string{}
		for i, name := range []string{"before", "removed", "meanwhile", "stopped"} {
			ids[name] = h.web(name, fmt.Sprint(80+i))
		}
		h.pass(time.Second)
		h.eng.Die(ids["before"], 1, false)
		h.eng.Die(ids["removed"], 1, false)
		h.pass(time.Second)
		h.end()
		h.eng.Remove(ids["removed"])
		h.eng.Die(ids["meanwhile"], 2, false)
		h.eng.Die(ids["stopped"], 137, false) // nobody saw whether it was asked to
		h.pass(time.Minute)
		h = startHarness(t, h.eng, withDir)
		defer h.end()
		h.pass(time.Minute)
		testutil.Equal(t, h.crashes(),
			"before [before] exited with code 1 x1; meanwhile [meanwhile] exited with code 2 x1")
	})
}

func TestCrash_PowerCut(t *testing.T) {
	dir := t.TempDir()
	withDir := func(c *registrator.Config) { c.DataDir = dir }
	bubble(t, nil, withDir, func(t *testing.T, h *harness) {
		lost, returns := h.web("lost", "80"), h.web("returns", "81")
		h.pass(5 * time.Second)
		h.end()
		file := filepath.Join(dir, "docker.json")
		saved, err := os.ReadFile(file)
		testutil.NoError(t, err)
		testutil.NoError(t, os.Remove(file+".sum"))
		saved = bytes.Replace(saved, []byte(`"BootID":"`), []byte(`"BootID":"before `), 1)
		testutil.NoError(t, os.WriteFile(file, saved, 0o600))
		h.eng.Die(lost, 255, false) // what dockerd records for the containers that it finds dead
		h.eng.Die(returns, 255, false)
		h.eng.Start(returns)
		h.pass(time.Minute)
		h = startHarness(t, h.eng, withDir)
		defer h.end()
		h.pass(time.Minute)
		testutil.Equal(t, h.crashes(), "lost [lost] exited with code 255 x1")
	})
}

func TestCrash_StoredFormatOpens(t *testing.T) {
	dir := t.TempDir()
	fixture, err := os.ReadFile("testdata/docker-crashes-v1.json")
	testutil.NoError(t, err)
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "docker.json"), fixture, 0o600))
	bubble(t, nil, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
		h.pass(time.Minute)
		testutil.Equal(t, h.crashes(), "pay-1 [pay] was killed for lack of memory (OOM), exit code 137 x2")
	})
}

func TestCrash_RecentFormatOpens(t *testing.T) {
	dir := t.TempDir()
	for name, from := range map[string]string{"docker.json": "docker-crashes-v1.json", "docker-recent.json": "docker-recent-v1.json"} {
		fixture, err := os.ReadFile(filepath.Join("testdata", from))
		testutil.NoError(t, err)
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, name), fixture, 0o600))
	}
	bubble(t, nil, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
		testutil.Equal(t, h.crashes(), "pay-1 [pay] was killed for lack of memory (OOM), exit code 137 x12")
	})
}
