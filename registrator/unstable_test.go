package registrator_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/registrator"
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
		"longest back-off": {crash(61*time.Second, 2*time.Second), 3},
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
				testutil.Equal(t, h.log.shown.Load(), lines+1)
			})
		})
	}
}

func TestUnstable_WhatTheNextAgentFinds(t *testing.T) {
	const crashed = "web [web] exited with code 1 x"
	unverified := []string{sid("web") + " critical/failed repeatedly before the agent's restart"}
	for name, c := range map[string]struct {
		do      func(h *harness, id string)
		want    []string
		crashes string
	}{
		"crashed":    {func(h *harness, id string) { h.eng.Die(id, 1, true) }, unverified, crashed + "3 running"},
		"dismissed":  {func(h *harness, id string) { h.reg.DismissCrash(id) }, unverified, ""},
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
