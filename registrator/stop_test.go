package registrator_test

import (
	"testing"
	"time"

	"berth/registrator"
	"berth/registrator/enginetest"
)

func TestStop_OutForTheWholeStop(t *testing.T) {
	for name, tc := range map[string]struct {
		signal, stopTimeout int
		out                 time.Duration
	}{
		"stop -t 300":        {15, 10, 5 * time.Minute},
		"--stop-timeout 900": {15, 900, 905 * time.Second},
		"--stop-timeout -1":  {15, -1, time.Hour},
		"stop -s SIGQUIT":    {3, 10, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, nil, nil, func(t *testing.T, h *harness) {
				id := h.web("web", "1000", func(c *enginetest.Container) { c.StopTimeout = &tc.stopTimeout })
				h.pass(time.Second)
				h.eng.Kill(id, tc.signal)
				h.pass(tc.out - time.Second)
				h.want("stopping", sid("web")+" critical/stopping")
				if tc.stopTimeout > 0 {
					h.pass(2 * time.Second)
					h.want("it was no stop", sid("web"))
				}
			})
		})
	}
}

func TestStop_ThreadDumpIsNoStop(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		id := h.web("web", "1000", func(c *enginetest.Container) { c.Env = []string{"JAVA_HOME=/j"} })
		h.pass(time.Second)
		h.eng.Kill(id, 3)
		h.pass(time.Second)
		h.want("in service", sid("web"))
	})
}

func TestStop_SurvivesRestartOfTheAgent(t *testing.T) {
	dir := t.TempDir()
	withDir := func(c *registrator.Config) { c.DataDir = dir }
	bubble(t, nil, withDir, func(t *testing.T, h *harness) {
		early, late := h.web("early", "1000"), h.web("late", "1001")
		h.pass(time.Second)
		h.eng.Kill(early, 15)
		h.pass(10 * time.Second)
		h.end()
		h.eng.Kill(late, 15) // the engine replays this one
		h = startHarness(t, h.eng, withDir)
		defer h.end()
		h.pass(time.Second)
		h.want("both out", sid("early")+" critical/stopping", sid("late")+" critical/stopping")
		h.eng.Die(early, 0, false)
		h.eng.Start(early)
		h.pass(time.Second)
		h.want("the next run serves", sid("early"), sid("late")+" critical/stopping")
	})
}
