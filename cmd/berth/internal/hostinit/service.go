package hostinit

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"berth/internal/client"
	"berth/internal/host/sidecar"
)

const (
	unit         = "berth.service"
	commandLimit = 2 * time.Minute
	crashLoop    = 3 // restarts after which waiting is of no use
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
type systemd struct{}

// findService returns nil if there is neither a sidecar nor the unit.
func findService(ctx context.Context) service {
	if sidecar.Runs(sidecar.Socket) {
		return container{client.AtSocket(sidecar.Socket)}
	}
	var s systemd
	if _, err := os.Stat("/run/systemd/system"); err != nil || s.property(ctx, "LoadState") != "loaded" {
		return nil
	}
	return s
}

// command runs a program to its end, also after Ctrl-C: a job that systemd has begun goes on.
func command(ctx context.Context, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.CombinedOutput()
	text := strings.TrimSpace(string(out))
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, text)
	}
	return text, nil
}

func (systemd) String() string { return unit }

func (systemd) environ(context.Context) []string { return nil }

func (systemd) property(ctx context.Context, name string) string {
	value, _ := command(ctx, "systemctl", "show", "--value", "--property", name, unit) // unknown
	return value
}

func (s systemd) active(ctx context.Context) bool {
	return s.property(ctx, "ActiveState") == "active"
}

func (s systemd) keepsFailing(ctx context.Context) bool {
	restarts, _ := strconv.Atoi(s.property(ctx, "NRestarts")) // unknown: none
	return restarts >= crashLoop || s.property(ctx, "ActiveState") == "failed"
}

func (systemd) do(ctx context.Context, verb string) error {
	_, err := command(ctx, "systemctl", verb, unit)
	return err
}

// log returns the end of the agent's log, to follow an error.
func (systemd) log(ctx context.Context) string {
	text, _ := command(ctx, "journalctl", "--unit", unit, "--lines", "12", "--output", "cat", "--quiet")
	if text == "" {
		return ""
	}
	return "\nThe end of the agent's log:\n    " + strings.ReplaceAll(text, "\n", "\n    ")
}
