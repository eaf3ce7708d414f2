package registrator

//lint:file-ignore SA1019 engines and Podman of before API 1.22 still say it the old way

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"
)

// event is the part of an engine event that is used.
type event struct {
	kind   string // container, network, daemon
	action string
	id     string // of the actor
	attrs  map[string]string
	stamp  int64     // engine clock, nanoseconds
	at     time.Time // by the monotonic clock
	podman bool      // of Podman
}

// watchedActions are the events that the engine is asked for. The exec_* events of health probes would be far too many.
var watchedActions = []string{"create", "start", "die", "destroy", "kill", "stop", "restart", "pause", "unpause", "oom", "rename",
	"update", "health_status", "connect", "disconnect", "remove", "reload"}

// events passes events to put until the stream ends, and returns why. ready is called when the engine has answered.
func (e *engine) events(ctx context.Context, since time.Time, ready func(), put func(event)) error {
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
			stamp := time.Unix(0, ev.stamp)
			if lag := time.Since(e.clock.steady(stamp)); (lag - usualLag).Abs() > clockSlack {
				_ = e.ping(ctx) // its Date tells a late event from a step of the clock
				usualLag = time.Since(e.clock.steady(stamp))
			}
			ev.podman, ev.at = e.podman.Load(), e.clock.steady(stamp)
			put(ev)
		case err := <-errs:
			return err
		}
	}
}

func toEvent(m *events.Message) event {
	ev := event{kind: string(m.Type), action: string(m.Action), id: m.Actor.ID, attrs: m.Actor.Attributes, stamp: m.TimeNano}
	if ev.action == "" {
		ev.action = m.Status // Podman's older dialect has only this one
	}
	if ev.id == "" {
		ev.id = m.ID // likewise
	}
	if ev.stamp == 0 {
		ev.stamp = m.Time * int64(time.Second)
	}
	return ev
}

// shadows reports whether the container has a label of one of these names. The attributes of an event contain the labels:
// a label replaces the attribute of the same name.
func (c *inspected) shadows(names ...string) bool {
	for _, n := range names {
		if _, ok := c.Labels[n]; ok {
			return true
		}
	}
	return false
}

// WithholdsEvents reports whether a stream that was requested with since misses new events. Podman applies since to those
// too, which matters when its clock has been set back.
func (e *engine) WithholdsEvents(since time.Time) bool {
	return e.podman.Load() && e.clock.stamp(time.Now()).Before(since)
}

// Brief returns the event without the attributes that no method reads, all labels of the container among them.
func (ev event) Brief() event {
	attrs := map[string]string{}
	for _, k := range []string{"signal", "exitCode", "containerExitCode"} {
		if v, ok := ev.attrs[k]; ok {
			attrs[k] = v
		}
	}
	ev.attrs = attrs
	return ev
}

// ExitCode returns the exit code in a die event of container c, if it is known. Podman has another name for the attribute.
func (ev *event) ExitCode(c *inspected) (int, bool) {
	names := []string{"exitCode", "containerExitCode"}
	for _, k := range names {
		if n, err := strconv.Atoi(ev.attrs[k]); err == nil && !c.shadows(names...) {
			return n, true
		}
	}
	return 0, false
}

// Signal returns the number of the signal in a kill event, or 0.
func (ev *event) Signal() int { return signalNumber(ev.attrs["signal"]) }
