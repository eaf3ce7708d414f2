// Package catalogapi serves the reads and writes of /v1/catalog and /v1/health. It caches the JSON of /v1/health/service.
package catalogapi

import (
	"context"

	"berth"
	"berth/httpapi/internal/model"
	"berth/internal/choice"
)

// Config is what the handlers need.
type Config struct {
	Store      Store
	Agent      Agent
	AgentIndex model.AgentIndex
	Rules      *model.CatalogRules
	NodeName   string
	Datacenter string
	Situation  func(ctx context.Context, service string) choice.Situation // nil on an agent without DNS
}

// Store is the part of the store that these endpoints use.
type Store interface {
	Nodes(ctx context.Context, q berth.QueryOptions) ([]*berth.Node, berth.QueryMeta, error)
	// Node finds a node by its name or the beginning of its ID; nil when there is none.
	Node(ctx context.Context, nameOrIDPrefix string, q berth.QueryOptions) (*berth.NodeServices, berth.QueryMeta, error)
	Services(ctx context.Context, q berth.QueryOptions) (map[string][]string, berth.QueryMeta, error)
	// Service returns all instances of a service, healthy or not. While nothing changes, it returns the
	// same slice; a slice never changes.
	Service(ctx context.Context, name string, q berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error)
	// Fleet returns all nodes with what is on them, or with MinIndex those with changes after that.
	Fleet(ctx context.Context, q berth.QueryOptions) (berth.Fleet, berth.QueryMeta, error)
	History(ctx context.Context, f berth.HistoryFilter, q berth.QueryOptions) ([]*berth.HistoryEntry, berth.QueryMeta, error) // newest first
	// Datacenters lists this datacenter first, then the others by distance.
	Datacenters() []string
	Register(ctx context.Context, r *berth.Registration) error
	Deregister(ctx context.Context, d *berth.Deregistration) error
	NodeChecks(ctx context.Context, node string, q berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error)
	ServiceChecks(ctx context.Context, service string, q berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error)
	StateChecks(ctx context.Context, status string, q berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error)
	ACLToken(ctx context.Context, accessor string, q berth.QueryOptions) (*berth.ACLToken, berth.QueryMeta, error)
}

// Agent is the part of this host's agent that these endpoints use.
type Agent interface {
	Forget(ctx context.Context, d *berth.Deregistration) bool // removes what a catalog deregistration names
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg    Config
	health healthCache
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
