// Package aclapi serves /v1/acl: policies, roles, tokens, templates and the records of a dry run.
package aclapi

import (
	"context"
	"log/slog"

	"berth"
	"berth/internal/acl"
)

// Config is what the handlers need.
type Config struct {
	Logger            *slog.Logger
	Store             Store
	NodeName          string
	Datacenter        string
	PrimaryDatacenter string
	Server            bool // this agent is a server
}

// Store is the part of the store that these endpoints use.
type Store interface {
	Members(wan bool) []berth.Member
	// Rights returns what a token may do; "" is a client without one. The error is berth.ErrACLNotFound for an unknown or
	// expired token, or says that no server could be asked.
	Rights(ctx context.Context, secret string) (*acl.Rights, error)
	ACLMode() string                                                                                    // in force: berth.ACLOff, ...
	ACLPolicies(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLPolicy, berth.QueryMeta, error) // by name
	ACLRoles(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLRole, berth.QueryMeta, error)      // by name
	ACLTokens(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLToken, berth.QueryMeta, error)    // by AccessorID
	ACLToken(ctx context.Context, accessor string, q berth.QueryOptions) (*berth.ACLToken, berth.QueryMeta, error)
	ACLWrite(ctx context.Context, op berth.ACLOp) (stored berth.ACLOp, err error) // berth.ErrACLNotFound for the delete of what is not there
	ACLBootstrap(ctx context.Context, secret string) (*berth.ACLToken, error)     // the first management token; with secret "" it gets one
	ACLStatus(ctx context.Context) (berth.ACLStatus, error)                       // at a server
	ACLReplication() berth.ACLReplication                                         // at the leader
	ACLAdopt(ctx context.Context) error                                           // at the leader
	ACLUses(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLUse, berth.QueryMeta, error)
	ACLForgetUses(ctx context.Context, accessor string) error // "": of all tokens
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
