package daemon_test

import (
	"encoding/json"
	"testing"
	"time"

	"berth"
	"berth/daemon"
	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

// Otherwise the first sync, and the first report to the peers, would leave the catalog's containers as they are.
func TestStart_HasTheSavedContainersBeforeAnythingRuns(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.prepare(1, 0)
		h := c.servers[0]
		h.engine = enginetest.New()
		defer h.engine.Pipe()()
		h.set(settings{"registrator": settings{"enabled": true, "docker": "unix:///fake"}})
		h.engine.Run(enginetest.Container{Name: "web", Labels: map[string]string{"SERVICE_NAME": "web"},
			Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: "80"}}}})
		h.start()
		c.within(usual, h.resolves("web.service", h.ip))
		time.Sleep(2 * time.Second) // docker.json is written
		h.stop()

		text, err := json.Marshal(h.settings)
		testutil.NoError(c.t, err)
		cfg, err := options.Load(options.Sources{Version: "0.0.1", Sources: config.Sources{Inline: []string{string(text)}}})
		testutil.NoError(c.t, err)
		opened, err := daemon.OpenSimulated(c.t.Context(), cfg, c.sim.Logger())
		testutil.NoError(c.t, err)
		defer opened.Discard()
		testutil.Equal(c.t, opened.Local().Awaits(berth.SourceDocker), false)
		testutil.Equal(c.t, len(opened.Local().Services()), 1)
	})
}
