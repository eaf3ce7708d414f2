// Package supervisor controls what keeps the agent running: the systemd unit, or `berth sidecar`.
package supervisor

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"

	"berth/cmd/berth/internal/hostinit/internal/localagent"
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
	Changing(context.Context) bool // it is starting or stopping the agent, or will try again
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

// Masked reports whether the unit is installed, and systemd has been told never to start it.
func Masked(ctx context.Context, programs runner.Runner) bool {
	return Systemd{programs}.property(ctx, "LoadState") == "masked"
}

func (Systemd) String() string { return Unit }

func (Systemd) Environ(context.Context) []string { return nil }

func (s Systemd) property(ctx context.Context, name string) string {
	value, _ := runner.Finish(ctx, s.Programs, "systemctl", "show", "--value", "--property", name, Unit) // unknown
	return value
}

func (s Systemd) Active(ctx context.Context) bool { return s.property(ctx, "ActiveState") == "active" }

// Changing also holds in the pause after a failure, which is no job.
func (s Systemd) Changing(ctx context.Context) bool {
	return s.property(ctx, "ActiveState") == "activating" || s.property(ctx, "Job") != ""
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

// container is the supervisor of `berth sidecar`. It can be reached from its container, and from the host.
type container struct{ *client.Client }

func (container) String() string { return "the agent" }

func (c container) state(ctx context.Context) (s sidecar.State) {
	_ = c.Get(ctx, sidecar.PathState, nil, &s) // without a response nothing runs
	return s
}

func (c container) Environ(ctx context.Context) []string { return c.state(ctx).Environ }

func (c container) Active(ctx context.Context) bool { return c.state(ctx).Ready }

func (c container) Changing(ctx context.Context) bool { return c.state(ctx).Starting }

func (c container) KeepsFailing(ctx context.Context) bool { return c.state(ctx).Failures >= crashLoop }

func (c container) Do(ctx context.Context, verb string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), runner.JobLimit)
	defer cancel()
	return localagent.Refusal(c.Call(ctx, http.MethodPost, "/"+verb, nil, nil, nil))
}

func (container) Log(context.Context) string { return "\n`" + sidecar.Logs + "` shows the agent's log" }
