package store

import (
	"fmt"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"berth"
	"berth/store/command"
	"berth/store/internal/rpc"
	"berth/store/member"
)

// guard refuses what an agent cannot mean: one that is no server writes only what its own node is and has. Without host
// certificates that only prevents mix-ups, since a program with the cluster's key can name any node. Older agents name none.
func (p localPeer) guard(r *http.Request, c command.Command) error {
	from, certified := r.Header.Get(rpc.HeaderNode), r.Header.Get(headerCertified) != ""
	if !certified && (from == "" || p.isServer(from, r.Header.Get(rpc.HeaderNodeAddr))) {
		return nil
	}
	var nodes []string
	switch c := c.(type) {
	case *command.Catalog:
		for _, op := range c.Ops {
			if op.Register != nil {
				nodes = append(nodes, op.Register.Node)
				// With another node's ID it would replace that node. After a real rename the leader does so.
				if other := p.state().Read().NodeWithID(op.Register.ID); certified && other != nil {
					nodes = append(nodes, other.Name)
				}
			}
			if op.Deregister != nil {
				nodes = append(nodes, op.Deregister.Node)
			}
		}
	case *command.Coordinates:
		for _, u := range c.Updates {
			nodes = append(nodes, u.Node)
		}
	case *command.ACL:
		if len(c.Uses) == 0 || !reflect.DeepEqual(c, &command.ACL{Now: c.Now, Uses: c.Uses}) {
			return rpc.Forbidden(from, p.cfg.NodeName, "this is for servers")
		}
	default:
		return rpc.Forbidden(from, p.cfg.NodeName, "this is for servers")
	}
	for _, n := range nodes {
		if !strings.EqualFold(n, from) {
			return rpc.Forbidden(from, n, "an agent that is no server writes about its own node only")
		}
	}
	return nil
}

// isServer reports whether the agent with this name and gossip address is a server. A leader can be elected before its
// gossip knows all voters, so an agent that gossip lacks counts if raft has a server on its host.
func (p localPeer) isServer(name, addr string) bool {
	named := func(s member.Server) bool { return s.Name == name && s.Status != berth.MemberLeft }
	if slices.ContainsFunc(p.directory.Servers(), named) {
		return true
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	peers, _ := p.raft.Servers()
	for _, peer := range peers {
		if peerHost, _, _ := net.SplitHostPort(peer.Addr); peerHost == host {
			// Gossip may have learned of it since the first look.
			return p.directory.LAN.AliveAt(name) == "" || slices.ContainsFunc(p.directory.Servers(), named)
		}
	}
	return false
}

// refusedTwin refuses a write of an agent whose node is alive at another address. That covers the
// time until a clone has found its original. An agent that has moved tries again, and succeeds once
// gossip has given up its former address. Older agents name no address.
func (p localPeer) refusedTwin(w http.ResponseWriter, r *http.Request) bool {
	name, addr := r.Header.Get(rpc.HeaderNode), r.Header.Get(rpc.HeaderNodeAddr)
	if addr == "" {
		return false
	}
	known := p.directory.LAN.AliveAt(name)
	if known == "" || known == addr {
		return false
	}
	http.Error(w, fmt.Sprintf("node %q is alive at %s, so the agent at %s may not write for it: "+
		"after a change of address this ends by itself; a cloned host needs a node_name of its own "+
		"and an empty data directory", name, known, addr), http.StatusConflict)
	return true
}

// refusedRemoved refuses the write of a host that was removed while the request was under way. It would bring the host's
// node back without serfHealth, which no leader could tell from a node with external services.
func (p localPeer) refusedRemoved(w http.ResponseWriter, r *http.Request) bool {
	name, roster := r.Header.Get(rpc.HeaderNode), p.credentials.Roster()
	if roster == nil || !roster.Removed(p.cfg.Datacenter, name) {
		return false
	}
	http.Error(w, fmt.Sprintf("node %q was removed from the cluster", name), http.StatusConflict)
	return true
}
