// Package eventapi serves /v1/event.
package eventapi

import (
	"context"
	"time"

	"berth"
)

// Config is what the handlers need.
type Config struct {
	Store        Store
	MaxQueryTime time.Duration // the wait of a blocking query that names none
}

// Store is the part of the store that these endpoints use.
type Store interface {
	FireEvent(ctx context.Context, e *berth.UserEvent) error // sets the event's ID
	Events() []*berth.UserEvent                              // oldest first
	EventsChanged() <-chan struct{}                          // closed at the next event
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
