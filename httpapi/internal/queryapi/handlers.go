// Package queryapi serves the prepared queries at /v1/query.
package queryapi

import (
	"context"
	"net/http"

	"berth"
)

// Config is what the handlers need.
type Config struct {
	Store      Store
	Datacenter string
}

// Store is the part of the store that these endpoints use.
type Store interface {
	Session(ctx context.Context, id string, q berth.QueryOptions) (*berth.Session, berth.QueryMeta, error)           // nil: unknown
	Query(ctx context.Context, idOrName string, q berth.QueryOptions) (*berth.PreparedQuery, berth.QueryMeta, error) // nil: unknown
	Queries(ctx context.Context, q berth.QueryOptions) ([]*berth.PreparedQuery, berth.QueryMeta, error)
	QueryApply(ctx context.Context, verb string, q *berth.PreparedQuery) (id string, err error) // create, update, delete
	QueryExecute(ctx context.Context, idOrName string, from berth.QuerySource, limit int) (*berth.QueryResult, berth.QueryMeta, error)
	QueryExplain(ctx context.Context, idOrName string) (*berth.PreparedQuery, error)
	// Forward sends a request to the agent where it has to run, and returns true when it has written an
	// answer: that of the other agent, or an error because there is none. It returns false, and has
	// written nothing, when the request has to run here.
	Forward(w http.ResponseWriter, r *http.Request, route berth.Route) bool
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
