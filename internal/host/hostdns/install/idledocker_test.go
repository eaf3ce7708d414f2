package install

import (
	"context"
	"errors"
	"slices"
	"testing"

	"berth/internal/host/runner"
	"berth/internal/testkit/testutil"
)

// idleEngine is a host on which the command with the word fails does so.
type idleEngine struct {
	runner.Runner
	containers, fails string
	restarted         bool
}

func (e *idleEngine) Run(_ context.Context, _ string, argv ...string) (string, error) {
	if slices.Contains(argv, e.fails) {
		return "", errors.New("exit status 1")
	}
	e.restarted = e.restarted || slices.Contains(argv, "restart")
	if slices.Contains(argv, "-aq") {
		return e.containers, nil
	}
	return "", nil
}

func TestRestartIdleDocker(t *testing.T) {
	for name, e := range map[string]*idleEngine{
		"idle": {}, "a container": {containers: "f00d\n"}, "no response": {fails: "ps"},
		"outside the unit": {fails: "is-active"}, "a failed restart": {fails: "restart"},
	} {
		t.Run(name, func(t *testing.T) {
			testutil.Equal(t, RestartIdleDocker(t.Context(), e), name == "idle")
			testutil.Equal(t, e.restarted, name == "idle")
		})
	}
}
