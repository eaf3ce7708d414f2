package hostinit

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

const (
	unit      = "berth.service"
	crashLoop = 3 // restarts after which waiting is of no use
)

// service is what keeps the agent running.
type service interface {
	fmt.Stringer
	environ(context.Context) []string // the agent's variables, if they are known
	active(context.Context) bool
	keepsFailing(context.Context) bool
	do(ctx context.Context, verb string) error // start, restart or stop
	log(context.Context) string                // follows an error
}

// systemd runs berth's unit.
type systemd struct{ programs runner.Runner }

// findService returns nil if there is neither a sidecar nor the unit.
func findService(ctx context.Context, programs runner.Runner) service {
	if sidecar.Runs(sidecar.Socket) {
		return container{client.AtSocket(sidecar.Socket)}
	}
	s := systemd{programs}
	if _, err := os.Stat("/run/systemd/system"); err != nil || s.property(ctx, "LoadState") != "loaded" {
		return nil
	}
	return s
}

func (systemd) String() string { return unit }

func (systemd) environ(context.Context) []string { return nil }

func (s systemd) property(ctx context.Context, name string) string {
	value, _ := runner.Finish(ctx, s.programs, "systemctl", "show", "--value", "--property", name, unit) // unknown
	return value
}

func (s systemd) active(ctx context.Context) bool {
	return s.property(ctx, "ActiveState") == "active"
}

func (s systemd) keepsFailing(ctx context.Context) bool {
	restarts, _ := strconv.Atoi(s.property(ctx, "NRestarts")) // unknown: none
	return restarts >= crashLoop || s.property(ctx, "ActiveState") == "failed"
}

func (s systemd) do(ctx context.Context, verb string) error {
	_, err := runner.Finish(ctx, s.programs, "systemctl", verb, unit)
	return err
}

// log returns the end of the agent's log, to follow an error.
func (s systemd) log(ctx context.Context) string {
	text, _ := runner.Finish(ctx, s.programs, "journalctl", "--unit", unit, "--lines", "12", "--output", "cat", "--quiet")
	if text == "" {
		return ""
	}
	return "\nThe end of the agent's log:\n    " + strings.ReplaceAll(text, "\n", "\n    ")
}
