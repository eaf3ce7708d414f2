package store

import (
	"cmp"
	"slices"

	"berth/internal/datadir"
	"berth/store/gossip"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/joiner"
	"berth/store/internal/leaderclock"
	"berth/store/internal/membership"
	"berth/store/internal/ports"
	"berth/store/internal/roster"
	"berth/store/internal/storedir"
	"berth/store/state"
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
	return ports.Open(ports.Config{
		Config: membership.Config{
			Logger: cfg.Logger, Self: self, Credentials: keeper, DataDir: dir, LAN: lan, WAN: wan,
			NoKeyringFile: cfg.Gossip.NoKeyringFile, ACLMode: cfg.ACL.Mode, ReconnectIn: cfg.Gossip.ReconnectIn,
		},
		BindAddr: cfg.Net.BindAddr, ServerPort: cfg.Net.ServerPort, Loopback: cfg.Net.local(), Isolated: cfg.Isolated,
		Transport: transport.Config{
			Logger: cfg.Logger, TLS: cfg.TLS, Handshake: cfg.Limits.Handshake, ConnsPerAddr: cfg.Limits.ConnsPerAddr, Long: lasting,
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
		Logger: r.log, Self: r.self, Directory: r.directory, Announcer: r.announcer, RPC: r.rpc, Credentials: r.credentials, LeaderChanged: &r.leaderChanged,
		Leader: func() string { return r.role.leader() }, ServersChanged: func() { r.role.lookAgain() },
		RejoinEvery: cfg.Join.Interval, ServerPort: cfg.Net.ServerPort,
	})
	r.joiner = joiner.New(joiner.Config{
		Logger: r.log, Self: r.self, Directory: r.directory, RPC: r.rpc, Credentials: r.credentials, DataDir: r.dataDir,
		LAN:   joiner.Target{Addrs: cfg.Join.LAN, Max: cfg.Join.Max, Interval: cfg.Join.Interval},
		WAN:   joiner.Target{Addrs: cfg.Join.WAN, Max: cfg.Join.MaxWAN, Interval: cfg.Join.IntervalWAN},
		State: func() *state.Store { return r.role.state() }, CatchUp: r.roster.CatchUp,
	})
	return r
}
