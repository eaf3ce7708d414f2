package registrator_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth"
	"berth/internal/domains"
	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

// afterKill ends the agent, and starts one with the files that kill -9 would have left.
func (h *harness) afterKill(dir string) *harness {
	left := h.t.TempDir()
	testutil.NoError(h.t, os.CopyFS(left, os.DirFS(dir)))
	h.end()
	return startHarness(h.t, h.eng, func(c *registrator.Config) { c.DataDir = left })
}

func TestUnstable_LetsDiskAndLogRest(t *testing.T) {
	crash := func(backOff, run time.Duration) func(*harness, string) {
		return func(h *harness, id string) {
			h.crashAndRestart(id, backOff)
			h.pass(run)
		}
	}
	for name, c := range map[string]struct {
		round func(h *harness, id string)
		sets  int // in each round
	}{
		"crash every 5 s":  {crash(time.Second, 4*time.Second), 0},
		"crash every 11 s": {crash(time.Second, 10*time.Second), 2},
		"longest back-off": {crash(61*time.Second, 2*time.Second), 2},
		"flapping": {func(h *harness, id string) {
			for _, status := range []string{"unhealthy", "healthy"} {
				h.eng.SetHealth(id, status, time.Now().String())
				h.pass(5 * time.Second)
			}
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			bubble(t, nil, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
				id := h.web("web", "1000")
				h.pass(time.Second)
				tenRounds := func() (written time.Time, lines int64, sets int) {
					before := h.rec.count()
					for range 10 {
						c.round(h, id)
					}
					file, err := os.Stat(filepath.Join(dir, "docker.json"))
					testutil.NoError(t, err)
					return file.ModTime(), h.log.shown.Load(), h.rec.count() - before
				}
				written, lines, _ := tenRounds()
				testutil.Equal(t, fmt.Sprint(tenRounds()), fmt.Sprint(written, lines, 10*c.sets))
				h.pass(4 * time.Minute)
				testutil.Equal(t, h.log.shown.Load(), lines)
			})
		})
	}
}

func TestUnstable_WhatTheNextAgentFinds(t *testing.T) {
	const crashed = "web [web] exited with code 1 x"
	for name, c := range map[string]struct {
		do      func(h *harness, id string)
		want    []string
		crashes string
	}{
		"crashed": {func(h *harness, id string) { h.eng.Die(id, 1, true) },
			[]string{sid("web") + " critical/restarting too often"}, crashed + "7"},
		"dismissed":  {func(h *harness, id string) { h.reg.DismissCrash(id) }, []string{sid("web")}, ""},
		"stopped":    {func(h *harness, id string) { h.eng.Stop(id) }, nil, ""},
		"removed":    {func(h *harness, id string) { h.eng.Remove(id) }, nil, ""},
		"recovered":  {func(h *harness, _ string) { h.pass(3 * time.Minute) }, []string{sid("web")}, crashed + "6 running"},
		"clean stop": {func(h *harness, _ string) { h.end() }, []string{sid("web")}, crashed + "6 running"},
		"draining": {func(h *harness, id string) { h.eng.Kill(id, 15) },
			[]string{sid("web") + " critical/" + berth.OutputStopping}, crashed + "6 running"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			bubble(t, nil, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
				id := h.web("web", "1000")
				h.pass(time.Second)
				for range 6 {
					h.crashAndRestart(id, time.Second)
					h.pass(12 * time.Second)
				}
				c.do(h, id)
				h.pass(1100 * time.Millisecond)
				h.eng.Down()
				h = h.afterKill(dir)
				defer h.end()
				h.want("without the engine", c.want...)
				testutil.Equal(t, h.crashes(), c.crashes)
			})
		})
	}
}

func TestLoop_LeavesDockerJSONAlone(t *testing.T) {
	newContainer := func(h *harness, name string, code int) {
		id := h.web(name, "1000", func(c *enginetest.Container) { c.AutoRemove, c.Labels["SERVICE_NAME"] = true, "web" })
		h.pass(10 * time.Second)
		h.eng.Die(id, code, false)
	}
	for name, round := range map[string]func(h *harness, proxy string){
		"one name":    func(h *harness, _ string) { newContainer(h, "web", 1) },
		"new names":   func(h *harness, _ string) { newContainer(h, fmt.Sprint("web", time.Now().Unix()), 1) },
		"clean exits": func(h *harness, _ string) { newContainer(h, "web", 0) },
		"proxy":       func(h *harness, proxy string) { h.crashAndRestart(proxy, 2*time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			config := func(c *registrator.Config) {
				c.DataDir, c.Domains = dir, func() ([]domains.Domain, bool) { return proxiedDomain, true }
			}
			bubble(t, nil, config, func(t *testing.T, h *harness) {
				proxy, removed := h.eng.Run(proxyContainer), h.web("removed", "1001")
				h.eng.Run(wikiContainer)
				tenRounds := func() time.Time {
					for range 10 {
						round(h, proxy)
						h.pass(10 * time.Second)
					}
					file, err := os.Stat(filepath.Join(dir, "docker.json"))
					testutil.NoError(t, err)
					return file.ModTime()
				}
				written := tenRounds()
				testutil.Equal(t, tenRounds(), written)

				h.eng.Remove(removed)
				h.web("added", "1002")
				h.pass(time.Minute)
				instances, crashes := h.rec.describe(), h.crashes()
				h.eng.Down()
				h = h.afterKill(dir)
				defer h.end()
				h.want("without the engine", instances...)
				testutil.Equal(t, h.crashes(), crashes)
			})
		})
	}
}

// loopUntilUnsynced returns a container whose latest crashes are only in docker-recent.json.
func (h *harness) loopUntilUnsynced() string {
	id := h.web("web", "1000")
	for range 10 {
		h.pass(30 * time.Second)
		h.crashAndRestart(id, 2*time.Second)
	}
	h.pass(2 * time.Second)
	return id
}

// The agent ends a deregistration when the instance has another owner.
func TestLoop_NextAgentHasTheLatestOwner(t *testing.T) {
	dir := t.TempDir()
	bubble(t, nil, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
		h.loopUntilUnsynced()
		h.eng.Down()
		next := h.afterKill(dir)
		next.end()
		testutil.Equal(t, next.rec.last[sid("web")].Meta[berth.MetaOwner], h.rec.last[sid("web")].Meta[berth.MetaOwner])
	})
}

func TestLoop_PowerCut(t *testing.T) {
	const synced = "web [web] exited with code 1 x4"
	for name, c := range map[string]struct {
		left    func(recent []byte) []byte
		dismiss bool
		want    string
	}{
		"empty":     {func([]byte) []byte { return nil }, false, synced},
		"torn":      {func(b []byte) []byte { return bytes.Replace(b, []byte(`"Count":10`), []byte(`"Count":19`), 1) }, false, synced},
		"dismissed": {bytes.Clone, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			bubble(t, nil, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
				id, file := h.loopUntilUnsynced(), filepath.Join(dir, "docker-recent.json")
				recent, err := os.ReadFile(file)
				testutil.NoError(t, err)
				if c.dismiss {
					h.reg.DismissCrash(id)
					h.pass(2 * time.Second)
				}
				testutil.NoError(t, os.WriteFile(file, c.left(recent), 0o600))
				h.eng.Down()
				h = h.afterKill(dir)
				defer h.end()
				testutil.Equal(t, h.crashes(), c.want)
			})
		})
	}
}

func TestLoop_RunsTooShortForAnInspect(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		id := h.web("web", "1000")
		h.pass(time.Second)
		for range 5 {
			h.eng.Change(id, func(c *enginetest.Container) { c.StartedAt, c.Restarting = time.Now(), false })
			h.eng.Die(id, 1, true)
			h.pass(45 * time.Second)
			h.want("in back-off", sid("web")+" critical/restarting")
		}
	})
}
