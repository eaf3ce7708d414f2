// Package hosttoken has the ACL tokens with which root's commands run on each host. A token ends with its host's
// membership.
package hosttoken

import (
	"context"
	"log/slog"
	"time"

	"berth/internal/acl"
	"berth/internal/signal"
	"berth/store/command"
	"berth/store/internal/identity"
	"berth/store/internal/leaderclock"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/state"
)

// IssuerConfig is what an Issuer needs.
type IssuerConfig struct {
	Logger     *slog.Logger
	Self       *identity.Node
	Directory  *membership.Directory
	Clock      *leaderclock.Clock
	ACLChanged *signal.Broadcast

	State        func() *state.Store
	Propose      func(context.Context, command.Command) (command.Result, error)
	InDatacenter func(name string, try func(rpc.Call) error) error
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
	ACLChanged *signal.Broadcast

	State  func() *state.Store
	Leader func() string // its server port, or ""
	Mode   func() string // of access control, in force
	Rights func(ctx context.Context, secret string) (*acl.Rights, error)
	Issuer *Issuer // nil on a client, which asks a server
}

// Holder is every agent's part: it gets and ends the token of its own host.
type Holder struct {
	cfg HolderConfig
}

// NewHolder starts nothing.
func NewHolder(cfg HolderConfig) *Holder { return &Holder{cfg: cfg} }
