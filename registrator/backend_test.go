package registrator_test

import (
	"bytes"
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

// A TCP check that is restored without its backend would pass at docker-proxy until the engine responds.
func TestStored_ATCPCheckKeepsItsBackend(t *testing.T) {
	fixture, err := os.ReadFile("testdata/docker-backend-v1.json")
	testutil.NoError(t, err)
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	fixture = bytes.Replace(fixture, []byte("this boot"), bytes.TrimSpace(boot), 1)
	fixture = bytes.ReplaceAll(fixture, []byte("node1"), []byte(realNode))
	dir := t.TempDir()
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "docker.json"), fixture, 0o600))
	bubble(t, (*enginetest.Engine).Down, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
		h.pass(time.Second)
		h.rec.mu.Lock()
		defer h.rec.mu.Unlock()
		testutil.Equal(t, h.rec.last[sid("web")].Checks[0].Backend, "172.17.0.2:80")
	})
}

// Without the stored sighting, an address in a label that the host lacks could be that of a NAT gateway.
func TestStored_AnAddressThatARebootHasTaken(t *testing.T) {
	fixture, err := os.ReadFile("testdata/docker-held-v1.json")
	testutil.NoError(t, err)
	for address, lost := range map[string]bool{"198.51.100.77": true, "198.51.100.78": false} {
		dir := t.TempDir()
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, "docker.json"), fixture, 0o600))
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
