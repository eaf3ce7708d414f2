// Package remoteexec is the agent's side of `berth exec`. It follows user events, runs their jobs as child processes, and
// writes the output and exit status to the key/value store.
//
// It reaches the cluster only through a client of the HTTP API. Its only files are temporary scripts.
package remoteexec

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"berth"
	"berth/internal/client"
)

// EventName is the name of the events that announce a job.
const EventName = "_rexec"

// Event is the payload of such an event. The job's keys are below Prefix/Session.
type Event struct{ Prefix, Session string }

// Job is what every agent reads and runs. Script takes precedence over Args, and Args over the shell's Command.
type Job struct {
	Command string
	Args    []string
	Script  []byte
	Wait    time.Duration
}

// maxSeen is more than an agent lists, so a forgotten event cannot be listed and run again.
const maxSeen = 1024

type runner struct {
	cl   *client.Client // this agent
	node string
	log  *slog.Logger
	seen []string // the IDs of the last maxSeen events
	jobs sync.WaitGroup
}

// Run follows the events at the agent self until ctx ends, and then waits for the jobs that it has started.
func Run(ctx context.Context, self *client.Client, node string, log *slog.Logger) error {
	r := &runner{cl: self, node: node, log: log}
	first := true
	p := r.cl.Watch("event", map[string]any{"name": EventName})
	p.Follow(ctx, func(_ uint64, result json.RawMessage) {
		events, err := client.Decode[[]berth.UserEvent](result)
		if err != nil {
			r.log.Warn("list of events is unreadable", "err", err)
			return
		}
		for _, ev := range events {
			if r.isNew(ev.ID) && !first { // what was fired before this agent's start is not for it
				r.jobs.Go(func() { r.handle(ctx, ev) })
			}
		}
		first = false
	}, func(err error) { r.log.Warn("remote exec cannot follow events", "err", err) })
	r.jobs.Wait()
	return nil
}

// isNew remembers an event, and reports whether it was unknown.
func (r *runner) isNew(id string) bool {
	if slices.Contains(r.seen, id) {
		return false
	}
	r.seen = append(r.seen, id)
	r.seen = r.seen[max(0, len(r.seen)-maxSeen):]
	return true
}

// handle reads the job of one event, acknowledges it, runs it and reports the exit status.
func (r *runner) handle(ctx context.Context, ev berth.UserEvent) {
	spec, err := client.Decode[Event](ev.Payload)
	if err != nil || spec.Session == "" {
		r.log.Warn("event for remote exec is unreadable", "event", ev.ID, "err", err)
		return
	}
	var entries []berth.KVEntry
	if err := r.cl.Get(ctx, client.KeyPath(path.Join(spec.Prefix, spec.Session, "job")), nil, &entries); err != nil || len(entries) == 0 {
		r.log.Warn("job for remote exec is missing", "event", ev.ID, "err", err)
		return
	}
	job, err := client.Decode[Job](entries[0].Value)
	if err != nil {
		r.log.Warn("job for remote exec is unreadable", "event", ev.ID, "err", err)
		return
	}
	if !r.write(ctx, spec, "ack", nil) {
		return
	}
	out := &chunkWriter{flush: func(n int, text []byte) bool { return r.write(ctx, spec, fmt.Sprintf("out/%05x", n), text) }}
	status := r.runJob(ctx, job, out)
	out.close()
	r.write(ctx, spec, "exit", []byte(strconv.Itoa(status)))
	r.log.Info("remote exec finished", "event", ev.ID, "status", status)
}

// write writes one key of this node. The key belongs to the session of the user who sent the command.
func (r *runner) write(ctx context.Context, spec Event, name string, value []byte) bool {
	key := path.Join(spec.Prefix, spec.Session, r.node, name)
	if value == nil {
		value = []byte{}
	}
	var ok bool
	if err := r.cl.Call(ctx, http.MethodPut, client.KeyPath(key), client.Query("acquire", spec.Session), value, &ok); err != nil || !ok {
		r.log.Warn("remote exec cannot answer", "key", key, "err", err)
		return false
	}
	return true
}

// runJob runs the command and returns its exit status, or 255 when the command cannot run.
func (r *runner) runJob(ctx context.Context, job Job, out *chunkWriter) int {
	argv := []string{"/bin/sh", "-c", job.Command}
	if len(job.Args) > 0 {
		argv = job.Args
	}
	if len(job.Script) > 0 {
		name, err := writeScript(job.Script)
		if err != nil {
			_, _ = fmt.Fprintln(out, err)
			return 255
		}
		defer func() { _ = os.Remove(name) }()
		argv = []string{name}
	}
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.WaitDelay = 5 * time.Second
	err := cmd.Run()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit) && exit.ExitCode() >= 0:
		return exit.ExitCode()
	}
	_, _ = fmt.Fprintln(out, err)
	return 255
}

func writeScript(text []byte) (string, error) {
	// A child that is forked meanwhile would have the file open for writing, and then it cannot be run.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	f, err := os.CreateTemp("", "rexec")
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	if _, err := f.Write(text); err != nil {
		return "", err
	}
	return f.Name(), f.Chmod(0o700)
}

// chunkSize is how much output goes into one key.
const chunkSize = 4096

// chunkWriter cuts output into chunks and passes on each full chunk. It needs no lock: os/exec writes
// from one goroutine, which has ended when Run returns.
type chunkWriter struct {
	flush func(n int, text []byte) bool
	buf   bytes.Buffer
	n     int
}

// Write never fails, so that a command goes on when no client reads its output.
func (o *chunkWriter) Write(p []byte) (int, error) {
	o.buf.Write(p)
	for o.buf.Len() >= chunkSize {
		o.flush(o.n, bytes.Clone(o.buf.Next(chunkSize)))
		o.n++
	}
	return len(p), nil
}

func (o *chunkWriter) close() {
	if o.buf.Len() > 0 {
		o.flush(o.n, o.buf.Bytes())
	}
}
