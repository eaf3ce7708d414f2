package store

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
	"berth/internal/host/hostnet"
	"berth/internal/host/sockets"
	"berth/internal/problems/notify"
	"berth/internal/signal"
	"berth/internal/version"
	"berth/store/gossip"
	"berth/store/member"
	"berth/store/transport"
)

// cluster knows the other agents and reaches them: by gossip, and by connections to server ports.
type cluster struct {
	cfg  *Config
	log  *slog.Logger
	dir  dataDir
	id   string // node ID
	port int    // server port; 0 on clients
	addr string // ip:port that others reach this server at; "" on clients

	network hostnet.Network
	trans   *transport.Transport
	tls     transport.TLS // nil: the server port is in clear text
	lan     *gossip.Pool
	wan     *gossip.Pool // nil: this agent is not in the WAN pool; clients never are

	isolated bool // see isolate
	certs    certs
	lanIndex memberIndex
	rollCall *gossip.RollCall
	clock    leaderClock

	changed      struct{ leader, members, wan, acl signal.Broadcast }
	mode         atomic.Pointer[string]    // of access control, in the configuration
	notifier     atomic.Pointer[string]    // value of notify.Tag
	gone         *signal.Queue[string]     // addresses of servers that have failed or left
	routes       atomic.Pointer[wanRoutes] // as a server has announced or a client has fetched them
	home         home
	tagging      [2]signal.Mutex // for each pool: keeps older tags from overwriting newer ones
	joinedByHand atomic.Bool     // an operator has run a join here
	leaving      atomic.Bool
	onMembers    func([]berth.Member) // runs on the gossip goroutine: copies and signals only
	eventLog
}

// openCluster binds the server port (clients have none; they dial only) and the gossip ports.
func openCluster(cfg *Config, dir dataDir, id string) (*cluster, error) {
	c := &cluster{cfg: cfg, log: cfg.Logger, dir: dir, id: id, gone: signal.NewQueue[string](256), onMembers: func([]berth.Member) {}}
	c.eventLog.log = c.log
	c.mode.Store(&cfg.ACL.Mode)
	if err := c.certs.load(cfg, dir.path); err != nil {
		return nil, err
	}
	tc := transport.Config{Logger: c.log, Handshake: cfg.Limits.Handshake, ConnsPerAddr: cfg.Limits.ConnsPerAddr, Long: lasting}
	c.network = hostnet.At(cfg.Net.BindAddr, lastaddr.WasOnTunnel(cfg.DataDir, cfg.Net.BindAddr))
	tc.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		return c.network.DialContext(ctx, "tcp", addr)
	}
	if drop := cfg.Net.Drop; drop != nil {
		tc.Dial = dropDial(c.network, drop)
	}
	if cfg.Server {
		bind, port := cfg.Net.BindAddr, cfg.Net.ServerPort
		l, err := c.network.Listen(context.Background(), "tcp", net.JoinHostPort(bind, strconv.Itoa(port)))
		if err != nil {
			return nil, sockets.Explain(err, "the server port", "tcp", bind, port)
		}
		tc.Listener = l
		c.port = l.Addr().(*net.TCPAddr).Port
		c.addr = joinHostPort(cfg.Net.AdvertiseAddr, strconv.Itoa(c.port))
	}
	err := c.openGossip()
	if err == nil {
		err = c.openTLS()
	}
	if err != nil {
		if tc.Listener != nil {
			tc.Listener.Close()
		}
		c.close()
		return nil, err
	}
	tc.TLS = c.tls
	if cfg.TLS == nil && !c.isolated {
		tc.TakeClear, tc.SendClear = cfg.Gossip.TakeClear, cfg.Gossip.SendClear
	}
	c.trans = transport.New(tc)
	return c, nil
}

func (c *cluster) openGossip() (err error) {
	g := gossip.Config{
		Logger: c.log, Name: c.cfg.NodeName, NodeID: c.id, Datacenter: c.cfg.Datacenter,
		Key: c.cfg.EncryptKey, Rejoin: c.cfg.RejoinAfter, TombstoneTimeout: c.cfg.TombstoneAfter, LeaveDelay: c.cfg.LeaveDelay,
		NoCoordinates: c.cfg.NoCoordinates, Drop: c.cfg.Net.Drop, TakeClear: c.cfg.Gossip.TakeClear, SendClear: c.cfg.Gossip.SendClear,
		IsServer: c.certs.isServer,
	}
	if c.cfg.Server && c.cfg.Net.WANPort >= 0 {
		w := g
		w.WAN, w.Name, w.BindPort, w.AdvertiseAddr = true, c.cfg.NodeName+"."+c.cfg.Datacenter, c.cfg.Net.WANPort, c.cfg.Net.AdvertiseAddrWAN
		w.KeyringFile, w.Snapshot = c.keyringFile(datadir.WANKeyring), c.dir.join(datadir.WANMembers.Name)
		w.BindAddr, w.Allowed, w.Timing = c.cfg.Net.BindWAN, c.cfg.Net.AllowedWAN, c.cfg.Gossip.WAN
		w.Freebind = lastaddr.WasOnTunnel(c.cfg.DataDir, w.BindAddr)
		w.ReconnectTimeout = c.cfg.Gossip.ReconnectAfterWAN
		w.OnMembers, w.Tags = c.onWAN, c.gossipTags()
		if c.wan, err = gossip.New(w); err != nil {
			return err
		}
	}
	g.BindPort, g.AdvertiseAddr = c.cfg.Net.LANPort, c.cfg.Net.AdvertiseAddr
	g.KeyringFile, g.Snapshot = c.keyringFile(datadir.LANKeyring), c.dir.join(datadir.LANMembers.Name)
	g.BindAddr, g.Allowed, g.Timing = c.cfg.Net.BindLAN, c.cfg.Net.AllowedLAN, c.cfg.Gossip.LAN
	g.Freebind = lastaddr.WasOnTunnel(c.cfg.DataDir, g.BindAddr)
	g.ReconnectTimeout = c.cfg.ReconnectAfter
	g.OnMembers, g.OnEvent, g.Tags = c.onLAN, c.onEvent, c.gossipTags()
	// A server belongs to the cluster of its log, a client with a certificate to that one's, and a command may name
	// any member.
	if !c.cfg.Server && c.certs.roster() == nil && !slices.ContainsFunc(c.cfg.Join.LAN, isJoinCommand) {
		g.Seeds = c.cfg.Join.LAN
	}
	if c.lan, err = gossip.New(g); err == nil {
		c.rollCall = gossip.NewRollCall(c.lan)
		c.mendCredentials()
	}
	return err
}

// gossipTags are the tags of this agent in gossip.
func (c *cluster) gossipTags() map[string]string {
	t := map[string]string{
		"role": member.RoleClient, "dc": c.cfg.Datacenter, "id": c.id, "segment": "", "build": c.cfg.Version + ":" + version.Commit(),
		"vsn": "2", "vsn_min": "2", "vsn_max": "3", "berth": "1", "features": features,
	}
	if c.certs.possible {
		t["features"] += "," + featureCerts
	}
	if r := c.cfg.Gossip.ReconnectIn; r > 0 {
		t[gossip.ReconnectTag] = strconv.FormatInt(int64(r/time.Second), 10)
	}
	if value := c.notifier.Load(); value != nil && *value != "" {
		t[notify.Tag] = *value
	}
	if !c.cfg.Server {
		return t
	}
	maps.Copy(t, map[string]string{"role": member.RoleServer, "port": strconv.Itoa(c.port), "raft_vsn": "3", "acls": "0", "ft_fs": "1", "ft_si": "1"})
	if m := *c.mode.Load(); m != berth.ACLOff {
		t["acls"], t["acl"] = "1", m
	}
	if id := c.home.id(); id != "" {
		t["cluster"] = id
	}
	if c.wan != nil {
		t["wan_join_port"] = strconv.Itoa(c.wan.Port())
	}
	if stage := c.certs.stage(); stage != "" {
		t[member.TagCerts] = stage
	}
	if routes := c.routes.Load(); routes != nil {
		t[tagWANRoutes] = routes.digest()
	}
	switch {
	case c.cfg.BootstrapExpect == 1:
		t["bootstrap"] = "1"
	case c.cfg.BootstrapExpect > 1:
		t["expect"] = strconv.Itoa(c.cfg.BootstrapExpect)
	}
	if c.dir.path == "" {
		t["memory"] = "1"
	}
	if c.provisional() {
		t["provisional"] = "1"
	}
	if c.cfg.NonVoter {
		t["nonvoter"] = "1"
	}
	if c.cfg.TLS != nil || c.cfg.EncryptKey != "" {
		t["use_tls"] = "1"
	}
	return t
}

// WantACLMode changes the mode of access control that this server's configuration asks for. The mode in force follows when all
// living servers want the same.
func (c *cluster) WantACLMode(mode string) {
	if old := c.mode.Swap(&mode); *old != mode && c.cfg.Server {
		c.announceTags()
	}
}

// AnnounceNotifier tells the other agents how fit this one is to send notifications; "": not at all.
func (c *cluster) AnnounceNotifier(value string) {
	if old := c.notifier.Swap(&value); old == nil && value != "" || old != nil && *old != value {
		c.announceTags()
	}
}

// announceTags tells the other agents that this one's tags have changed.
func (c *cluster) announceTags() {
	for i, pool := range []*gossip.Pool{c.lan, c.wan} {
		if pool == nil {
			continue
		}
		c.tagging[i].Lock() // the WAN pool takes seconds, for which the next news for the LAN must not wait
		err := pool.SetTags(c.gossipTags())
		c.tagging[i].Unlock()
		if err != nil {
			c.log.Warn("announce this server's cluster and its wanted mode of access control", "err", err)
		}
	}
}

// close frees the ports of an agent that was never run.
func (c *cluster) close() {
	if c.trans != nil {
		c.trans.Close()
	}
	for _, p := range []*gossip.Pool{c.lan, c.wan} {
		if p != nil {
			p.Close()
		}
	}
}

// servers lists this datacenter's servers in gossip, with any status.
func (c *cluster) servers() []member.Server {
	return member.Servers(c.lan.Members())
}

// indexed is the LAN pool as of its last event.
func (c *cluster) indexed() *indexedMembers { return c.lanIndex.get(c.lan.Members) }

// addressOf returns the server port of the living server with an ID, or "".
func (c *cluster) addressOf(id string) string {
	if id == c.id {
		return c.addr
	}
	for _, srv := range c.indexed().servers {
		if srv.ID == id && srv.Status == berth.MemberAlive {
			return srv.Addr
		}
	}
	return ""
}

// aliveServers lists the addresses of this cluster's servers that are alive in gossip.
func (c *cluster) aliveServers() []string {
	var out []string
	for _, srv := range c.indexed().servers {
		if srv.Status == berth.MemberAlive && c.home.includes(srv) {
			out = append(out, srv.Addr)
		}
	}
	return out
}

// onLAN runs on the gossip goroutine: copy and signal only.
func (c *cluster) onLAN(members []berth.Member) {
	c.lanIndex.changed()
	c.leaveGone(members)
	c.onMembers(members)
	c.changed.members.Fire()
}

// onWAN runs on the gossip goroutine.
func (c *cluster) onWAN(members []berth.Member) {
	c.leaveGone(members)
	c.changed.wan.Fire()
}

func (c *cluster) leaveGone(members []berth.Member) {
	for _, srv := range member.Servers(members) {
		if srv.Status == berth.MemberFailed || srv.Status == berth.MemberLeft {
			c.gone.Put(srv.Addr)
		}
	}
}

// dropGone closes the connections to servers that have failed or left.
func (c *cluster) dropGone(ctx context.Context) error {
	for signal.Await(ctx, c.gone.Wake()) {
		for _, a := range c.gone.Drain() {
			c.trans.Forget(a)
		}
	}
	return nil
}

// Members lists the members of the LAN pool, or of the WAN pool (nil on clients).
func (c *cluster) Members(wan bool) []berth.Member {
	if !wan {
		return c.lan.Members()
	}
	if c.wan == nil {
		return nil
	}
	return c.wan.Members()
}

// LocalMember is this agent in the LAN pool.
func (c *cluster) LocalMember() berth.Member { return c.lan.Local() }

// leave takes this agent out of the gossip pools. It blocks until the news has spread.
func (c *cluster) leave() error {
	var wan sync.WaitGroup
	defer wan.Wait()
	if c.wan != nil {
		wan.Go(func() {
			if err := c.wan.Leave(); err != nil {
				c.log.Warn("leave WAN pool", "err", err)
			}
		})
	}
	if err := c.lan.Leave(); err != nil {
		return fmt.Errorf("leave LAN pool: %w", err)
	}
	return nil
}

// forceLeave is the part of Store.ForceLeave that concerns gossip.
func (c *cluster) forceLeave(node string, prune, wan bool) error {
	pool := c.lan
	if wan {
		if pool = c.wan; pool == nil {
			return berth.Invalid("this agent is not a server: it has no WAN pool")
		}
	}
	var names []string
	for _, m := range pool.Members() {
		fits, _ := path.Match(node, m.Name) // a pattern that is not well-formed fits none
		if m.Name != c.cfg.NodeName && (m.Name == node || (strings.ContainsAny(node, "*?") && fits && m.Status == berth.MemberFailed)) {
			names = append(names, m.Name)
		}
	}
	if len(names) == 0 && node == c.cfg.NodeName {
		return nil // this agent has not failed
	}
	if len(names) == 0 {
		return berth.Rejected(fmt.Sprintf("agent: No node found with name '%s'", node))
	}
	for _, n := range names {
		if err := pool.ForceLeave(n, prune); err != nil {
			return fmt.Errorf("force-leave %q: %w", n, err)
		}
	}
	if !wan && c.wan != nil && !strings.ContainsAny(node, "*?") {
		wanName := node + "." + c.cfg.Datacenter
		if slices.ContainsFunc(c.wan.Members(), func(m berth.Member) bool { return m.Name == wanName && m.Status == berth.MemberFailed }) {
			return c.wan.ForceLeave(wanName, prune)
		}
	}
	return nil
}
