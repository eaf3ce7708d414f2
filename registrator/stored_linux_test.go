//go:build !portable

package registrator

import (
	"log/slog"
	"os/exec"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/registrator/internal/engine"
	"berth/registrator/internal/process"
)

func TestStored_ProcessIsWatched(t *testing.T) {
	const id = "/" // is in the name of every cgroup
	cmd := exec.CommandContext(t.Context(), "sleep", "600")
	testutil.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	f := process.Open(cmd.Process.Pid, id)
	if f == nil {
		t.Skip("this kernel has no pidfd")
	}
	testutil.NoError(t, f.Close())
	start := func() *state {
		s := newState(&shared{log: slog.New(slog.DiscardHandler), dirty: newDirtySet(), clock: engine.NewClock()})
		s.restore(&owned{Init: process.InitName(), Containers: map[string]ownedContainer{
			id: {Services: []berth.ServiceDefinition{{ID: "web"}}, clues: clues{PID: cmd.Process.Pid}},
		}})
		s.watchUnseen()
		return &s
	}
	exited := critical([]berth.ServiceDefinition{{ID: "web"}}, "exited")
	s := start()
	testutil.Equal(t, len(desired(s)[0].Checks), 0)
	testutil.NoError(t, cmd.Process.Kill())
	s.exits.watches.Wait()
	s.applyChanges(time.Now())
	testutil.Equal(t, desired(s), exited)
	testutil.Equal(t, desired(start()), exited) // nobody has reaped it yet
}
