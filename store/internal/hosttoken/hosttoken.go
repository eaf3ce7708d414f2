// Package hosttoken has the ACL tokens with which root's commands run on each host. A token ends with its host's
// membership.
package hosttoken

import (
	"context"
	"log/slog"
	"time"

	"berth/internal/acl"
	"berth/store/command"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/state"
)

// IssuerConfig is what an Issuer needs besides the cluster.
type IssuerConfig struct {
	State        func() *state.Store
	Propose      func(context.Context, command.Command) (command.Result, error)
	InDatacenter func(name string, try func(rpc.Call) error) error
}

// Issuer is a server's part: it makes and ends the tokens of all hosts.
type Issuer struct {
	cluster *membership.Cluster
	log     *slog.Logger
	cfg     IssuerConfig
	born    time.Time
}

// NewIssuer starts nothing.
func NewIssuer(c *membership.Cluster, cfg IssuerConfig) *Issuer {
	return &Issuer{cluster: c, log: c.Log, cfg: cfg, born: time.Now()}
}

// HolderConfig is what a Holder needs besides the cluster.
type HolderConfig struct {
	State  func() *state.Store
	Leader func() string // its server port, or ""
	Mode   func() string // of access control, in force
	Rights func(ctx context.Context, secret string) (*acl.Rights, error)
	Issuer *Issuer // nil on a client, which asks a server
}

// Holder is every agent's part: it gets and ends the token of its own host.
type Holder struct {
	cluster *membership.Cluster
	cfg     HolderConfig
}

// NewHolder starts nothing.
func NewHolder(c *membership.Cluster, cfg HolderConfig) *Holder { return &Holder{cluster: c, cfg: cfg} }
