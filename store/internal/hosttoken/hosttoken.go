// Package hosttoken has the ACL tokens with which root's commands run on each host. A token ends with its host's
// membership.
package hosttoken

import (
	"context"
	"log/slog"
	"time"

	"berth/internal/acl"
	"berth/store/command"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/state"
)

// Replica is this agent's copy of the replicated state.
type Replica interface {
	State() *state.Store
	ACLChanged() <-chan struct{}
}

// Store is a Replica that also writes, through the leader. An Issuer proposes only ACL tokens and policies.
type Store interface {
	Replica
	Now() int64 // the leader's clock, in Unix nanoseconds
	Propose(context.Context, command.Command) (command.Result, error)
}

// Router finds other servers.
type Router interface {
	Leader() string // the leader's server port, or ""
	// InDatacenter tries the servers of another datacenter in turn.
	InDatacenter(name string, try func(rpc.Call) error) error
}

// Authorizer resolves the secret of a token to its permissions.
type Authorizer interface {
	ACLMode() string // the mode in force
	Rights(ctx context.Context, secret string) (*acl.Rights, error)
}

// IssuerConfig is what an Issuer needs.
type IssuerConfig struct {
	Logger    *slog.Logger
	Self      *identity.Node
	Directory *membership.Directory // says which hosts are still members
	Store     Store
	Router    Router
}

// Issuer is a server's part: it makes and ends the tokens of all hosts.
type Issuer struct {
	log  *slog.Logger
	cfg  IssuerConfig
	born time.Time
}

// NewIssuer starts nothing.
func NewIssuer(cfg IssuerConfig) *Issuer {
	return &Issuer{log: cfg.Logger, cfg: cfg, born: time.Now()}
}

// HolderConfig is what a Holder needs.
type HolderConfig struct {
	Self       *identity.Node
	Directory  *membership.Directory
	RPC        *rpc.Client
	Store      Replica
	Router     Router
	Authorizer Authorizer
	Issuer     *Issuer // nil on a client, which asks a server
}

// Holder is every agent's part: it gets and ends the token of its own host.
type Holder struct {
	cfg HolderConfig
}

// NewHolder starts nothing.
func NewHolder(cfg HolderConfig) *Holder { return &Holder{cfg: cfg} }
