package web

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/logs"
)

// Config is what all calls of a server need.
type Config struct {
	Logger       *slog.Logger
	Store        Store
	Tokens       Tokens       // nil: this agent has none of its own
	Certificates Certificates // nil: no request may name its token by a hash
	NodeName     string
	Datacenter   string
	Stopping     func() bool // reports whether the server has begun to shut down
	Exchanging   func() bool // reports whether hosts tell each other their instances, for lack of a leader

	// Authorizer is the deprecated check that applies besides ACLs; nil allows all.
	Authorizer func(ctx context.Context, token, resource, verb, name string) error

	Pretty  bool // indent all JSON
	NoCache bool // ignore ?cached

	DefaultQueryTime  time.Duration
	MaxQueryTime      time.Duration
	DiscoveryMaxStale time.Duration

	MaxBodyBytes     int64
	KVMaxValueSize   int64
	TxnMaxRequestLen int64
}

// Store knows what tokens allow, and whether this agent leads.
type Store interface {
	Usage(ctx context.Context, q berth.QueryOptions) (berth.Usage, berth.QueryMeta, error) // the cheapest read

	// Rights returns what a token may do; "" is a client without one. The error is berth.ErrACLNotFound for an unknown or
	// expired token, or says that no server could be asked.
	Rights(ctx context.Context, secret string) (*acl.Rights, error)
	ACLMode() string                     // in force: berth.ACLOff, ...
	AgentRights(node string) *acl.Rights // what an agent may do when it asks for itself
	RightsChanged() <-chan struct{}      // closed when some token, role or policy changes next
	Note(u berth.ACLUse)                 // counts a request that mode deny would refuse
}

// Tokens are the tokens that are configured for this agent.
type Tokens interface {
	UserToken() string           // for requests without a token; "" is the anonymous token
	Recovery(secret string) bool // is this the token that works without servers?
}

// Certificates finds a token by its hash, for requests that a server passes to a client agent.
type Certificates interface {
	RightsOfHash(ctx context.Context, hash string) (*acl.Rights, error)
}

// Shared is what the calls of one server have in common. It is safe for concurrent use.
type Shared struct {
	cfg           Config
	turns         chan struct{}   // has an element for each request that computes at length
	compressing   atomic.Int64    // long responses
	emptiedLogged [256]logs.Every // by a hash of the client
}

// NewShared returns the state for the calls of one server.
func NewShared(cfg Config) *Shared { return &Shared{cfg: cfg, turns: newTurns()} }
