package daemon_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

// lists looks at the leader's list of problems.
func (h *host) lists(kind problems.Kind, want bool) condition {
	return func() error {
		list, err := h.get("/v1/health/problems")
		got := strings.Contains(list, `"Kind":"`+string(kind)+`"`)
		return errors.Join(err, expect(got == want, "want %s to be listed: %v, in %s", kind, want, list))
	}
}

func TestPromise_AClientsProblemIsListedWithin1s(t *testing.T) {
	testutil.Long(t)
	type trouble struct {
		kind       problems.Kind
		begin, end func(h *host)
	}
	container := func(label string) enginetest.Container {
		return enginetest.Container{Name: "web", Labels: map[string]string{label: "web"},
			Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: "8080"}}}}
	}
	remove := func(h *host) {
		id := h.engine.Containers()[0].ID
		h.engine.Stop(id)
		h.engine.Remove(id)
	}
	reload := func(text string) func(*host) {
		return func(h *host) {
			testutil.NoError(h.c.t, os.WriteFile(h.files[0], []byte(text), 0o600))
			_ = h.put("/v1/agent/reload", "") // the list shows the result
		}
	}
	simulateEach(t, map[string]trouble{
		"a crash": {problems.KindCrash, func(h *host) {
			h.engine.Die(h.engine.Run(container("SERVICE_NAME")), 1, false)
		}, remove},
		"a container that is not registered": {problems.KindUnregistered, func(h *host) {
			h.engine.Run(enginetest.Container{Name: "web", Labels: map[string]string{"SERVICE_NAME": "web"}})
		}, remove},
		"the engine": {problems.KindDockerUnreachable, func(h *host) { h.engine.Down() }, func(h *host) { h.engine.Up() }},
		"a reload":   {problems.KindReloadFailed, reload("{"), reload("{}")},
	}, func(c *cluster, tc trouble) {
		c.prepare(1, 1)
		leader, h := c.servers[0], c.clients[0]
		h.engine, h.files = enginetest.New(), []string{filepath.Join(c.sim.NewDir(), "more.json")}
		c.t.Cleanup(h.engine.Pipe())
		testutil.NoError(c.t, os.WriteFile(h.files[0], []byte("{}"), 0o600))
		h.set(settings{"registrator": settings{"docker": "unix:///scripted"}})
		each(c.hosts(), (*host).start)
		c.within(usual, c.whole)
		for range 3 { // at different times between two renewals
			time.Sleep(21 * time.Second)
			tc.begin(h)
			c.within(time.Second, leader.lists(tc.kind, true))
			tc.end(h)
			c.within(usual, leader.lists(tc.kind, false))
		}
	})
}

func TestSelf_SaysWhetherDockerIsConnected(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.prepare(1, 0)
		h := c.servers[0]
		h.engine = enginetest.New()
		c.t.Cleanup(h.engine.Pipe())
		h.set(settings{"registrator": settings{"docker": "unix:///scripted"}})
		h.start()
		c.within(usual, h.mentions("/v1/agent/self", `"connected":"true"`, true))
		h.engine.Down()
		c.within(usual, h.mentions("/v1/agent/self", `"connected":"false"`, true))
	})
}
