package registrator_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth/internal/flap"
	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

// crashLoop returns a container that has just been started again, and whose registration is delayed.
func (h *harness) crashLoop() string {
	id := h.web("web", "1000")
	for range 10 {
		h.pass(time.Second)
		h.crashAndRestart(id, time.Second)
	}
	h.pass(time.Second)
	h.want("in the loop", sid("web")+" critical/restarting too often")
	return id
}

func TestGiveWay_DockerJSONCatchesUpWithASeries(t *testing.T) {
	for name, after := range map[string]func(h *harness, looping string){
		"a pause": func(h *harness, _ string) {
			h.pass(flap.Calm)
			h.web("added", "1001")
			h.pass(2 * time.Second)
		},
		"an hour": func(h *harness, looping string) {
			h.web("added", "1001")
			for range 15 {
				h.pass(4 * time.Minute)
				h.crashAndRestart(looping, 2*time.Second)
			}
		},
		"the agent's stop": func(h *harness, _ string) {
			h.web("added", "1001")
			h.pass(2 * time.Second)
			h.end()
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			bubble(t, nil, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
				after(h, h.loopUntilUnsynced())
				testutil.NoError(t, os.RemoveAll(filepath.Join(dir, "docker-recent.json"))) // a power cut may lose it
				h.eng.Down()
				h = h.afterKill(dir)
				defer h.end()
				_, found := h.rec.get(sid("added"))
				testutil.Equal(t, found, true)
			})
		})
	}
}

func TestGiveWay_ACrashLoopEnds(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(h *harness, id string)
		want []string
	}{
		"it stays up":     {func(h *harness, _ string) { h.pass(30 * time.Second) }, []string{sid("web")}},
		"Docker gives up": {func(h *harness, id string) { h.eng.Die(id, 1, false) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, nil, nil, func(_ *testing.T, h *harness) {
				c.end(h, h.crashLoop())
				h.pass(100 * time.Millisecond)
				h.want("after the loop", c.want...)
			})
		})
	}
}

func TestGiveWay_TheGraceOfALoopEndsWithoutAStart(t *testing.T) {
	for grace, lasts := range map[time.Duration]time.Duration{time.Minute: 75 * time.Second, 30 * time.Second: 30 * time.Second} {
		bubble(t, nil, func(c *registrator.Config) { c.RestartGrace = grace }, func(t *testing.T, h *harness) {
			h.eng.Die(h.crashLoop(), 1, true)
			h.pass(lasts - time.Second)
			testutil.Equal(t, len(h.rec.describe()), 1)
			h.pass(2 * time.Second)
			h.want("after the grace")
		})
	}
}

func TestGiveWay_TheStopLogsTheLastChangeOfAFlappingInstance(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		id := h.eng.Create(webContainer("web", "1000"))
		for range flap.Changes {
			h.eng.Start(id)
			h.pass(time.Second)
			h.eng.Stop(id)
			h.pass(time.Second)
		}
		shown, removals := h.log.shown.Load(), h.log.times("deregistering")
		h.end()
		testutil.Equal(t, h.log.shown.Load(), shown+1)
		testutil.Equal(t, h.log.times("deregistering"), removals+1)
	})
}

func TestGiveWay_ADormantContainerIsFollowedFromItsNextStart(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		id := h.web("web", "1000")
		h.pass(time.Second)
		h.eng.Stop(id)
		h.pass(3 * time.Hour)
		h.eng.Start(id)
		h.pass(100 * time.Millisecond)
		h.want("started", sid("web"))

		h.eng.Die(id, 0, false)
		h.pass(time.Minute)
		h.eng.Change(id, func(c *enginetest.Container) { c.StartError = "port is taken" }) // no list shows that
		h.pass(6 * time.Minute)
		testutil.Equal(t, h.crashes(), "web [web] could not be started: port is taken x1")
	})
}

// The starts fail with the exit code unchanged, and there are more containers than one round of samples takes.
func TestGiveWay_DormantContainersThatARestartedEngineFailsToStart(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		var ids []string
		for i := range 20 {
			ids = append(ids, h.web(fmt.Sprint("pay", i), "80", func(c *enginetest.Container) { c.Restart = "always" }))
			h.pass(time.Second)
			h.eng.Die(ids[i], 143, false)
		}
		h.pass(2*time.Hour + time.Minute)
		h.eng.Down()
		for _, id := range ids {
			h.eng.FailStart(id, "no such volume")
		}
		h.eng.Up()
		h.pass(5 * time.Second)
		testutil.Equal(t, len(h.reg.Crashes()), len(ids))
	})
}

func TestGiveWay_AWakingNameEndsWithAnUnseenRemoval(t *testing.T) {
	for name, remove := range map[string]func(h *proofHost, id string){
		"without an event": func(h *proofHost, id string) {
			h.eng.Silence(true)
			h.eng.Vanish(id)
			h.pass(5 * time.Minute)
		},
		"without an agent": func(h *proofHost, id string) {
			h.end()
			h.eng.Remove(id)
			h.pass(time.Minute)
			h.restart(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProofs(t, func(h *proofHost) {
				h.proxy("proxy", "0.0.0.0", "443")
				wiki := h.app("wiki", wikiRule, "traefik.docker.allowNonRunning=true")
				h.is(time.Minute, taken)
				h.eng.Stop(wiki)
				h.is(3*time.Hour, taken+", held")
				remove(h, wiki)
				h.pass(time.Second)
				h.want("after the removal")
			})
		})
	}
}

func TestGiveWay_AWakingNameIsTriedAgain(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		h.routes.Store(usualPort, "none")
		proxy := h.proxy("proxy", "0.0.0.0", "443")
		h.app("wiki", wikiRule, "traefik.docker.allowNonRunning=true")
		h.is(40*time.Minute, "https://"+usualPort+" unserved") // the next trial is half an hour away
		h.routes.Store(usualPort, "/")
		h.eng.Stop(proxy)
		h.pass(time.Second)
		h.eng.Start(proxy)
		h.is(10*time.Second, taken)
	})
}

// The name goes back to its other address. Without one it stays, and the lapse makes that a problem.
func TestGiveWay_AProofEndsWithANewProxyThatLacksTheRoute(t *testing.T) {
	for public, want := range map[bool]string{true: "https://" + usualPort + " unserved", false: lapsed} {
		withProofs(t, func(h *proofHost) {
			h.public.Store(public)
			proxy := h.proxy("proxy", "0.0.0.0", "443")
			h.app("wiki", wikiRule)
			h.is(10*time.Minute, taken)
			h.eng.Stop(proxy)
			h.eng.Remove(proxy)
			h.routes.Store(usualPort, "none")
			h.proxy("proxy", "0.0.0.0", "443")
			h.is(20*time.Second, want)
			h.routes.Store(usualPort, "/")
			h.is(time.Minute, taken)
		})
	}
}
