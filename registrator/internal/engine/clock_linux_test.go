//go:build !portable

package engine

import (
	"os/exec"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestClockStep_ProcessShowsTheTrueStart(t *testing.T) {
	clock := Clock{base: time.Now()}
	cmd := exec.CommandContext(t.Context(), "sleep", "600")
	testutil.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	for _, stamp := range []time.Time{time.Unix(5, 0), time.Now().UTC().Add(2 * time.Hour)} {
		got := clock.Started(stamp, cmd.Process.Pid, "/")
		if got.Before(clock.base.Add(-time.Second)) || got.After(time.Now()) {
			t.Errorf("a start at %v with the timestamp %v is taken for %v", clock.base, stamp, got)
		}
	}
}
