// Package sessionapi serves /v1/session.
package sessionapi

import (
	"context"
	"time"

	"berth"
)

// Config is what the handlers need.
type Config struct {
	Store         Store
	NodeName      string
	Server        bool // this agent is a server
	SessionTTLMin time.Duration
}

// Store is the part of the store that these endpoints use.
type Store interface {
	Session(ctx context.Context, id string, q berth.QueryOptions) (*berth.Session, berth.QueryMeta, error) // nil: unknown
	Sessions(ctx context.Context, node string, q berth.QueryOptions) ([]*berth.Session, berth.QueryMeta, error)
	SessionCreate(ctx context.Context, s *berth.Session) (id string, err error)
	SessionDestroy(ctx context.Context, id string) error
	SessionRenew(ctx context.Context, id string) (*berth.Session, error) // berth.ErrSessionNotFound
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
