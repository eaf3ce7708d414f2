// Package supervisor controls what keeps the agent running: the systemd unit, or `berth sidecar`.
package supervisor

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"berth/internal/client"
	"berth/internal/host/runner"
	"berth/internal/host/sidecar"
)

// Unit is the name of the agent's systemd unit.
const Unit = "berth.service"

// crashLoop is the number of restarts after which waiting is of no use.
const crashLoop = 3

// Service is what keeps the agent running.
type Service interface {
	fmt.Stringer
	Environ(context.Context) []string // the agent's variables, if they are known
	Active(context.Context) bool
	KeepsFailing(context.Context) bool
	Do(ctx context.Context, verb string) error // start, restart or stop
	Log(context.Context) string                // follows an error
}

// Systemd runs berth's unit.
type Systemd struct{ Programs runner.Runner }

// Find returns nil if there is neither a sidecar nor the unit.
func Find(ctx context.Context, programs runner.Runner) Service {
	if sidecar.Runs(sidecar.Socket) {
		return container{client.AtSocket(sidecar.Socket)}
	}
	s := Systemd{programs}
	if _, err := os.Stat("/run/systemd/system"); err != nil || s.property(ctx, "LoadState") != "loaded" {
		return nil
	}
	return s
}

func (Systemd) String() string { return Unit }

func (Systemd) Environ(context.Context) []string { return nil }

func (s Systemd) property(ctx context.Context, name string) string {
	value, _ := runner.Finish(ctx, s.Programs, "systemctl", "show", "--value", "--property", name, Unit) // unknown
	return value
}

func (s Systemd) Active(ctx context.Context) bool {
	return s.property(ctx, "ActiveState") == "active"
}

func (s Systemd) KeepsFailing(ctx context.Context) bool {
	restarts, _ := strconv.Atoi(s.property(ctx, "NRestarts")) // unknown: none
	return restarts >= crashLoop || s.property(ctx, "ActiveState") == "failed"
}

func (s Systemd) Do(ctx context.Context, verb string) error {
	_, err := runner.Finish(ctx, s.Programs, "systemctl", verb, Unit)
	return err
}

// Log returns the end of the agent's log, to follow an error.
func (s Systemd) Log(ctx context.Context) string {
	text, _ := runner.Finish(ctx, s.Programs, "journalctl", "--unit", Unit, "--lines", "12", "--output", "cat", "--quiet")
	if text == "" {
		return ""
	}
	return "\nThe end of the agent's log:\n    " + strings.ReplaceAll(text, "\n", "\n    ")
}
