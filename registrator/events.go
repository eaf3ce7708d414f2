package registrator

import (
	"strings"
	"time"
)

// ignoredActions do not change what is registered.
var ignoredActions = map[string]bool{
	"attach": true, "detach": true, "commit": true, "copy": true, "export": true, "resize": true,
	"top": true, "archive-path": true, "extract-to-dir": true, "prune": true, "checkpoint": true,
	"init": true, "mount": true, "unmount": true, "cleanup": true, "history": true, "exec_died": true, // Podman
}

// observe adds the container or network of an event to the dirty set, which step empties. It runs on the goroutine that
// reads the stream, and never waits.
func (w *watcher) observe(ev event) {
	now := time.Now()
	action, _, _ := strings.Cut(ev.action, ":")
	w.stats.event(action, now, ev.stamp)
	w.notice(ev)
	switch ev.kind {
	case "container":
		w.observeContainer(ev, now)
	case "network":
		switch ev.action {
		case "connect", "disconnect":
			if id := ev.attrs["container"]; id != "" {
				w.dirty.add(id, change{fromEvent: true, inspect: true}, now)
			}
		case "destroy", "update", "remove":
			w.dirty.addNetwork(ev.id)
		}
	case "service":
		if ev.action == "update" { // its labels change without a new task
			w.dirty.addNetwork(ev.id)
		}
	case "daemon":
		if ev.action == "reload" {
			w.relist.fire()
		}
	}
}

func (w *watcher) observeContainer(ev event, now time.Time) {
	if ev.id == "" {
		return
	}
	action, _, _ := strings.Cut(ev.action, ":")
	if ignoredActions[action] || strings.HasPrefix(action, "exec_") {
		return
	}
	m := change{fromEvent: true, inspect: true, evenUnknown: true}
	switch action {
	case "start", "unpause", "rename":
		m.fast = true
	case "health_status":
		m.fast = !ev.podman // Podman sends one per probe
	case "die", "died":
		ev.action = "die"
		m.fast, m.acts = true, []event{ev.Brief()}
	case "destroy", "remove":
		ev.action = "destroy"
		m.fast, m.acts = true, []event{ev.Brief()}
	case "create":
		m = change{created: true}
	case "oom", "stop":
		m.acts = []event{ev.Brief()}
	case "pause":
		m.fast, m.acts = true, []event{ev.Brief()}
	case "kill":
		// Only some signals stop the container; see stopSignal.
		m = change{fromEvent: true, fast: true, acts: []event{ev.Brief()}}
	}
	if w.clock.inFuture(time.Unix(0, ev.stamp)) { // the engine repeats such events at each connection
		m.acts = nil
	}
	w.dirty.add(ev.id, m, now)
}

// seenEvents remembers the last events that had an effect, so that a repeated one has none.
type seenEvents struct{ newer, older map[eventKey]bool }

type eventKey struct {
	id, action string
	at         int64
}

const seenSize = 1024 // events are remembered until so many others have come

// isNew reports whether ev was not seen before, and remembers it.
func (s *seenEvents) isNew(ev *event) bool {
	k := eventKey{ev.id, ev.action + ev.attrs["signal"], ev.stamp}
	if s.newer[k] || s.older[k] {
		return false
	}
	if s.newer == nil || len(s.newer) == seenSize {
		s.older, s.newer = s.newer, map[eventKey]bool{}
	}
	s.newer[k] = true
	return true
}
