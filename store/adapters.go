package store

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"berth"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/internal/peersync"
	"berth/store/internal/rpc"
	"berth/store/state"
)

// The features declare small interfaces, which these types implement. The router cannot do so itself: Store embeds it,
// so each exported method would become a released name.

// stateAdapter reads this agent's copy of the replicated state, and writes through the leader.
type stateAdapter struct{ r *router }

func (a stateAdapter) State() *state.Store         { return a.r.role.state() }
func (a stateAdapter) Now() int64                  { return a.r.clock.Now() }
func (a stateAdapter) ACLMode() string             { return a.r.resolver.Mode() }
func (a stateAdapter) ACLChanged() <-chan struct{} { return a.r.aclChanged.Wait() }

func (a stateAdapter) Propose(ctx context.Context, c command.Command) (command.Result, error) {
	return a.r.propose(ctx, c)
}

func (a stateAdapter) Deregister(ctx context.Context, d *berth.Deregistration) error {
	return (&writes{a.r}).Deregister(ctx, d)
}

// routeAdapter finds the leader and the servers of other datacenters.
type routeAdapter struct{ r *router }

func (a routeAdapter) Leader() string                 { return a.r.role.leader() }
func (a routeAdapter) LeaderChanged() <-chan struct{} { return a.r.leaderChanged.Wait() }
func (a routeAdapter) Reconcile()                     { a.r.role.lookAgain() }

func (a routeAdapter) AtLeader(ctx context.Context, elsewhere func(rpc.Call) error, local func() error) error {
	return a.r.withServer(ctx, true, func(_ context.Context, to peer) error {
		if other, ok := to.(remote); ok {
			return elsewhere(other.call)
		}
		return local()
	})
}

func (a routeAdapter) InDatacenter(name string, try func(rpc.Call) error) error {
	return a.r.tryDatacenter(name, func(to remote) error { return try(to.call) })
}

func (a routeAdapter) TokenIndex(ctx context.Context, hash string) (uint64, error) {
	return a.r.tokenIndex(ctx, hash)
}

func (a routeAdapter) QueryAt(ctx context.Context, datacenter string, q *berth.ServiceQuery) ([]*berth.HealthEntry, error) {
	return a.r.queryAt(ctx, datacenter, q)
}

// raftAdapter is this server's part in raft.
type raftAdapter struct{ s *server }

func (a raftAdapter) Started() bool                      { return a.s.started.Load() }
func (a raftAdapter) Inactive() bool                     { return a.s.absent || a.s.raft.Empty() }
func (a raftAdapter) HasLeader() bool                    { return a.s.knowsLeader() }
func (a raftAdapter) InQuorum() bool                     { return a.HasLeader() && len(a.s.otherVoters()) > 0 }
func (a raftAdapter) Leads() bool                        { return a.s.leads() }
func (a raftAdapter) LeadsSoon(ctx context.Context) bool { return a.s.leadsSoon(ctx) }
func (a raftAdapter) Peers() []consensus.Server          { return operations{a.s}.members() }

func (a raftAdapter) ProposeHere(ctx context.Context, c command.Command) (command.Result, error) {
	return localPeer{a.s}.propose(ctx, c)
}

func (a raftAdapter) CheckRemoval(ctx context.Context, ids ...string) error {
	return a.s.quorumRule().Check(ctx, ids...)
}

func (a raftAdapter) RemoveServer(ctx context.Context, id string) error {
	return operations{a.s}.removeFromRaft(ctx, id)
}

// agentsAdapter sends a server's requests to other agents, clients included.
type agentsAdapter struct{ s *server }

func (a agentsAdapter) Connected(ctx context.Context, node string) bool {
	return a.s.whereWaits(ctx, target{Node: node}) != ""
}

func (a agentsAdapter) Forward(w http.ResponseWriter, r *http.Request, datacenter, node string) {
	a.s.forwardToNode(w, r, target{Datacenter: datacenter, Node: node})
}

func (a agentsAdapter) Keyring(ctx context.Context, op, key string) ([]berth.KeyringResponse, error) {
	return operations{a.s}.Keyring(ctx, op, key, 0, false)
}

func (a agentsAdapter) PingPrimary(ctx context.Context) error {
	_, err := a.s.sharedACL(ctx, 0)
	return err
}

// replicaAdapter says how current this agent's copy of the state is.
type replicaAdapter struct{ s *Store }

func (a replicaAdapter) State() *state.Store { return a.s.state() }
func (a replicaAdapter) Now() int64          { return a.s.clock.Now() }
func (a replicaAdapter) Lag() time.Duration  { return a.s.lastContact() }
func (a replicaAdapter) Leader() string      { return a.s.Leader() }

func (a replicaAdapter) Contact() (peersync.Contact, <-chan struct{}) { return a.s.live.watchContact() }

// raftNetwork keeps a revoked server from asking for votes for good. A later cluster at those addresses would report a rival.
type raftNetwork struct {
	consensus.Network
	revoked func() bool
}

func (a raftNetwork) DialRaft(addr string, timeout time.Duration) (net.Conn, error) {
	if a.revoked() {
		return nil, errors.New("this host's certificate is revoked")
	}
	return a.Network.DialRaft(addr, timeout)
}
