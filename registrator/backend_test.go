package registrator_test

import (
	"bytes"
	"os"
	"path/filepath"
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
