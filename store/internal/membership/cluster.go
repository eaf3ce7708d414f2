// Package membership knows an agent's peers and reaches them: the gossip pools, the tags in them, and the connections
// to server ports. The store's other features build on it.
package membership

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
	"berth/internal/host/hostnet"
	"berth/internal/host/sockets"
	"berth/internal/signal"
	"berth/store/gossip"
	"berth/store/internal/credentials"
	"berth/store/internal/storedir"
	"berth/store/member"
	"berth/store/transport"
)

// Self is what an agent is. It does not change while the agent runs.
type Self struct {
	NodeName   string
	ID         string // of the node
	Datacenter string
	Primary    string // the datacenter where shared ACL objects and the roster are written
	Version    string

	Server          bool
	NonVoter        bool
	BootstrapExpect int
	SetUpByInit     bool

	AdvertiseAddr, AdvertiseAddrWAN string // without ports
}

// Config says who an agent is, and where it listens.
type Config struct {
	Self        Self
	Logger      *slog.Logger
	Dir         storedir.Dir
	Credentials *credentials.Keeper

	BindAddr   string
	ServerPort int              // 0: any
	Transport  transport.Config // with the limits, and the TLS of the configuration
	// LAN and WAN have the addresses to bind, the keys and the timing. A negative BindPort means no WAN pool.
	LAN, WAN      gossip.Config
	NoKeyringFile bool
	Loopback      bool // only programs on this host reach the ports
	Isolated      bool // a lone server that has no key in its data directory refuses all other agents

	// The gossip tags depend on these.
	ACLMode     string
	ReconnectIn time.Duration
	JoinsWAN    bool // retry_join_wan is set
}

// Cluster knows the other agents and reaches them: by gossip, and by connections to server ports.
type Cluster struct {
	Self

	cfg  Config
	Log  *slog.Logger
	Dir  storedir.Dir
	Port int    // server port; 0 on clients
	Addr string // ip:port that others reach this server at; "" on clients

	Network   hostnet.Network
	Transport *transport.Transport
	TLS       transport.TLS // nil: the server port is in clear text
	LAN       *gossip.Pool
	WAN       *gossip.Pool // nil: this agent is not in the WAN pool; clients never are

	Isolated    bool // see isolate
	Credentials *credentials.Keeper
	derived     *transport.KeyTLS // made from the gossip key; nil: tls does not use that
	lanIndex    memberIndex
	Clock       LeaderClock

	Changed   struct{ Leader, Members, WAN, ACL signal.Broadcast }
	mode      atomic.Pointer[string] // of access control, in the configuration
	notifier  atomic.Pointer[string] // value of notify.Tag
	gone      *signal.Queue[string]  // addresses of servers that have failed or left
	routesTag atomic.Pointer[string] // value of TagWANRoutes
	diskTag   atomic.Bool            // problems.TagUnwritable is set
	behind    atomic.Bool            // member.TagBehind is set
	Home      Home
	tagging   [2]signal.Mutex // for each pool: keeps older tags from overwriting newer ones
	Leaving   atomic.Bool
	forGood   atomic.Bool          // see AnnounceLeave
	OnMembers func([]berth.Member) // runs on the gossip goroutine: copies and signals only
}

// Open binds the server port (clients have none; they dial only) and the gossip ports.
func Open(cfg Config) (*Cluster, error) {
	c := &Cluster{
		Self: cfg.Self, cfg: cfg, Log: cfg.Logger, Dir: cfg.Dir, Credentials: cfg.Credentials,
		gone: signal.NewQueue[string](256), OnMembers: func([]berth.Member) {}, Clock: LeaderClock{nodeID: cfg.Self.ID},
	}
	c.mode.Store(&cfg.ACLMode)
	tc := cfg.Transport
	c.Network = hostnet.At(cfg.BindAddr, lastaddr.WasOnTunnel(c.Dir.Path, cfg.BindAddr))
	tc.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		return c.Network.DialContext(ctx, "tcp", addr)
	}
	if drop := cfg.LAN.Drop; drop != nil {
		tc.Dial = dropDial(c.Network, drop)
	}
	if c.Server {
		bind, port := cfg.BindAddr, cfg.ServerPort
		l, err := c.Network.Listen(context.Background(), "tcp", net.JoinHostPort(bind, strconv.Itoa(port)))
		if err != nil {
			return nil, sockets.Explain(err, "the server port", "tcp", bind, port)
		}
		tc.Listener = l
		c.Port = l.Addr().(*net.TCPAddr).Port
		c.Addr = JoinHostPort(c.AdvertiseAddr, strconv.Itoa(c.Port))
	}
	err := c.openGossip()
	if err == nil {
		err = c.openTLS()
	}
	if err != nil {
		if tc.Listener != nil {
			_ = tc.Listener.Close()
		}
		c.Close()
		return nil, err
	}
	tc.TLS = c.TLS
	if cfg.Transport.TLS == nil && !c.Isolated {
		tc.TakeClear, tc.SendClear = cfg.LAN.TakeClear, cfg.LAN.SendClear
	}
	c.Transport = transport.New(tc)
	return c, nil
}

func (c *Cluster) openGossip() (err error) {
	complete := func(g gossip.Config, keyring, members *datadir.Spec) gossip.Config {
		g.Logger, g.Name, g.NodeID, g.Datacenter = c.Log, c.NodeName, c.ID, c.Datacenter
		g.KeyringFile, g.Snapshot = c.keyringFile(keyring), c.Dir.Join(members.Name)
		g.Freebind, g.IsServer, g.Tags = lastaddr.WasOnTunnel(c.Dir.Path, g.BindAddr), c.Credentials.IsServer, c.GossipTags()
		return g
	}
	if c.Server && c.cfg.WAN.BindPort >= 0 {
		w := complete(c.cfg.WAN, datadir.WANKeyring, datadir.WANMembers)
		w.WAN, w.Name, w.AdvertiseAddr, w.OnMembers = true, c.NodeName+"."+c.Datacenter, c.AdvertiseAddrWAN, c.onWAN
		if c.WAN, err = gossip.New(w); err != nil {
			return err
		}
	}
	g := complete(c.cfg.LAN, datadir.LANKeyring, datadir.LANMembers)
	g.AdvertiseAddr, g.OnMembers = c.AdvertiseAddr, c.onLAN
	if c.LAN, err = gossip.New(g); err == nil {
		c.Credentials.Attach(credentials.Gossip{Encrypted: c.LAN.Encrypted(), SetKeys: c.setGossipKeys, NewRoster: c.lanIndex.changed})
	}
	return err
}

func (c *Cluster) setGossipKeys(keys [][]byte) {
	c.LAN.SetKeys(keys)
	if c.WAN != nil {
		c.WAN.SetKeys(keys)
	}
}

// Close frees the ports of an agent that was never run.
func (c *Cluster) Close() {
	if c.Transport != nil {
		c.Transport.Close()
	}
	for _, p := range []*gossip.Pool{c.LAN, c.WAN} {
		if p != nil {
			p.Close()
		}
	}
}

// Servers lists this datacenter's servers in gossip, with any status.
func (c *Cluster) Servers() []member.Server {
	return member.Servers(c.LAN.Members())
}

// Indexed is the LAN pool as of its last event.
func (c *Cluster) Indexed() *Index { return c.lanIndex.get(c.LAN.Members) }

// Reindex makes the next call of Indexed list the members again.
func (c *Cluster) Reindex() { c.lanIndex.changed() }

// AddressOf returns the server port of the living server with an ID, or "".
func (c *Cluster) AddressOf(id string) string {
	if id == c.ID {
		return c.Addr
	}
	for _, srv := range c.Indexed().Servers {
		if srv.ID == id && srv.Status == berth.MemberAlive {
			return srv.Addr
		}
	}
	return ""
}

// AliveServers lists the addresses of this cluster's servers that are alive in gossip.
func (c *Cluster) AliveServers() []string {
	var out []string
	for _, srv := range c.Indexed().Servers {
		if srv.Status == berth.MemberAlive && c.Home.Includes(srv) {
			out = append(out, srv.Addr)
		}
	}
	return out
}

// onLAN runs on the gossip goroutine: copy and signal only.
func (c *Cluster) onLAN(members []berth.Member) {
	c.lanIndex.changed()
	c.leaveGone(members)
	c.OnMembers(members)
	c.Changed.Members.Fire()
}

// onWAN runs on the gossip goroutine.
func (c *Cluster) onWAN(members []berth.Member) {
	c.leaveGone(members)
	c.Changed.WAN.Fire()
}

func (c *Cluster) leaveGone(members []berth.Member) {
	for _, srv := range member.Servers(members) {
		if srv.Status == berth.MemberFailed || srv.Status == berth.MemberLeft {
			c.gone.Put(srv.Addr)
		}
	}
}

// DropGone closes the connections to servers that have failed or left.
func (c *Cluster) DropGone(ctx context.Context) error {
	for signal.Await(ctx, c.gone.Wake()) {
		for _, a := range c.gone.Drain() {
			c.Transport.Forget(a)
		}
	}
	return nil
}

// Members lists the members of the LAN pool, or of the WAN pool (nil on clients).
func (c *Cluster) Members(wan bool) []berth.Member {
	if !wan {
		return c.LAN.Members()
	}
	if c.WAN == nil {
		return nil
	}
	return c.WAN.Members()
}

// JoinHostPort is net.JoinHostPort for a host that may be in brackets already.
func JoinHostPort(host, port string) string { return net.JoinHostPort(strings.Trim(host, "[]"), port) }

// GossipAddr is the address of a member's gossip port.
func GossipAddr(m berth.Member) string { return JoinHostPort(m.Addr, strconv.Itoa(int(m.Port))) }

// KnowsOtherServer tells whether a living server other than this agent is known.
func (c *Cluster) KnowsOtherServer() bool {
	return len(c.OtherServers()) > 0
}

// OtherServers lists the living servers in gossip, without this one.
func (c *Cluster) OtherServers() []member.Server {
	return slices.DeleteFunc(c.Servers(), func(srv member.Server) bool {
		return srv.ID == c.ID || srv.Status != berth.MemberAlive
	})
}

// ErrRejoin ends the run of an agent that has to start again to join a cluster.
var ErrRejoin = errors.New("this server starts again to join another cluster")

// OwnTLS reports whether the configuration has certificates for the server port.
func (c *Cluster) OwnTLS() bool { return c.cfg.Transport.TLS != nil }

// InPrimary reports whether this agent is in the primary datacenter.
func (c *Cluster) InPrimary() bool { return c.Primary == c.Datacenter }

// DefaultServerPort is that of agents whose configuration does not say another.
const DefaultServerPort = 8300
