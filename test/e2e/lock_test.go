//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// The container ignores SIGTERM for an hour. Its process must be gone when `berth lock` has given the lock up.
// `docker ps` cannot tell: it lists a container until dockerd has cleaned up after the process.
func TestLock_TheManualsRecipeEndsTheContainer(t *testing.T) {
	t.Parallel()
	_, recipe, _ := strings.Cut(testutil.ReadPage(t, "../..", "docs/reference/locks.md#run-a-container"), "```sh hosts\nberth ")
	recipe, _, _ = strings.Cut(recipe, "```")
	recipe = strings.Replace(recipe, "report-image", dockertest.Image+" -drain 1h 8080", 1)
	e := dockertest.Start(t)
	a := startAgent(t, e.Host(), "-dev")
	for _, end := range []struct {
		name string
		do   func(pid int) error
	}{
		{"the lock is lost", func(int) error { _, err := a.berth("kv", "delete", "jobs/report/.lock"); return err }},
		{"SIGTERM", func(pid int) error { return syscall.Kill(pid, syscall.SIGTERM) }},
		{"Ctrl-C", func(pid int) error { return syscall.Kill(-pid, syscall.SIGINT) }},
		{"SIGKILL", func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }},
	} {
		var output strings.Builder
		lock := exec.CommandContext(t.Context(), "sh", "-c", `exec "$0" `+recipe, berthBin(t))
		lock.Env = append(e.Env(), fmt.Sprint("BERTH_HTTP_ADDR=127.0.0.1:", a.http))
		lock.Stdout, lock.Stderr, lock.SysProcAttr = &output, &output, &syscall.SysProcAttr{Setpgid: true}
		testutil.NoError(t, lock.Start())
		testutil.Eventually(t, soon, 100*time.Millisecond, func() error { // it has its handler once it listens
			_, err := e.TryDocker("exec", "report", "/webapp", "-check", "http://127.0.0.1:8080/")
			return err
		})
		program := "/proc/" + e.Docker("inspect", "-f", "{{.State.Pid}}", "report") + "/exe" // which a zombie has not
		_, err := os.Stat(program)
		testutil.NoError(t, err)
		testutil.NoError(t, end.do(lock.Process.Pid))
		if err := lock.Wait(); !errors.As(err, new(*exec.ExitError)) { // Wait also awaits the supervisor, which has the pipe.
			t.Errorf("%s: berth lock ends with %v", end.name, err)
		}
		if _, err := os.Stat(program); !errors.Is(err, os.ErrNotExist) {
			t.Fatalf("%s: the container still runs: %s", end.name, &output)
		}
		testutil.Eventually(t, soon, 100*time.Millisecond, func() error { // by --rm
			if e.Docker("ps", "-aq") != "" {
				return errors.New("the container is not removed")
			}
			return nil
		})
	}
}
