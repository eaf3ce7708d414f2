package engine

//lint:file-ignore SA1019 engines and Podman of before API 1.22 still say it the old way

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"
)

// MissedAfter is how long after a change its event may still arrive.
const MissedAfter = 5 * time.Second

// Event is the part of an engine event that is used.
type Event struct {
	Kind   string // container, network, daemon
	Action string
	ID     string // of the actor
	Attrs  map[string]string
	Stamp  int64     // engine clock, nanoseconds
	At     time.Time // by the monotonic clock
	Podman bool      // of Podman
}

// watchedActions are the events that the engine is asked for. The exec_* events of health probes would be far too many.
var watchedActions = []string{"create", "start", "die", "destroy", "kill", "stop", "restart", "pause", "unpause", "oom", "rename",
	"update", "health_status", "connect", "disconnect", "remove", "reload"}

// Events passes events to put until the stream ends, and returns why. ready is called when the engine has answered.
func (e *Client) Events(ctx context.Context, since time.Time, ready func(), put func(Event)) error {
	opts := events.ListOptions{Since: fmt.Sprintf("%d.%09d", since.Unix(), since.Nanosecond())}
	if !e.podman.Load() { // Podman before 4.4 has another name for "die" in filters
		args := filters.NewArgs()
		for _, t := range []string{"container", "network", "daemon", "service"} {
			args.Add("type", t)
		}
		for _, a := range watchedActions {
			args.Add("event", a)
		}
		opts.Filters = args
	}
	msgs, errs := e.cli.Events(ctx, opts)
	ready()
	var usualLag time.Duration
	for {
		select {
		case m := <-msgs:
			ev := toEvent(&m)
			stamp := time.Unix(0, ev.Stamp)
			if lag := time.Since(e.clock.Steady(stamp)); (lag - usualLag).Abs() > clockSlack {
				_ = e.Ping(ctx) // its Date tells a late event from a step of the clock
				usualLag = time.Since(e.clock.Steady(stamp))
			}
			ev.Podman, ev.At = e.podman.Load(), e.clock.Steady(stamp)
			put(ev)
		case err := <-errs:
			return err
		}
	}
}

func toEvent(m *events.Message) Event {
	ev := Event{Kind: string(m.Type), Action: string(m.Action), ID: m.Actor.ID, Attrs: m.Actor.Attributes, Stamp: m.TimeNano}
	if ev.Action == "" {
		ev.Action = m.Status // Podman's older dialect has only this one
	}
	if ev.ID == "" {
		ev.ID = m.ID // likewise
	}
	if ev.Stamp == 0 {
		ev.Stamp = m.Time * int64(time.Second)
	}
	return ev
}

// Shadows reports whether the container has a label of one of these names. The attributes of an event contain the labels:
// a label replaces the attribute of the same name.
func (c *Container) Shadows(names ...string) bool {
	for _, n := range names {
		if _, ok := c.Labels[n]; ok {
			return true
		}
	}
	return false
}

// WithholdsEvents reports whether a stream that was requested with since misses new events. Podman applies since to those
// too, which matters when its clock has been set back.
func (e *Client) WithholdsEvents(since time.Time) bool {
	return e.podman.Load() && e.clock.Stamp(time.Now()).Before(since)
}

// Brief returns the event with only its signal and exit code, so that keeping it does not keep the container's labels.
func (ev Event) Brief() Event {
	attrs := map[string]string{}
	for _, k := range []string{"signal", "exitCode", "containerExitCode"} {
		if v, ok := ev.Attrs[k]; ok {
			attrs[k] = v
		}
	}
	ev.Attrs = attrs
	return ev
}

// ExitCode returns the exit code in a die event of container c, if it is known. Podman has another name for the attribute.
func (ev *Event) ExitCode(c *Container) (int, bool) {
	names := []string{"exitCode", "containerExitCode"}
	for _, k := range names {
		if n, err := strconv.Atoi(ev.Attrs[k]); err == nil && !c.Shadows(names...) {
			return n, true
		}
	}
	return 0, false
}

// Signal returns the number of the signal in a kill event, or 0.
func (ev *Event) Signal() int { return signalNumber(ev.Attrs["signal"]) }
