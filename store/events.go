package store

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"berth"
	"berth/internal/signal"
	"berth/store/command"
)

// keptEvents is how many user events an agent remembers.
const keptEvents = 256

// maxEvent is the size of a user event that gossip carries.
const maxEvent = 512

// eventLog keeps the last user events that came by gossip.
type eventLog struct {
	logger *slog.Logger
	wanted func(*berth.UserEvent) bool // nil: all are

	mu     sync.Mutex // guards events
	events []*berth.UserEvent
	fired  signal.Broadcast
}

// FireEvent sends a user event to all agents of this datacenter and sets its ID. Each agent decides by the
// event's filters whether the event is for it.
func (s *Store) FireEvent(_ context.Context, e *berth.UserEvent) error {
	if e.ID == "" {
		e.ID = berth.NewUUID()
	}
	if e.Version == 0 {
		e.Version = 1
	}
	var enc command.Encoder
	b, err := enc.Value(0, e)
	if err != nil {
		return err
	}
	name := "berth:" + e.Name
	if n := len(name) + len(b); n > maxEvent-64 {
		return berth.Rejected(fmt.Sprintf("user event exceeds sane limit of %d bytes before encoding", maxEvent))
	}
	return s.directory.LAN.UserEvent(name, b)
}

// onEvent decodes an event and keeps it, on the gossip goroutine.
func (l *eventLog) onEvent(_ string, payload []byte, ltime uint64) {
	if len(payload) < 2 {
		return
	}
	var e berth.UserEvent
	var dec command.Decoder
	if err := dec.Value(payload[1:], &e); err != nil {
		l.logger.Debug("user event that cannot be read", "err", err)
		return
	}
	e.LTime = ltime
	if l.wanted != nil && !l.wanted(&e) {
		return
	}
	l.mu.Lock()
	l.events = append(l.events, &e)
	if over := len(l.events) - keptEvents; over > 0 {
		l.events = append([]*berth.UserEvent(nil), l.events[over:]...)
	}
	l.mu.Unlock()
	l.fired.Fire()
}

// FilterEvents sets a function that decides whether an event is for this agent. The function runs on the gossip goroutine,
// so it must not wait. Call FilterEvents before Run.
func (l *eventLog) FilterEvents(wanted func(*berth.UserEvent) bool) { l.wanted = wanted }

// Events returns the last events for this agent, oldest first.
func (l *eventLog) Events() []*berth.UserEvent {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]*berth.UserEvent(nil), l.events...)
}

// EventsChanged returns a channel that is closed at the next event.
func (l *eventLog) EventsChanged() <-chan struct{} { return l.fired.Wait() }
