// Package agentapi serves the endpoints below /v1/agent that describe or change this agent, its services and its checks.
package agentapi

import (
	"context"

	"berth"
	"berth/httpapi/internal/model"
)

// Config is what the handlers need.
type Config struct {
	Self       Self
	Store      Store
	Agent      Agent
	AgentIndex model.AgentIndex
	Rules      *model.CatalogRules
	Explainer  Engine                                        // nil: no Docker on this agent
	Tokens     Tokens                                        // nil: this agent has none of its own
	Leave      func(context.Context) error                   // leaves the cluster and ends the process; nil: only leaves
	Reload     func(context.Context) (report any, err error) // nil: there is no configuration to read again

	// SendTest sends a test notification, and returns the receiver's response; nil: this agent sends none.
	SendTest func(ctx context.Context, datacenter string) (string, error)
	// DockerConnected reports whether the engine of Explainer responds; nil: that is not known.
	DockerConnected func() bool
}

// Store is the part of the store that these endpoints use.
type Store interface {
	Stats() map[string]map[string]string
	Members(wan bool) []berth.Member
	LocalMember() berth.Member
	Coordinate() *berth.Coordinate
	Join(addrs []string, wan bool) (int, error)
	Leave(ctx context.Context) error
	ForceLeave(node string, prune, wan bool) error
}

// Agent is the part of this host's agent that these endpoints use.
type Agent interface {
	Services() []*berth.ServiceInstance // sorted by ID
	RegisterService(ctx context.Context, def *berth.ServiceDefinition, replaceChecks bool) error
	DeregisterService(ctx context.Context, id string) error                        // berth.ErrUnknownService
	ServiceMaintenance(ctx context.Context, id string, m *berth.Maintenance) error // nil ends it; berth.ErrUnknownService
	Checks() []*berth.Check                                                        // sorted by CheckID
	RegisterCheck(ctx context.Context, def *berth.CheckDefinition) error           // berth.ErrUnknownService for its ServiceID
	DeregisterCheck(ctx context.Context, id string) error                          // berth.ErrUnknownCheck
	UpdateTTL(id, status, output string) error                                     // berth.ErrUnknownCheck, berth.ErrNotTTL
	NodeMaintenance(ctx context.Context, m *berth.Maintenance) error
	Watch() <-chan struct{} // closed at the next change
}

// Engine is this host's Docker engine.
type Engine interface {
	Engine() string // its ID; "" is not known yet
}

// Tokens are the tokens that are configured for this agent.
type Tokens interface {
	SetToken(kind, token string) error
}

// Self describes this agent.
type Self struct {
	NodeName          string
	NodeID            string
	Datacenter        string
	PrimaryDatacenter string
	Server            bool
	Version           string // "1.21.4"
	Revision          string
	BuildDate         string // RFC 3339
	NodeMeta          map[string]string
	DebugConfig       any // the running configuration without secrets
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
