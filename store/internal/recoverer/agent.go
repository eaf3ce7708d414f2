package recoverer

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/join/hostcert"
	"berth/internal/join/recovery"
	"berth/internal/signal"
	"berth/store/consensus"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/internal/storedir"
	"berth/store/member"
	"berth/store/state"
)

// Config is what an Agent needs.
type Config struct {
	Logger      *slog.Logger
	Self        *identity.Node
	Directory   *membership.Directory // joins the hosts of a backup
	RPC         *rpc.Client           // surveys the servers
	Credentials *credentials.Keeper   // gets a new roster when this datacenter becomes the primary one
	DataDir     storedir.Dir          // has the backup to start from, and gets peers.json and a copy of the raft files

	State func() *state.Store
	Raft  *consensus.Log // nil on a client
}

// Agent recovers the cluster of a running agent.
type Agent struct {
	cfg     Config
	seeded  bool          // this run has begun with a backup
	restart chan struct{} // 1 slot: peers.json is written
}

// New prepares the files of a server for the recovery that they ask for, if any. Call it before raft starts.
func New(cfg Config) (a *Agent, err error) {
	a = &Agent{cfg: cfg, restart: make(chan struct{}, 1)}
	if cfg.Raft == nil || cfg.DataDir.Path == "" {
		return a, nil
	}
	if err := keepRaft(cfg.DataDir.Path); err != nil {
		cfg.Logger.Warn("the recovery goes on without a copy of the raft files", "err", err)
	}
	a.seeded, err = seed(cfg)
	return a, err
}

// Seeded reports whether this run has begun with a backup.
func (a *Agent) Seeded() bool { return a.seeded }

// Run returns membership.ErrRejoin when a step needs a new start.
func (a *Agent) Run(ctx context.Context) error {
	if a.seeded {
		defer signal.Start(ctx, a.callHosts)()
	}
	if signal.Await(ctx, a.restart) {
		return membership.ErrRejoin
	}
	return nil
}

// Survey asks every server that this agent has heard of.
func (a *Agent) Survey(ctx context.Context) recovery.Survey {
	c := a.cfg
	places := append(knownServers(c, slices.Concat(c.Directory.Members(false), c.Directory.Members(true))), a.raftPeers()...)
	if !c.Self.Server {
		return survey(c, append(places, a.catalogServers()...), func(p place) recovery.Server { return askAsClient(ctx, c, p) })
	}
	isSelf := func(p place) bool {
		return p.datacenter == c.Self.Datacenter && strings.EqualFold(p.node, c.Self.NodeName)
	}
	out := survey(c, slices.DeleteFunc(places, isSelf), func(p place) recovery.Server {
		if p.addr == c.Self.Addr { // this host has taken that server's address
			return recovery.Server{}
		}
		return askAsServer(ctx, c, p)
	})
	out.Servers = append(out.Servers, a.self())
	return out
}

func (a *Agent) self() recovery.Server {
	raft := a.cfg.Raft
	peers, _ := raft.Servers()
	log := raft.Progress()
	return recovery.Server{
		Node: a.cfg.Self.NodeName, Datacenter: a.cfg.Self.Datacenter, Self: true, Cluster: raft.ClusterID(),
		State: stateOf(len(peers) > 0 && !raft.Refilling(), raft.Leader()), Term: log.LastTerm, Index: log.LastIndex,
	}
}

// raftPeers lists the other members of raft, whom gossip may have forgotten.
func (a *Agent) raftPeers() (all []place) {
	if a.cfg.Raft == nil {
		return nil
	}
	peers, _ := a.cfg.Raft.Servers()
	_, nodes := a.cfg.State().Read().Nodes(nil)
	for _, p := range peers {
		if i := slices.IndexFunc(nodes, func(n *berth.Node) bool { return n.ID == p.ID }); i >= 0 && p.ID != a.cfg.Self.ID {
			all = append(all, place{a.cfg.Self.Datacenter, nodes[i].Name, p.Addr})
		}
	}
	return all
}

// catalogServers lists the servers of a client that has neither a roster nor met any since its start.
func (a *Agent) catalogServers() (all []place) {
	for _, e := range a.cfg.State().View().Service(berth.ConsulServiceName) {
		all = append(all, place{a.cfg.Self.Datacenter, e.Node.Name, hostPort(e.Node.Address, e.Service.Port)})
	}
	return all
}

// Take takes a step that needs no other configuration, unless the cluster has changed since it was planned.
func (a *Agent) Take(ctx context.Context, step recovery.Step) error {
	switch plan, err := recovery.Decide(a.Survey(ctx)); {
	case err != nil:
		return err
	case plan.Step != step:
		return berth.Invalid("the cluster has changed meanwhile: run the command again")
	case step == recovery.Continue:
		return a.leadAlone()
	case step == recovery.Promote:
		return a.becomePrimary()
	}
	return berth.Invalid("an agent cannot take the step " + string(step))
}

func (a *Agent) leadAlone() error {
	c := a.cfg
	peers, _ := json.Marshal([]map[string]string{{"id": c.Self.ID, "address": c.Self.Addr}}) // strings
	if err := disk.Replace(c.DataDir.Join(datadir.Raft.Name, peersFile), peers, 0o600); err != nil {
		return err
	}
	c.Logger.Warn("an operator has made this server the only one, and it starts again")
	signal.Wake(a.restart)
	return nil
}

// becomePrimary changes only this server's roster. Every agent starts again when it gets that.
func (a *Agent) becomePrimary() error {
	keeper := a.cfg.Credentials
	next, err := keeper.Roster().Edit(func(r *hostcert.Roster) error {
		r.Primary = a.cfg.Self.Datacenter
		r.BeginEra()
		return nil
	})
	if err == nil {
		_, err = keeper.Take(hostcert.Grant{Roster: next})
	}
	if err != nil {
		return err
	}
	return keeper.Save()
}

// Hosts lists those of this datacenter.
func (a *Agent) Hosts() (all []recovery.Host) {
	c := a.cfg
	for node, server := range a.expected() {
		m, met := c.Directory.Indexed().ByName[strings.ToLower(node)]
		back := met && m.Status == berth.MemberAlive
		if srv, ok := member.ParseServer(m); ok {
			back = back && srv.Cluster == c.Directory.Home.ID()
		} else if server {
			back = false
		}
		h := recovery.Host{Node: node, Server: server, Back: back || node == c.Self.NodeName}
		if _, n := a.cfg.State().Read().Node(nil, node); n != nil {
			h.Address = n.Address
		}
		all = append(all, h)
	}
	slices.SortFunc(all, func(x, y recovery.Host) int { return strings.Compare(x.Node, y.Node) })
	return all
}

// expected says for each host whether it is a server. Without a server's roster, the catalog knows best.
func (a *Agent) expected() map[string]bool {
	hosts := map[string]bool{}
	if r := a.cfg.Credentials.Roster(); r.Enforced() && a.cfg.Self.Server {
		for _, h := range r.Hosts {
			if h.Datacenter == a.cfg.Self.Datacenter {
				hosts[h.Node] = h.Server
			}
		}
		hosts[a.cfg.Self.NodeName] = true
		return hosts
	}
	for _, n := range membership.AgentNodes(a.cfg.State().Read()) {
		hosts[n.Name] = false
	}
	for _, p := range a.catalogServers() {
		hosts[p.node] = true
	}
	return hosts
}
