//go:build e2e

package e2e

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// The ports are UDP, so no probe can tell that a container has ended.
func TestStored_ContainersDieWhileDockerIsDown(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	e := dockertest.Start(t, "--live-restore")
	a := startAgent(t, e.Host(), "-server", "-bootstrap-expect", "1", "-data-dir", t.TempDir())
	ids := map[string]string{}
	for _, name := range []string{"alive", "before", "after"} {
		ids[name] = e.Docker("run", "-d", "-l", "SERVICE_NAME="+name, "-p", "8080/udp", dockertest.Image)
		testutil.Eventually(t, soon, 10*time.Millisecond, a.named(name))
	}
	e.Down()
	a.Stop(syscall.SIGUSR2)
	crash(t, ids["before"])
	for _, dead := range []string{"before", "after"} { // the second start reads what the first has written
		a.Stop(syscall.SIGUSR2)
		a.start()
		a.waitLeader()
		testutil.NoError(t, errors.Join(a.named("alive")(), a.named("after")()))
		if dead == "after" {
			crash(t, ids[dead])
		}
		testutil.Eventually(t, soon, 10*time.Millisecond, a.unnamed(dead))
	}
	if out, _ := a.berth("explain", ids["after"][:12]); !strings.Contains(out, "exited") {
		t.Errorf("explain does not name the cause:\n%s", out)
	}
	e.Up()
	testutil.Eventually(t, soon, 50*time.Millisecond, func() error { return catalogIsDocker(a, e) })
	testutil.NoError(t, a.named("alive")())
}
