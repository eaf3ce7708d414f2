// Package diagapi serves the endpoints that explain what is registered, who looks it up, how it is reached and where a
// drain has not arrived. Several of them ask the agents of all hosts.
package diagapi

import (
	"context"
	"log/slog"
	"net/http"

	"berth"
	"berth/internal/choice"
	"berth/internal/lookups"
)

// Config is what the handlers need.
type Config struct {
	Logger    *slog.Logger
	Store     Store
	NodeName  string
	DNSDomain string       // "": consul
	Internal  http.Handler // the API as other agents reach it
	Live      Live         // may be nil

	// These are nil on an agent without Docker.
	Explainer Explainer
	Bridges   func() *berth.Bridges
	Projects  func(name string) []string // the Compose projects that have a name of their own

	// These are nil on an agent without DNS.
	Resolve      func(ctx context.Context, name, recordType string) (berth.Resolution, error)
	ExplainName  func(ctx context.Context, name, recordType string) (berth.Resolution, error)
	Situation    func(ctx context.Context, service string) choice.Situation // what DNS chooses instances from
	Lookups      func(service string) lookups.Host                          // who has asked for a service, or with "" for any
	Hides        func(ctx context.Context, service string) string           // the machine that has the short name too
	DNSListeners func() (addrs []string, hostResolver bool)
}

// Store is the part of the store that these endpoints use.
type Store interface {
	// Node finds a node by its name or the beginning of its ID; nil when there is none.
	Node(ctx context.Context, nameOrIDPrefix string, q berth.QueryOptions) (*berth.NodeServices, berth.QueryMeta, error)
	Services(ctx context.Context, q berth.QueryOptions) (map[string][]string, berth.QueryMeta, error)
	// Service returns all instances of a service, healthy or not. While nothing changes, it returns the
	// same slice; a slice never changes.
	Service(ctx context.Context, name string, q berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error)
	StateChecks(ctx context.Context, status string, q berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error)
	Members(wan bool) []berth.Member
	// Forward sends a request to the agent where it has to run, and returns true when it has written an
	// answer: that of the other agent, or an error because there is none. It returns false, and has
	// written nothing, when the request has to run here.
	Forward(w http.ResponseWriter, r *http.Request, route berth.Route) bool
}

// Live is what an agent learns from other hosts directly.
type Live interface {
	// Exchanging reports whether hosts tell each other their instances, for lack of a leader.
	Exchanging() bool
	// Serverless reports whether all servers have failed, so that no request should wait for one.
	Serverless() bool
	// ServiceAt returns the instances of a service as another host's DNS has them, unless asked is false.
	ServiceAt(ctx context.Context, node, service string) (entries []*berth.HealthEntry, asked bool, err error)
}

// Explainer reports what is registered of each container, and why.
type Explainer interface {
	Explain(container string) []berth.ContainerReport // by name, ID or beginning of an ID; "" is all
	Trouble() error                                   // why containers may be missing or shown as last seen
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
