package registrator

import (
	"strings"
	"time"

	"berth/registrator/internal/engine"
)

// ignoredActions do not change what is registered.
var ignoredActions = map[string]bool{
	"attach": true, "detach": true, "commit": true, "copy": true, "export": true, "resize": true,
	"top": true, "archive-path": true, "extract-to-dir": true, "prune": true, "checkpoint": true,
	"init": true, "mount": true, "unmount": true, "cleanup": true, "history": true, "exec_died": true, // Podman
}

// observe adds the container or network of an event to the dirty set, which step empties. It runs on the goroutine that
// reads the stream, and never waits.
func (w *watcher) observe(ev engine.Event) {
	now := time.Now()
	action, _, _ := strings.Cut(ev.Action, ":")
	w.stats.event(action, now, ev.Stamp)
	w.notice(ev)
	switch ev.Kind {
	case "container":
		w.observeContainer(ev, now)
	case "network":
		switch ev.Action {
		case "connect", "disconnect":
			if id := ev.Attrs["container"]; id != "" {
				w.dirty.add(id, change{fromEvent: true, inspect: true}, now)
			}
		case "destroy", "update", "remove":
			w.dirty.addNetwork(ev.ID)
		}
	case "service":
		if ev.Action == "update" { // its labels change without a new task
			w.dirty.addNetwork(ev.ID)
		}
	case "daemon":
		if ev.Action == "reload" {
			w.relist.fire()
		}
	}
}

func (w *watcher) observeContainer(ev engine.Event, now time.Time) {
	if ev.ID == "" {
		return
	}
	action, _, _ := strings.Cut(ev.Action, ":")
	if ignoredActions[action] || strings.HasPrefix(action, "exec_") {
		return
	}
	m := change{fromEvent: true, inspect: true, evenUnknown: true}
	switch action {
	case "start", "unpause", "rename":
		m.fast = true
	case "health_status":
		m.fast = !ev.Podman // Podman sends one per probe
	case "die", "died":
		ev.Action = "die"
		m.fast, m.acts = true, []engine.Event{ev.Brief()}
	case "destroy", "remove":
		ev.Action = "destroy"
		m.fast, m.acts = true, []engine.Event{ev.Brief()}
	case "create":
		m = change{created: true}
	case "oom", "stop":
		m.acts = []engine.Event{ev.Brief()}
	case "pause":
		m.fast, m.acts = true, []engine.Event{ev.Brief()}
	case "kill":
		// Only some signals stop the container; see stopSignal.
		m = change{fromEvent: true, fast: true, acts: []engine.Event{ev.Brief()}}
	}
	if w.clock.InFuture(time.Unix(0, ev.Stamp)) { // the engine repeats such events at each connection
		m.acts = nil
	}
	w.dirty.add(ev.ID, m, now)
}

// seenEvents remembers the last events that had an effect, so that a repeated one has none.
type seenEvents struct{ newer, older map[eventKey]bool }

type eventKey struct {
	id, action string
	at         int64
}

const seenSize = 1024 // events are remembered until so many others have come

// isNew reports whether ev was not seen before, and remembers it.
func (s *seenEvents) isNew(ev *engine.Event) bool {
	k := eventKey{ev.ID, ev.Action + ev.Attrs["signal"], ev.Stamp}
	if s.newer[k] || s.older[k] {
		return false
	}
	if s.newer == nil || len(s.newer) == seenSize {
		s.older, s.newer = s.newer, map[eventKey]bool{}
	}
	s.newer[k] = true
	return true
}
