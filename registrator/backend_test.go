package registrator_test

import (
	"context"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

// A TCP check that is restored without its backend would pass at docker-proxy until the engine responds.
func TestStored_ATCPCheckKeepsItsBackend(t *testing.T) {
	dir := dataDirWith(t, "docker-backend-v1.json")
	bubble(t, (*enginetest.Engine).Down, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
		h.pass(time.Second)
		h.rec.mu.Lock()
		defer h.rec.mu.Unlock()
		testutil.Equal(t, h.rec.last[sid("web")].Checks[0].Backend, "172.17.0.2:80")
	})
}

// Without the stored sighting, an address in a label that the host lacks could be that of a NAT gateway.
func TestStored_AnAddressThatARebootHasTaken(t *testing.T) {
	for address, lost := range map[string]bool{"198.51.100.77": true, "198.51.100.78": false} {
		dir := dataDirWith(t, "docker-held-v1.json")
		run := func(e *enginetest.Engine) {
			e.Run(webContainer("web", "1000", func(c *enginetest.Container) { c.Labels["SERVICE_IP"] = address }))
		}
		bubble(t, run, func(c *registrator.Config) {
			c.DataDir = dir
			c.Probe = func(context.Context, string, string) (net.Conn, error) { return nil, os.ErrDeadlineExceeded }
		}, func(t *testing.T, h *harness) {
			h.pass(time.Minute)
			testutil.Equal(t, strings.Contains(h.rec.describe()[0], "has lost "+address), lost)
		})
	}
}
