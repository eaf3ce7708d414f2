package store

import (
	"context"
	"sync"

	"berth"
	"berth/internal/join/removal"
	"berth/store/internal/decommission"
)

// Remover is a store's part in `berth remove`, on the server that runs it.
type Remover struct {
	store   *Store
	running sync.Mutex // two removals at once could each count on the other's vote
}

// NewRemover starts nothing.
func NewRemover(s *Store) *Remover { return &Remover{store: s} }

// Plan says what Remove would do, or why it would refuse. datacenter may be "" for this one.
func (r *Remover) Plan(ctx context.Context, datacenter, node string) (removal.Plan, error) {
	return planOf(r.store.planRemoval(ctx, datacenter, node))
}

// PlanClients says what RemoveClients would do, or why it would refuse.
func (r *Remover) PlanClients(ctx context.Context, datacenter string, which removal.Clients) (removal.Plan, error) {
	return planOf(r.store.planClientRemoval(ctx, datacenter, which))
}

func planOf(h *decommission.Removal, err error) (removal.Plan, error) {
	if err != nil {
		return removal.Plan{}, err
	}
	return h.Plan, nil
}

// Remove takes a host out of the cluster for good. Once it has begun, it goes on without its caller.
func (r *Remover) Remove(ctx context.Context, datacenter, node string) (removal.Plan, error) {
	return r.run(ctx, func() (*decommission.Removal, error) { return r.store.planRemoval(ctx, datacenter, node) })
}

// RemoveClients is Remove for several clients, with one key rotation.
func (r *Remover) RemoveClients(ctx context.Context, datacenter string, which removal.Clients) (removal.Plan, error) {
	return r.run(ctx, func() (*decommission.Removal, error) { return r.store.planClientRemoval(ctx, datacenter, which) })
}

func (r *Remover) run(ctx context.Context, plan func() (*decommission.Removal, error)) (removal.Plan, error) {
	if !r.running.TryLock() {
		return removal.Plan{}, berth.Invalid("this server is still removing a host: try again in a moment")
	}
	defer r.running.Unlock()
	h, err := plan()
	if err != nil {
		return removal.Plan{}, err
	}
	return h.Run(ctx)
}

// planRemoval changes nothing.
func (s *Store) planRemoval(ctx context.Context, datacenter, node string) (*decommission.Removal, error) {
	cfg, err := s.removalConfig(node)
	if err != nil {
		return nil, err
	}
	return decommission.Plan(ctx, *cfg, datacenter, node)
}

func (s *Store) planClientRemoval(ctx context.Context, datacenter string, which removal.Clients) (*decommission.Removal, error) {
	cfg, err := s.removalConfig("")
	if err != nil {
		return nil, err
	}
	return decommission.PlanClients(ctx, *cfg, datacenter, which)
}

// removalConfig fails on an agent that can remove no host. Its advice does not name node as a place for the command.
func (s *Store) removalConfig(node string) (*decommission.Config, error) {
	if s.absence != "" {
		return nil, berth.Invalid(s.absence.finding().String())
	}
	return s.operator.removalConfig(node)
}

func (c *client) removalConfig(node string) (*decommission.Config, error) {
	return nil, berth.Invalid("this host is a client: run the command on " + decommission.LivingServers(c.directory.Servers(), node))
}

func (s operations) removalConfig(string) (*decommission.Config, error) {
	if s.leader() == "" {
		return nil, berth.Invalid("a removal needs a quorum. " + s.whyNoLeader())
	}
	return &decommission.Config{
		Logger: s.log, Self: s.self, Directory: s.directory, RPC: s.rpc, Credentials: s.credentials,
		Store: stateAdapter{s.router}, Raft: raftAdapter{s.server}, Agents: agentsAdapter{s.server},
		Roster: s.rosterServer, HostTokens: s.hostTokens, Missing: s.missing, Forks: s.forks,
	}, nil
}
