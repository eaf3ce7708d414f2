package membership

import (
	"log/slog"
	"slices"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
	"berth/internal/signal"
	"berth/store/gossip"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/storedir"
)

// Config says who this agent is, and how it gossips.
type Config struct {
	Logger      *slog.Logger
	Self        *identity.Node
	Credentials *credentials.Keeper // has the gossip keys, and knows which members are servers
	DataDir     storedir.Dir

	// LAN and WAN have the addresses to bind, the keys and the timing. A negative BindPort means no WAN pool.
	LAN, WAN      gossip.Config
	NoKeyringFile bool

	// The gossip tags depend on these.
	ACLMode     string
	ReconnectIn time.Duration
}

// Open binds the gossip ports. The caller runs the pools, or else calls Directory.Close.
func Open(cfg Config) (_ *Directory, _ *Announcer, err error) {
	d := &Directory{cfg: cfg, gone: signal.NewQueue[string](256), OnMembers: func([]berth.Member) {}}
	a, self := &Announcer{cfg: cfg, directory: d}, cfg.Self
	a.mode.Store(&cfg.ACLMode)
	complete := func(g gossip.Config, keyring, members *datadir.Spec) gossip.Config {
		g.Logger, g.Name, g.NodeID, g.Datacenter = cfg.Logger, self.NodeName, self.ID, self.Datacenter
		g.KeyringFile, g.Snapshot = d.keyringFile(keyring), cfg.DataDir.Join(members.Name)
		g.Freebind, g.IsServer, g.Tags = lastaddr.WasOnTunnel(cfg.DataDir.Path, g.BindAddr), cfg.Credentials.IsServer, a.GossipTags()
		return g
	}
	if self.Server && cfg.WAN.BindPort >= 0 {
		w := complete(cfg.WAN, datadir.WANKeyring, datadir.WANMembers)
		w.WAN, w.Name, w.AdvertiseAddr, w.OnMembers = true, self.NodeName+"."+self.Datacenter, self.AdvertiseAddrWAN, d.onWAN
		if d.WAN, err = gossip.New(w); err != nil {
			return nil, nil, err
		}
	}
	g := complete(cfg.LAN, datadir.LANKeyring, datadir.LANMembers)
	g.AdvertiseAddr, g.OnMembers = self.AdvertiseAddr, d.onLAN
	if d.LAN, err = gossip.New(g); err != nil {
		d.Close()
		return nil, nil, err
	}
	cfg.Credentials.Attach(credentials.Gossip{Encrypted: d.LAN.Encrypted(), SetKeys: d.setGossipKeys, NewRoster: d.Reindex})
	return d, a, nil
}

func (d *Directory) pools() []*gossip.Pool {
	return slices.DeleteFunc([]*gossip.Pool{d.LAN, d.WAN}, func(p *gossip.Pool) bool { return p == nil })
}

// Close frees the ports of pools that were never run.
func (d *Directory) Close() {
	for _, pool := range d.pools() {
		pool.Close()
	}
}

func (d *Directory) setGossipKeys(keys [][]byte) {
	for _, pool := range d.pools() {
		pool.SetKeys(keys)
	}
}

// KeepsKeys reports whether changes of serf's keyring outlast a restart.
func (d *Directory) KeepsKeys() bool { return !d.cfg.NoKeyringFile && d.cfg.DataDir.Path != "" }

// keyringFile is the file with a pool's keys, or "" when the pool keeps none.
func (d *Directory) keyringFile(file *datadir.Spec) string {
	if d.cfg.NoKeyringFile || d.cfg.Credentials.Roster().Enforced() || d.cfg.Credentials.Lost() { // the credentials have the keys
		return ""
	}
	return d.cfg.DataDir.Join(file.Name)
}
