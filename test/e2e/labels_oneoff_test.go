//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// A one-off that was left out stays out when the container that it was compared with is gone.
func TestLabels_OneOffStaysOut(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	a := startAgent(t, e.Host(), "-server", "-bootstrap-expect", "1", "-data-dir", t.TempDir())
	file := filepath.Join(t.TempDir(), "compose.yml")
	compose := func(args string) { e.Docker(strings.Fields("compose -f " + file + " " + args)...) }
	deploy := func(name string) {
		writeFile(t, file, fmt.Sprintf(`services: {db: {image: %s, network_mode: bridge,
  ports: ["8080"], labels: [SERVICE_NAME=%s]}}`, dockertest.Image, name))
		compose("up -d")
		testutil.Eventually(t, soon, 50*time.Millisecond, a.named(name))
	}
	staysOut := func() {
		t.Helper()
		testutil.Eventually(t, soon, 50*time.Millisecond, func() error {
			if out, _ := a.berth("explain", "debug"); !strings.Contains(out, "(oneoff)") {
				return fmt.Errorf("the one-off is not left out:\n%s", out)
			}
			return nil
		})
	}
	deploy("db")
	compose("run -d --name debug -p 9229 db 9229")
	staysOut()

	deploy("renamed")
	testutil.Eventually(t, soon, 50*time.Millisecond, a.unnamed("db"))
	staysOut()

	e.Docker("rm", "-f", e.Docker("ps", "-q", "--filter", "label=SERVICE_NAME=renamed"))
	a.stop()
	a.start()
	staysOut()
}
