package daemon

import (
	"context"
	"io"
	"log/slog"
	"time"

	"berth/daemon/internal/remoteexec"
	"berth/daemon/internal/watch"
	"berth/daemon/options"
	"berth/internal/client"
)

// ExecName is the event's name and the default prefix of jobs.
const ExecName = remoteexec.EventName

// ExecEvent is the payload of the event.
type ExecEvent struct {
	Prefix  string
	Session string
}

// ExecJob is what every agent reads and runs.
type ExecJob struct {
	Command string   `json:",omitempty"` // for the shell
	Args    []string `json:",omitempty"` // without a shell
	Script  []byte   `json:",omitempty"` // file to run
	Wait    time.Duration
}

var _, _ = remoteexec.Event(ExecEvent{}), remoteexec.Job(ExecJob{}) // as agents decode them

// RemoteExec is the agent's side of `berth exec`: it waits for events of that name and runs
// their jobs, until ctx ends. It is started only when disable_remote_exec is false.
func RemoteExec(ctx context.Context, self *client.Client, node string, log *slog.Logger) error {
	return remoteexec.Run(ctx, self, node, log)
}

// RunHandler runs a watch's command, or posts to its URL.
func RunHandler(ctx context.Context, w options.Watch, index uint64, result []byte, environ []string, out io.Writer) error {
	return watch.RunHandler(ctx, w, index, result, environ, out)
}
