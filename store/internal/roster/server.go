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
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/internal/storedir"
	"berth/store/state"
)

// ServerConfig is what a Server needs besides its agent's Follower.
type ServerConfig struct {
	Self          *identity.Node
	Directory     *membership.Directory
	Announcer     *membership.Announcer
	Credentials   *credentials.Keeper
	DataDir       storedir.Dir
	LeaderChanged *signal.Broadcast

	State       func() *state.Store
	Inactive    func() bool // this server has left, or has no data
	HasUserData func() bool

	Leader    func() string // its server port, or ""
	Leads     func() bool
	LeadsSoon func(context.Context) bool // Leads, after the wait for a new leader to catch up
	// ProposeHere writes to this server's own log, and fails if another server leads.
	ProposeHere func(context.Context, command.Command) (command.Result, error)

	// AtLeader waits for a leader. It runs local if that is this server, and else remote.
	AtLeader     func(ctx context.Context, remote func(rpc.Call) error, local func() error) error
	InDatacenter func(name string, try func(rpc.Call) error) error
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
