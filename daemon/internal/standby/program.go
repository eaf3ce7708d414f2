package standby

import (
	"context"
	"os"
	"os/exec"
	"time"

	"berth/internal/host/filewatch"
)

// program is what has replaced the standby's executable.
type program int

const (
	broken         program = iota // it does not run, so this process is the host's last resolver
	withStandby                   // an upgrade
	withoutStandby                // a rollback: its agent binds the port itself
)

// watchProgram reports each replacement of the executable at path until ctx ends.
func watchProgram(ctx context.Context, path string, replaced chan<- program) {
	if path == "" {
		return
	}
	last, _ := os.Stat("/proc/self/exe")
	filewatch.Watcher{
		Paths: func() []string { return []string{path} },
		Look: func() {
			now, err := os.Stat(path)
			if err != nil || os.SameFile(last, now) {
				return
			}
			kind := examine(ctx, path)
			if still, err := os.Stat(path); err != nil || !os.SameFile(still, now) {
				return // replaced again, so there will be another look
			}
			last = now
			select {
			case replaced <- kind:
			case <-ctx.Done():
			}
		},
		Settle: 50 * time.Millisecond, Poll: time.Minute,
	}.Run(ctx)
}

func examine(ctx context.Context, path string) program {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	switch {
	case exec.CommandContext(ctx, path, "host", "standby", "-check").Run() == nil:
		return withStandby
	case exec.CommandContext(ctx, path, "version").Run() == nil:
		return withoutStandby
	}
	return broken
}
