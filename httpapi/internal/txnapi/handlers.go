// Package txnapi serves /v1/txn, whose operations change keys, sessions and the catalog together.
package txnapi

import (
	"context"

	"berth"
	"berth/httpapi/internal/model"
)

// Config is what the handlers need.
type Config struct {
	Store          Store
	Rules          *model.CatalogRules
	Datacenter     string
	KVMaxValueSize int64
}

// Store is the part of the store that these endpoints use.
type Store interface {
	KVList(ctx context.Context, prefix string, q berth.QueryOptions) ([]*berth.KVEntry, berth.QueryMeta, error)
	Session(ctx context.Context, id string, q berth.QueryOptions) (*berth.Session, berth.QueryMeta, error) // nil: unknown
	Txn(ctx context.Context, ops []berth.TxnOp) (berth.TxnResponse, error)
	TxnRead(ctx context.Context, ops []berth.TxnOp, q berth.QueryOptions) (berth.TxnResponse, berth.QueryMeta, error)
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
