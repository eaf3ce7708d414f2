package registrator_test

import (
	"reflect"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestFlapping_CountsOnlyRestartsThatNobodyAskedFor(t *testing.T) {
	for name, x := range map[string]struct {
		end    func(h *harness, id string)
		damped bool
	}{
		"docker stop":             {end: func(h *harness, id string) { h.eng.Stop(id) }},
		"docker kill":             {end: func(h *harness, id string) { h.eng.Kill(id, 9); h.eng.Die(id, 137, false) }},
		"exit 1 at a stop signal": {end: func(h *harness, id string) { h.eng.Kill(id, 15); h.eng.Die(id, 1, false) }},
		"a job that is done":      {end: func(h *harness, id string) { h.eng.Die(id, 0, false) }},
		"restart policy":          {func(h *harness, id string) { h.eng.Die(id, 1, true) }, true},
		"restart policy, exit 0":  {func(h *harness, id string) { h.eng.Die(id, 0, true) }, true},
		"crash under systemd":     {func(h *harness, id string) { h.eng.Die(id, 1, false) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			for _, stopped := range []time.Duration{0, 100 * time.Millisecond} { // without and with an inspect between
				bubble(t, nil, nil, func(t *testing.T, h *harness) {
					id := h.web("web", "1000")
					h.pass(time.Second)
					for range 6 {
						x.end(h, id)
						time.Sleep(stopped)
						h.eng.Start(id)
						h.pass(time.Second)
					}
					testutil.Equal(t, h.explain("web").Reason == "flapping", x.damped)
				})
			}
		})
	}
}

func TestFlapping_FollowsTheContainerUntilSomebodyRestartsIt(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		id := h.web("web", "1000")
		for range 8 {
			h.pass(time.Second)
			h.eng.Die(id, 1, true)
			h.eng.Start(id)
		}
		h.eng.Rename(id, "old")
		h.web("web", "1001")
		h.pass(time.Second)
		testutil.Equal(t, h.explain("old").Reason, "flapping")
		h.want("the successor starts afresh", sid("web"))
		h.eng.Stop(id)
		h.eng.Start(id)
		h.pass(time.Second)
		h.want("the cause was repaired", sid("web"), sid("old"))
	})
}

// The proxy would keep the route, but a request has nothing to wake: the engine starts the container by itself.
func TestFlapping_AContainerThatARequestCanWake(t *testing.T) {
	for _, label := range []string{"caddy=" + wikiName, wakeLabel} {
		withProofs(t, func(h *proofHost) {
			h.caddy(scanVariable + "true")
			wiki := h.app("wiki", label, wikiRule)
			h.is(time.Minute, taken)
			for crashes := range 8 {
				h.eng.Die(wiki, 1, true)
				h.pass(500 * time.Millisecond)
				between := h.definition("wiki:" + wikiName)
				h.eng.Start(wiki)
				h.pass(500 * time.Millisecond)
				if crashes > 3 && !reflect.DeepEqual(between, h.definition("wiki:"+wikiName)) {
					h.t.Errorf("%s: start %d writes to the catalog", label, crashes)
				}
			}
			h.eng.Stop(wiki)
			h.is(time.Minute, taken+", held")
		})
	}
}
