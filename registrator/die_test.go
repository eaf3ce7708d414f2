package registrator_test

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator"
)

// The inspect does not answer: the die event alone removes the instance.
func TestDieWithoutInspect(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		id := h.web("web", "1000")
		h.pass(time.Second)
		release := h.eng.HangInspect(id)
		defer release()
		h.eng.Die(id, 0, false)
		h.pass(50 * time.Millisecond)
		h.want("critical at once", sid("web")+" critical/exited")
		h.pass(2 * time.Second)
		h.want("believed after 2 s")
	})
}

// The label hides the event's exit code. The end of the process, which a busy engine reports late, has none either.
func TestDieWithoutInspect_WaitsForAnExitCodeThatMatters(t *testing.T) {
	for mode, want := range map[string][]string{
		"always":     nil,
		"on-success": {sid("web") + " critical/exited with code 3"},
		"never":      {sid("web") + " critical/exited with code 3"},
	} {
		bubble(t, nil, func(c *registrator.Config) { c.Deregister = mode }, func(t *testing.T, h *harness) {
			c := webContainer("web", "1000")
			c.Labels["exitCode"] = "0"
			id := h.eng.Run(c)
			h.pass(time.Second)
			release := h.eng.HangInspect(id)
			h.eng.Die(id, 3, false)
			h.pass(3 * time.Second)
			release()
			h.pass(time.Second)
			h.want(mode, want...)
		})
	}
}

// One write when the inspect answers at once.
func TestDieIsOneSet(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		id := h.web("web", "1000")
		h.pass(time.Second)
		sets := h.rec.count()
		h.eng.Die(id, 1, false)
		h.pass(time.Second)
		h.want("gone")
		testutil.Equal(t, h.rec.count(), sets+1)
	})
}
