// Package decommission is a server's side of `berth remove`: it takes hosts out of the cluster for good. Plan and
// PlanClients check a removal and list its steps. Removal.Run then changes raft, the roster, the ACL tokens, gossip and
// the catalog.
package decommission

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"berth"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/roster"
	"berth/store/internal/rpc"
	"berth/store/state"
)

// Config is what a removal needs of the server that runs it.
type Config struct {
	Logger      *slog.Logger
	Self        *identity.Node
	Directory   *membership.Directory // the removed members are pruned from its pools
	RPC         *rpc.Client           // probes the servers of a lost datacenter
	Credentials *credentials.Keeper   // has the roster in force, and is only read

	Store      Store
	Raft       Raft
	Agents     Agents
	Roster     Roster
	HostTokens HostTokens
	Missing    MissingHosts
	Forks      Forks
}

// Store is the replicated state. A removal deregisters nodes, and unpins a retired datacenter.
type Store interface {
	State() *state.Store
	Now() int64 // the leader's clock, in Unix nanoseconds
	Propose(context.Context, command.Command) (command.Result, error)
	Deregister(context.Context, *berth.Deregistration) error
}

// Raft is the raft configuration of this datacenter.
type Raft interface {
	Peers() []consensus.Server
	// CheckRemoval refuses if the quorum needs the votes of these peers.
	CheckRemoval(ctx context.Context, ids ...string) error
	RemoveServer(ctx context.Context, id string) error
}

// Agents sends requests to the other agents.
type Agents interface {
	// Connected reports whether a client agent waits for requests at any server.
	Connected(ctx context.Context, node string) bool
	// Forward has the agent of a node respond to a request.
	Forward(w http.ResponseWriter, r *http.Request, datacenter, node string)
	// Keyring installs, uses or removes a gossip key on all agents.
	Keyring(ctx context.Context, op, key string) ([]berth.KeyringResponse, error)
	// PingPrimary fails unless the leader of the primary datacenter responds.
	PingPrimary(context.Context) error
}

// Roster revokes host certificates, and rotates the keys that a removed host knows.
type Roster interface {
	Census() roster.Census
	Edit(context.Context, roster.Edit) error
	RotateKeys(context.Context) error
}

// HostTokens ends the ACL tokens of root's commands.
type HostTokens interface {
	Revoke(ctx context.Context, nodes ...string) error
	ReplaceAll(context.Context) error
}

// MissingHosts knows how long a host of this datacenter has been silent at least.
type MissingHosts interface {
	Silence(node string) time.Duration
}

// Forks describes the data that only one node has, as a server of a second cluster. Loss is "" for any other node.
type Forks interface{ Loss(node string) string }
