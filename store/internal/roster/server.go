// Package roster spreads the list of hosts that have a certificate, and with it the gossip keys. Every agent has a
// Follower. A Server also changes the roster and issues certificates.
package roster

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"berth/internal/signal"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/storedir"
	"berth/store/state"
)

// ServerConfig is what a Server needs besides its agent's Follower.
type ServerConfig struct {
	Self        *identity.Node
	Directory   *membership.Directory
	Announcer   *membership.Announcer
	Credentials *credentials.Keeper
	DataDir     storedir.Dir // gets new credentials if this server has lost its own

	State    func() *state.Store
	Raft     Raft
	Router   Router
	UserData interface{ Kinds(*state.Reader) []string } // lists the kinds of users' data in a state
}

// Raft is this server's part in raft. A Server proposes only the roster.
type Raft interface {
	// Inactive reports whether this server has left its cluster, or has no data.
	Inactive() bool
	Leads() bool
	// LeadsSoon is Leads, after the wait for a new leader to catch up.
	LeadsSoon(context.Context) bool
	Peers() []consensus.Server
	// ProposeHere writes to this server's own log, and fails if another server leads.
	ProposeHere(context.Context, command.Command) (command.Result, error)
}

// Server is a server's part: it changes the roster, issues certificates, and sends both to the other agents.
type Server struct {
	follower  *Follower
	log       *slog.Logger
	cfg       ServerConfig
	editing   signal.Mutex // held while the leader changes the roster
	wasUnused bool         // the restore that holds editing has found the cluster as `berth init` left it

	ahead atomic.Pointer[laterRoster]
}

// laterRoster is what a client has last claimed beyond the roster of the primary datacenter's leader.
type laterRoster struct {
	serial int64
	at     time.Time
}

// NewServer starts nothing.
func NewServer(f *Follower, cfg ServerConfig) *Server {
	return &Server{follower: f, log: f.log, cfg: cfg}
}
