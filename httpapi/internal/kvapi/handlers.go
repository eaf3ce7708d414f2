// Package kvapi serves /v1/kv.
package kvapi

import (
	"context"

	"berth"
)

// Config is what the handlers need.
type Config struct {
	Store         Store
	KeyListPolicy bool // listing keys needs the list permission
}

// Store is the part of the store that these endpoints use.
type Store interface {
	KVGet(ctx context.Context, key string, q berth.QueryOptions) (*berth.KVEntry, berth.QueryMeta, error) // nil: missing
	KVList(ctx context.Context, prefix string, q berth.QueryOptions) ([]*berth.KVEntry, berth.QueryMeta, error)
	KVKeys(ctx context.Context, prefix, separator string, q berth.QueryOptions) ([]string, berth.QueryMeta, error)
	KVApply(ctx context.Context, op berth.KVOp) (bool, error)
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
