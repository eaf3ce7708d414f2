package store

import (
	"cmp"
	"context"
	"slices"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/signal"
	"berth/store/consensus"
	"berth/store/fsm"
	"berth/store/gossip"
	"berth/store/internal/aclcompat"
	"berth/store/internal/coordinates"
	"berth/store/internal/credentials"
	"berth/store/internal/fork"
	"berth/store/internal/formation"
	"berth/store/internal/hosttoken"
	"berth/store/internal/identity"
	"berth/store/internal/joiner"
	"berth/store/internal/leaderclock"
	"berth/store/internal/membership"
	"berth/store/internal/missinghosts"
	"berth/store/internal/ports"
	"berth/store/internal/quorum"
	"berth/store/internal/recoverer"
	"berth/store/internal/roster"
	"berth/store/internal/storedir"
	"berth/store/internal/verify"
	"berth/store/leader"
	"berth/store/transport"
)

// loadCredentials reads the host's credentials, which replace the gossip settings and the primary datacenter in cfg.
func loadCredentials(cfg *Config) (*credentials.Keeper, error) {
	k, err := credentials.Load(credentials.Config{
		Logger: cfg.Logger, Dir: cfg.DataDir, NodeName: cfg.NodeName, Datacenter: cfg.Datacenter, Server: cfg.Server,
		SetUpByInit: cfg.SetUpByInit, OwnTLS: cfg.TLS != nil, ClearText: cfg.Gossip.TakeClear || cfg.Gossip.SendClear,
	})
	if err != nil {
		return nil, err
	}
	if r := k.Roster(); r != nil {
		cfg.EncryptKey, cfg.Isolated = r.GossipKeys[0], false
		cfg.Gossip.TakeClear, cfg.Gossip.SendClear = false, false
		cfg.ACL.Primary = cmp.Or(r.Primary, cfg.ACL.Primary)
	} else if k.Lost() {
		cfg.EncryptKey = ""
	}
	return k, nil
}

// openOwnDataDir opens the directory in which berth may write, and puts it into cfg, so that no
// message tells an operator to move or remove another program's files.
func openOwnDataDir(cfg *Config) (storedir.Dir, error) {
	path, err := datadir.Resolve(cfg.DataDir, cfg.Server)
	if err != nil {
		return storedir.Dir{}, err
	}
	datadir.Explain(cfg.Logger, cfg.DataDir, path)
	cfg.DataDir = path
	return storedir.Open(path)
}

// openPorts binds the agent's ports. onEvent gets the user events of gossip.
func openPorts(cfg *Config, dir storedir.Dir, id string, onEvent func(string, []byte, uint64)) (*ports.Ports, error) {
	keeper, err := loadCredentials(cfg)
	if err != nil {
		return nil, err
	}
	lan := gossip.Config{
		Key: cfg.EncryptKey, Rejoin: cfg.RejoinAfter, TombstoneTimeout: cfg.TombstoneAfter, LeaveDelay: cfg.LeaveDelay,
		NoCoordinates: cfg.NoCoordinates, Drop: cfg.Net.Drop, TakeClear: cfg.Gossip.TakeClear, SendClear: cfg.Gossip.SendClear,
	}
	wan := lan
	wan.BindAddr, wan.BindPort, wan.Allowed = cfg.Net.BindWAN, cfg.Net.WANPort, cfg.Net.AllowedWAN
	wan.Timing, wan.ReconnectTimeout = cfg.Gossip.WAN, cfg.Gossip.ReconnectAfterWAN
	lan.BindAddr, lan.BindPort, lan.Allowed = cfg.Net.BindLAN, cfg.Net.LANPort, cfg.Net.AllowedLAN
	lan.Timing, lan.ReconnectTimeout, lan.OnEvent = cfg.Gossip.LAN, cfg.ReconnectAfter, onEvent
	// A server belongs to the cluster of its log, a client with a certificate to that one's, and a command may name
	// any member.
	if !cfg.Server && keeper.Roster() == nil && !slices.ContainsFunc(cfg.Join.LAN, joiner.IsCommand) {
		lan.Seeds = cfg.Join.LAN
	}
	self := &identity.Node{
		NodeName: cfg.NodeName, ID: id, Datacenter: cfg.Datacenter, Primary: cfg.ACL.Primary, Version: cfg.Version,
		Server: cfg.Server, NonVoter: cfg.NonVoter, BootstrapExpect: cfg.BootstrapExpect, SetUpByInit: cfg.SetUpByInit,
		JoinsWAN: len(cfg.Join.WAN) > 0, AdvertiseAddr: cfg.Net.AdvertiseAddr, AdvertiseAddrWAN: cfg.Net.AdvertiseAddrWAN,
	}
	closeUnused := time.Minute
	if self.Server { // which would need a new handshake for an election, or with a distant datacenter
		closeUnused = 0
	}
	return ports.Open(ports.Config{
		Config: membership.Config{
			Logger: cfg.Logger, Self: self, Credentials: keeper, DataDir: dir, LAN: lan, WAN: wan,
			NoKeyringFile: cfg.Gossip.NoKeyringFile, ACLMode: cfg.ACL.Mode, ReconnectIn: cfg.Gossip.ReconnectIn,
		},
		BindAddr: cfg.Net.BindAddr, ServerPort: cfg.Net.ServerPort, Loopback: cfg.Net.local(), Isolated: cfg.Isolated,
		Transport: transport.Config{
			Logger: cfg.Logger, TLS: cfg.TLS, Handshake: cfg.Limits.Handshake, ConnsPerAddr: cfg.Limits.ConnsPerAddr, Long: lasting,
			CloseUnused: closeUnused,
		},
	})
}

// newRouter opens the features that servers and clients share. The caller sets the role.
func newRouter(cfg *Config, dir storedir.Dir, p *ports.Ports) *router {
	r := &router{
		self: p.Self, directory: p.Directory, announcer: p.Announcer, rpc: p.RPC, credentials: p.Credentials,
		ports: p, dataDir: dir, clock: leaderclock.New(p.Self.ID), cfg: cfg, log: cfg.Logger,
	}
	r.limits.Store(newLimiter(cfg.Limits))
	r.roster = roster.NewFollower(roster.FollowerConfig{
		Logger: r.log, Self: r.self, Directory: r.directory, Announcer: r.announcer, RPC: r.rpc, Credentials: r.credentials,
		Router: routeAdapter{r}, RejoinEvery: cfg.Join.Interval, ServerPort: cfg.Net.ServerPort,
	})
	r.joiner = joiner.New(joiner.Config{
		Logger: r.log, Self: r.self, Directory: r.directory, RPC: r.rpc, Credentials: r.credentials, DataDir: r.dataDir,
		LAN:   joiner.Target{Addrs: cfg.Join.LAN, Max: cfg.Join.Max, Interval: cfg.Join.Interval},
		WAN:   joiner.Target{Addrs: cfg.Join.WAN, Max: cfg.Join.MaxWAN, Interval: cfg.Join.IntervalWAN},
		State: stateAdapter{r}.State, Roster: r.roster,
	})
	return r
}

// quorumRule decides whether a vote may end.
func (s *server) quorumRule() quorum.Rule {
	return quorum.Rule{
		Peers: operations{s}.members, CanVote: s.canVote,
		Name: func(id string) string { return cmp.Or(s.serverNames()[id], "the voter "+id+" (see `berth doctor`)") },
	}
}

func openServer(r *router, onChange func([]berth.Change)) (*server, error) {
	s := &server{
		router: r, born: time.Now(), onChange: onChange,
		handOvers: backoff.Backoff{Min: 10 * time.Millisecond, Max: 2 * time.Second},
		coords:    signal.NewQueue[coordinates.Update](coordinateBatch), forget: signal.NewQueue[string](64),
	}
	s.versions = aclcompat.New(aclcompat.Config{
		Logger: s.log, Self: s.self, Directory: s.directory, Announcer: s.announcer, RPC: s.rpc,
		State: s.state, Agents: agentsAdapter{s}, WaitsLimit: findLimit,
	})
	s.formation = formation.New(formation.Config{
		Logger: s.log, Self: s.self, Directory: s.directory, Announcer: s.announcer, RPC: s.rpc, Credentials: s.credentials,
		DataDir: s.dataDir, JoinLAN: s.cfg.Join.LAN, UserData: s.cfg.userData(),
		Store: stateAdapter{r}, Raft: raftAdapter{s}, Leader: routeAdapter{r}, Joiner: s.joiner, Versions: s.versions,
	})
	s.fsm = fsm.New(s.log, s.onCommit)
	s.fsm.Fatal, s.fsm.OnClusterID, s.fsm.OnVerify = s.unreadable, s.formation.AdoptClusterID, s.checkpoints.Mark
	var err error
	s.raft, err = s.formation.OpenRaft(consensus.Options{
		Dir: s.dataDir.Join(datadir.Raft.Name), ID: s.self.ID, Addr: s.self.Addr, Settings: s.cfg.Raft.settings(),
		Logger: s.log, Network: raftNetwork{s.rpc.Transport, s.credentials.Revoked}, AddressOf: s.directory.AddressOf,
		Machine: s.fsm, NewMachine: func() consensus.Machine { return fsm.New(s.log, nil) }, Fatal: s.fatal, OnHeartbeat: s.meter.Heard,
		IsOlder: s.directory.IsOlder, MayRemove: func(id string) error { return s.quorumRule().Check(context.Background(), id) },
		ContactLimit: func() time.Duration { return leader.AutopilotConfig(s.state()).LastContactThreshold.D() },
	})
	if err != nil {
		return nil, err
	}
	r.stopped = s.raft.Stopped()
	s.feed = s.newFeed()
	s.fences.LeaderChanged = s.leaderChanged.Wait
	s.openFeatures()
	return s, nil
}

// openFeatures wires the features that need the raft log.
func (s *server) openFeatures() {
	r := s.router
	s.rosterServer = roster.NewServer(s.roster, roster.ServerConfig{
		Self: s.self, Directory: s.directory, Announcer: s.announcer, Credentials: s.credentials, DataDir: s.dataDir,
		State: s.state, Raft: raftAdapter{s}, Router: routeAdapter{r}, UserData: s.cfg.userData(),
	})
	s.missing = missinghosts.New(missinghosts.Config{
		Self: s.self, Directory: s.directory, Credentials: s.credentials,
		Raft: raftAdapter{s}, Roster: s.roster,
	})
	s.hostTokens = hosttoken.NewIssuer(hosttoken.IssuerConfig{
		Logger: s.log, Self: s.self, Directory: s.directory,
		Store: stateAdapter{r}, Router: routeAdapter{r},
	})
	s.verifier = verify.New(verify.Config{
		Logger: s.log, Self: s.self, Directory: s.directory, RPC: s.rpc,
		Raft: s.raft, Store: stateAdapter{r}, Checkpoints: &s.checkpoints,
	})
	s.duties = leader.New(leader.Config{
		Log: s.log, Members: s.directory.LAN.Members, Raft: s.raft, State: s.state, Propose: s.propose, Progress: s.progress,
		Forget: func(name string) { s.forget.Put(name) },
		Self: leader.Self{
			Node: s.cfg.NodeName, ID: s.self.ID, Datacenter: s.cfg.Datacenter, WANAddr: s.cfg.Net.AdvertiseAddrWAN,
			TaggedAddresses: s.cfg.TaggedAddresses, NodeMeta: s.cfg.NodeMeta,
		},
		Interval: s.cfg.ReconcileInterval, ReconnectAfter: s.cfg.ReconnectAfter, TombstoneTTL: s.cfg.TombstoneTTL, Autopilot: s.cfg.Autopilot,
		Primary: s.cfg.ACL.Primary, InitialToken: s.cfg.ACL.InitialToken, Shared: s.sharedACL,
		Admitted: s.formation.Admitted, HoldsACL: s.versions.HoldsACL, Expects: s.missing.Expects, EndLease: s.lockDelays.EndLease,
		Roster: s.credentials.Roster,
	})
	s.forks = fork.New(fork.Config{
		Logger: s.log, Self: s.self, Directory: s.directory, Announcer: s.announcer, RPC: s.rpc, Credentials: s.credentials,
		Raft: raftAdapter{s}, State: s.state, UserData: s.cfg.userData(),
	})
	s.primaries = &fork.Primaries{
		Self: s.self, Directory: s.directory, Credentials: s.credentials,
		Leader: s.duties, Router: routeAdapter{r},
	}
	s.directory.OnMembers = func(all []berth.Member) { s.duties.MembersChanged(all...) }
}

// openFeatures wires the features that need the role. tokens and raft are nil on a client.
func (s *Store) openFeatures(tokens *hosttoken.Issuer, raft *consensus.Log) (err error) {
	s.hostToken = hosttoken.NewHolder(hosttoken.HolderConfig{
		Self: s.self, Directory: s.directory, RPC: s.rpc,
		Store: stateAdapter{s.router}, Router: routeAdapter{s.router}, Authorizer: s, Issuer: tokens,
	})
	s.reader = s.newReader(s.router.role)
	s.recovery, err = recoverer.New(recoverer.Config{
		Logger: s.log, Self: s.self, Directory: s.directory, RPC: s.rpc, Credentials: s.credentials, DataDir: s.dataDir,
		State: s.state, Raft: raft,
	})
	return err
}
