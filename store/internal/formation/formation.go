// Package formation decides which servers form one cluster: the first configuration of raft, the admission of further
// servers, and when a lone server abandons its history to join the others.
package formation

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"berth/internal/problems"
	"berth/internal/signal"
	"berth/internal/text/plain"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rafthistory"
	"berth/store/internal/rpc"
	"berth/store/internal/storedir"
	"berth/store/internal/userdata"
	"berth/store/state"
)

// Config is what a Formation needs.
type Config struct {
	Logger      *slog.Logger
	Self        *identity.Node
	Directory   *membership.Directory // gets this server's cluster as its Home
	Announcer   *membership.Announcer // publishes the cluster's ID
	RPC         *rpc.Client
	Credentials *credentials.Keeper // is only read
	DataDir     storedir.Dir        // has the raft files, which an abandoned history moves aside

	Store    Store
	Raft     interface{ Started() bool }
	Leader   interface{ Reconcile() }                       // adds the admitted servers to raft
	Joiner   interface{ Invited() bool }                    // reports whether an operator has run a join here
	Versions interface{ CannotReadState(node string) bool } // reports whether a server is too old for the log
	JoinLAN  []string                                       // retry_join
	UserData userdata.Server
}

// Store is the replicated state. A Formation proposes only the cluster's ID.
type Store interface {
	State() *state.Store
	Propose(context.Context, command.Command) (command.Result, error)
}

// Formation decides which cluster a server belongs to, and as the leader, which servers belong to that cluster.
type Formation struct {
	log  *slog.Logger
	cfg  Config
	raft *consensus.Log
	born time.Time

	first     bootstrap
	admission admission

	identified    chan struct{}           // closed when raft gets a cluster ID after Open
	successor     chan rafthistory.Server // 1 slot: the server whose cluster this one joins
	diverged      chan struct{}           // closed when a leader has contradicted committed entries
	abandoningFor atomic.Pointer[rafthistory.Server]
	chosen        string // the cluster that it is to join while it is empty, or ""
	justAbandoned bool   // its history for that cluster, just before this start
}

// New starts nothing. Call OpenRaft next.
func New(cfg Config) *Formation {
	s := &Formation{
		log: cfg.Logger, cfg: cfg, born: time.Now(),
		identified: make(chan struct{}), successor: make(chan rafthistory.Server, 1), diverged: make(chan struct{}),
	}
	s.admission.blank, s.first.callers = signal.NewQueue[string](16), signal.NewQueue[string](1)
	s.first.Formation, s.admission.Formation = s, s
	s.recallChoice()
	return s
}

// OpenRaft opens the log with the callbacks that concern the cluster's identity.
func (s *Formation) OpenRaft(o consensus.Options) (_ *consensus.Log, err error) {
	o.OnClusterID, o.OnDiverged = func() { close(s.identified) }, func() { close(s.diverged) }
	o.Joining, o.OnBlank, o.OnCalled = s.joining, s.admission.foundBlank, s.first.called
	s.raft, err = consensus.Open(o)
	return s.raft, err
}

// Loops run as long as the server does. One returns membership.ErrRejoin when the server has to give up its history.
func (s *Formation) Loops() []func(context.Context) error {
	return []func(context.Context) error{s.first.run, s.first.joinCallers, s.announceCluster, s.awaitRestart}
}

// Lead is the leader loop that admits servers.
func (s *Formation) Lead(ctx context.Context) { s.admission.run(ctx) }

// Stopped moves the files aside if this server abandons its history. Call it after raft has stopped in order.
func (s *Formation) Stopped() error {
	if s.abandoningFor.Load() == nil || s.raft.Diverged() {
		return nil
	}
	return s.moveRaftAside()
}

// Problem is why the leader does not admit a server. Its Kind is "" if there is none.
func (s *Formation) Problem() problems.Finding { return s.admission.last().problem }

// Foreign lists the IDs of the servers that the leader has found to be of another cluster.
func (s *Formation) Foreign() []string {
	return plain.Each(s.admission.last().Foreign, func(srv rafthistory.Server) string { return srv.ID })
}
