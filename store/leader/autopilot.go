package leader

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"

	"berth"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/member"
	"berth/store/state"
)

// Raft changes the set of servers; *consensus.Log is one.
type Raft interface {
	Servers() ([]consensus.Server, uint64)
	AddServer(consensus.Server) error
	RemoveServer(id string) error
	Autopilot(autopilot.ApplicationIntegration, ...autopilot.Option) *autopilot.Autopilot
	Stopped() <-chan struct{}
}

// AutopilotConfig returns the configuration in a state, or the default.
func AutopilotConfig(s *state.Store) berth.AutopilotConfig {
	if _, c := s.Read().Autopilot(); c != nil {
		return *c
	}
	return berth.DefaultAutopilot()
}

// pilot connects the autopilot library with the cluster.
type pilot struct {
	*Config
	*autopilot.Autopilot
}

// startAutopilot runs autopilot. The function that it returns ends autopilot and waits for the end.
func (l *Leader) startAutopilot(ctx context.Context) (stop func()) {
	l.initAutopilot(ctx)
	stabilize := AutopilotConfig(l.State()).ServerStabilizationTime.D()
	every := min(autopilot.DefaultReconcileInterval, max(200*time.Millisecond, stabilize))
	p := &pilot{Config: &l.Config}
	promotions := promoter{&l.Config, time.Now(), &l.members.departing, autopilot.DefaultPromoter()}
	p.Autopilot = l.Raft.Autopilot(p, autopilot.WithPromoter(promotions),
		autopilot.WithUpdateInterval(min(autopilot.DefaultUpdateInterval, every)), autopilot.WithReconcileInterval(every))
	p.Start(ctx)
	l.pilot.Store(p)
	return func() {
		l.pilot.Store(nil)
		select {
		case <-p.Stop():
		case <-l.Raft.Stopped(): // it may wait for an answer of raft that never comes
		}
	}
}

// initAutopilot writes the first autopilot configuration into a new cluster.
func (l *Leader) initAutopilot(ctx context.Context) {
	if _, c := l.State().Read().Autopilot(); c != nil {
		return
	}
	c := berth.DefaultAutopilot()
	if l.Config.Autopilot != nil {
		c = *l.Config.Autopilot
		c.ModifyIndex = 0
	}
	if _, err := l.Propose(ctx, &command.Autopilot{Config: c, CAS: true}); err != nil && ctx.Err() == nil {
		l.Log.Warn("write autopilot configuration", "err", err)
	}
}

// Health is autopilot's report on the servers, or berth.ErrNotLeader while this server does not lead.
func (l *Leader) Health() (berth.AutopilotHealth, error) {
	p := l.pilot.Load()
	if p == nil {
		return berth.AutopilotHealth{}, berth.ErrNotLeader
	}
	st := p.GetState()
	out := berth.AutopilotHealth{Healthy: st.Healthy, FailureTolerance: st.FailureTolerance}
	for _, x := range st.Servers {
		out.Servers = append(out.Servers, berth.ServerHealth{
			ID: string(x.Server.ID), Name: x.Server.Name, Address: string(x.Server.Address), SerfStatus: string(x.Server.NodeStatus),
			Version: x.Server.Version, Leader: x.State == autopilot.RaftLeader, LastContact: berth.Duration(x.Stats.LastContact),
			LastTerm: x.Stats.LastTerm, LastIndex: x.Stats.LastIndex, Healthy: x.Health.Healthy, Voter: x.HasVotingRights(), StableSince: x.Health.StableSince,
		})
	}
	slices.SortFunc(out.Servers, func(a, b berth.ServerHealth) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

// AutopilotConfig returns the configuration to the library.
func (p *pilot) AutopilotConfig() *autopilot.Config {
	c := AutopilotConfig(p.State())
	return &autopilot.Config{
		CleanupDeadServers: c.CleanupDeadServers, LastContactThreshold: c.LastContactThreshold.D(), MaxTrailingLogs: c.MaxTrailingLogs,
		MinQuorum: c.MinQuorum, ServerStabilizationTime: c.ServerStabilizationTime.D(),
	}
}

// NotifyState does nothing, because Health reads the state when needed.
func (p *pilot) NotifyState(*autopilot.State) {}

// FetchServerStats asks all servers how far their logs reach.
func (p *pilot) FetchServerStats(ctx context.Context, servers map[raft.ServerID]*autopilot.Server) map[raft.ServerID]*autopilot.ServerStats {
	out := map[raft.ServerID]*autopilot.ServerStats{}
	for id, x := range p.Progress(ctx) {
		if _, ok := servers[raft.ServerID(id)]; ok {
			st := autopilot.ServerStats(x)
			out[raft.ServerID(id)] = &st
		}
	}
	return out
}

// KnownServers lists the servers in gossip.
func (p *pilot) KnownServers() map[raft.ServerID]*autopilot.Server {
	out := map[raft.ServerID]*autopilot.Server{}
	for _, srv := range p.servers() {
		status := autopilot.NodeFailed
		switch srv.Status {
		case berth.MemberAlive:
			status = autopilot.NodeAlive
		case berth.MemberLeft:
			status = autopilot.NodeLeft
		}
		if old := out[raft.ServerID(srv.ID)]; old != nil && old.NodeStatus == autopilot.NodeAlive {
			continue
		}
		out[raft.ServerID(srv.ID)] = &autopilot.Server{
			ID: raft.ServerID(srv.ID), Name: srv.Name, Address: raft.ServerAddress(srv.Addr), NodeStatus: status,
			Version: srv.Build, RaftVersion: 3, IsLeader: srv.ID == p.Self.ID, NodeType: autopilot.NodeVoter,
		}
	}
	return out
}

func (c *Config) servers() []member.Server { return member.Servers(c.Members()) }

// RemoveFailedServer makes gossip forget a dead server. The duty that follows the members then removes it from raft.
func (p *pilot) RemoveFailedServer(srv *autopilot.Server) {
	p.Log.Info("a dead server is removed, since it has been replaced", "server", srv.Name)
	p.Forget(srv.Name)
}

// promoter never promotes servers that must not vote. It keeps dead voters until their removal makes the cluster safer.
type promoter struct {
	*Config
	since     time.Time // of the leadership
	departing *departures
	autopilot.Promoter
}

// CalculatePromotionsAndDemotions ignores servers that must not vote. st is up to an update interval
// old: promoting a server that has left since would add it to raft again, as a dead voter.
func (p promoter) CalculatePromotionsAndDemotions(c *autopilot.Config, st *autopilot.State) autopilot.RaftChanges {
	changes := p.Promoter.CalculatePromotionsAndDemotions(c, st)
	peers, _ := p.Raft.Servers()
	mayVote := map[raft.ServerID]bool{}
	for _, srv := range p.servers() {
		inRaft := slices.ContainsFunc(peers, func(s consensus.Server) bool { return s.ID == srv.ID })
		if inRaft && srv.Status == berth.MemberAlive && !p.departing.has(srv.ID) {
			mayVote[raft.ServerID(srv.ID)] = !srv.NonVoter && p.admitted(srv)
		}
	}
	changes.Promotions = slices.DeleteFunc(changes.Promotions, func(id raft.ServerID) bool { return !mayVote[id] })
	return changes
}

// FilterFailedServerRemovals allows the removal of dead voters only if a quorum then needs fewer voters. With 1 dead of 3 it
// does not: a quorum would need 2 of 2 instead of 2 of 3, and the dead server could no longer help by coming back. When a
// new server votes in its place, the removal is allowed.
func (p promoter) FilterFailedServerRemovals(c *autopilot.Config, st *autopilot.State, f *autopilot.FailedServers) *autopilot.FailedServers {
	f = p.Promoter.FilterFailedServerRemovals(c, st, f)
	if time.Since(p.since) < staleGrace {
		f.StaleVoters, f.StaleNonVoters = nil, nil
	}
	all, _ := p.Raft.Servers()
	voters := len(consensus.Voters(all))
	if dead := len(f.FailedVoters) + len(f.StaleVoters); (voters-dead)/2 >= voters/2 {
		f.FailedVoters, f.StaleVoters = nil, nil
	}
	return f
}
