// Package membership is this agent's part in the LAN and WAN gossip pools. The Directory lists the other members, and
// the Announcer publishes this agent's own tags.
package membership

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"berth"
	"berth/internal/signal"
	"berth/store/gossip"
	"berth/store/member"
	"berth/store/state"
)

// Directory lists the members of this agent's gossip pools. All methods may be called from any goroutine.
type Directory struct {
	LAN  *gossip.Pool
	WAN  *gossip.Pool // nil: this agent is not in the WAN pool; clients never are
	Home Home

	LANChanged, WANChanged signal.Broadcast
	OnMembers              func([]berth.Member) // runs on the LAN pool's goroutine, so it may only copy and signal

	Leaving     atomic.Bool // this agent is leaving the pools or has left them, and must not join again
	WhyIsolated string      // why this agent refuses all others, with the remedy; "" if it does not

	cfg      Config
	lanIndex memberIndex
	gone     *signal.Queue[string] // addresses of servers that have failed or left
}

// Isolated reports whether this agent refuses all other agents, for lack of a key or a certificate.
func (d *Directory) Isolated() bool { return d.WhyIsolated != "" }

// Refuse closes both pools to other agents, in both directions. Call it before they run.
func (d *Directory) Refuse(why string) {
	for _, pool := range d.pools() {
		pool.Isolate(why)
	}
}

// Servers lists this datacenter's servers in gossip, with any status.
func (d *Directory) Servers() []member.Server {
	return member.Servers(d.LAN.Members())
}

// Indexed is the LAN pool as of its last event.
func (d *Directory) Indexed() *Index { return d.lanIndex.get(d.LAN.Members) }

// Reindex makes the next call of Indexed list the members again.
func (d *Directory) Reindex() { d.lanIndex.changed() }

// AddressOf returns the server port of the living server with an ID, or "".
func (d *Directory) AddressOf(id string) string {
	if id == d.cfg.Self.ID {
		return d.cfg.Self.Addr
	}
	for _, srv := range d.Indexed().Servers {
		if srv.ID == id && srv.Status == berth.MemberAlive {
			return srv.Addr
		}
	}
	return ""
}

// AliveServers lists the addresses of this cluster's servers that are alive in gossip.
func (d *Directory) AliveServers() []string {
	var out []string
	for _, srv := range d.Indexed().Servers {
		if srv.Status == berth.MemberAlive && d.Home.Includes(srv) {
			out = append(out, srv.Addr)
		}
	}
	return out
}

// onLAN runs on the gossip goroutine: copy and signal only.
func (d *Directory) onLAN(members []berth.Member) {
	d.lanIndex.changed()
	d.leaveGone(members)
	d.OnMembers(members)
	d.LANChanged.Fire()
}

// onWAN runs on the gossip goroutine.
func (d *Directory) onWAN(members []berth.Member) {
	d.leaveGone(members)
	d.WANChanged.Fire()
}

func (d *Directory) leaveGone(members []berth.Member) {
	for _, srv := range member.Servers(members) {
		if srv.Status == berth.MemberFailed || srv.Status == berth.MemberLeft {
			d.gone.Put(srv.Addr)
		}
	}
}

// WatchGone calls gone with the address of each server that fails or leaves, until ctx ends.
func (d *Directory) WatchGone(ctx context.Context, gone func(addr string)) error {
	for signal.Await(ctx, d.gone.Wake()) {
		for _, a := range d.gone.Drain() {
			gone(a)
		}
	}
	return nil
}

// Members lists the members of the LAN pool, or of the WAN pool (nil on clients).
func (d *Directory) Members(wan bool) []berth.Member {
	if !wan {
		return d.LAN.Members()
	}
	if d.WAN == nil {
		return nil
	}
	return d.WAN.Members()
}

// JoinHostPort is net.JoinHostPort for a host that may be in brackets already.
func JoinHostPort(host, port string) string { return net.JoinHostPort(strings.Trim(host, "[]"), port) }

// GossipAddr is the address of a member's gossip port.
func GossipAddr(m berth.Member) string { return JoinHostPort(m.Addr, strconv.Itoa(int(m.Port))) }

// KnowsOtherServer reports whether a living server other than this agent is known.
func (d *Directory) KnowsOtherServer() bool {
	return len(d.OtherServers()) > 0
}

// OtherServers lists the living servers in gossip, without this one.
func (d *Directory) OtherServers() []member.Server {
	return slices.DeleteFunc(d.Servers(), func(srv member.Server) bool {
		return srv.ID == d.cfg.Self.ID || srv.Status != berth.MemberAlive
	})
}

// ErrRejoin ends the run of an agent that has to start again to join a cluster.
var ErrRejoin = errors.New("this server starts again to join another cluster")

// MayRejoin reports whether this agent may call the hosts of its catalog: after a leave it knows no others. Without a
// certificate it may have left for good. A server has the roster, and its catalog may be the backup of a running cluster.
func (d *Directory) MayRejoin() bool {
	return !d.cfg.Self.Server && d.cfg.Credentials.Roster().Enforced()
}

// RecordedPort is the gossip port of the hosts that only the catalog has, which is taken to be this agent's; 0: they must
// get no call.
func (d *Directory) RecordedPort() int {
	if !d.MayRejoin() {
		return 0
	}
	return d.LAN.Port()
}

// HasAgent reports whether the catalog has a node as that of an agent, which an external node is not.
func HasAgent(r *state.Reader, node string) bool {
	return r.Check(node, berth.NodeHealthCheckID) != nil
}

// AgentNodes lists the catalog's nodes that have an agent, and so belong in gossip.
func AgentNodes(r *state.Reader) []*berth.Node {
	_, nodes := r.Nodes(nil)
	return slices.DeleteFunc(slices.Clone(nodes), func(n *berth.Node) bool { return !HasAgent(r, n.Name) })
}
