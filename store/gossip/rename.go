package gossip

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"berth/internal/backoff"
	"berth/internal/datadir/disk"
	"berth/internal/datadir/lastaddr"
	"berth/store/member"
)

// Gossip knows a member by its name, while raft and the catalog know it by its node ID. Peers admit only one living
// name for an ID, so they refuse a renamed agent until its former name is gone. Only the agent itself knows which name
// is the former one, so it leaves under that name and then joins again. Peers of all versions understand that.

var errFormerName = errors.New("this is a former name of this agent")

const (
	// retireAt is how many peers are told directly. The others hear of it by gossip.
	retireAt = 8

	// retireRounds is how many gossip intervals that news gets to spread. A peer that hears of the new name first
	// drops the message, so the name is announced again afterwards.
	retireRounds = 5
)

// isFormerSelf reports whether n is this agent under another name. No clone can run at this agent's own address.
func (p *Pool) isFormerSelf(n *memberlist.Node) bool {
	if n.Name == p.cfg.Name || p.cfg.NodeID == "" || !p.own(n.Address()) {
		return false
	}
	tags, _ := decodeTags(n.Meta) // none: no ID
	return tags["id"] == p.cfg.NodeID
}

// dropFormerNames removes other names at this agent's address from serf's snapshot. Serf rejoins only the first
// member of the snapshot that responds, which could be this agent itself, and it would keep such a name for ever.
func (p *Pool) dropFormerNames() {
	var drop []string
	for name, addr := range lastaddr.Members(p.cfg.Snapshot) {
		if name != p.cfg.Name && p.own(addr) {
			drop = append(drop, "alive: "+name+" "+addr+"\n")
		}
	}
	if len(drop) == 0 {
		return
	}
	text, err := os.ReadFile(p.cfg.Snapshot)
	if err == nil {
		lines := slices.Collect(strings.Lines(string(text)))
		lines = slices.DeleteFunc(lines, func(line string) bool { return slices.Contains(drop, line) })
		err = disk.Replace(p.cfg.Snapshot, []byte(strings.Join(lines, "")), 0o644)
	}
	if err != nil {
		p.log.Warn("remove this node's former name from the members of the last run", "err", err)
	}
}

// retireFormerNames ends the former names that peers still list, until ctx ends.
func (p *Pool) retireFormerNames(ctx context.Context, s *serf.Serf) {
	timing := memberlist.DefaultLANConfig()
	if p.cfg.WAN {
		timing = memberlist.DefaultWANConfig()
	}
	p.cfg.Timing.apply(timing)
	spread := retireRounds * timing.GossipInterval
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.former.Wake():
		}
		// A name is seen at the beginning of a merge, before the peers of that merge are members.
		if backoff.Sleep(ctx, spread/20) != nil {
			return
		}
		for _, name := range slices.Compact(p.former.Drain()) {
			p.log.Info("this node has a new name, and leaves under its former one", "from", name, "to", p.cfg.Name)
		}
		peers := p.firstPeers(s)
		var telling sync.WaitGroup
		for _, addr := range peers {
			telling.Go(func() { p.leaveAsFormerSelf(addr) })
		}
		telling.Wait()
		_, _ = p.Join(ctx, peers) // a peer that is missed lists the former name again at the next exchange
		if backoff.Sleep(ctx, spread) != nil {
			return
		}
		// The update reads serf's tags, which have no lock of their own.
		p.tagging.Lock()
		_ = s.Memberlist().UpdateNode(spread) // it goes on spreading after the timeout
		p.tagging.Unlock()
	}
}

// firstPeers returns the addresses of up to retireAt living members, servers first.
func (p *Pool) firstPeers(s *serf.Serf) []string {
	var servers, clients []string
	for _, m := range s.Members() {
		switch addr := memberAddr(m); {
		case m.Status != serf.StatusAlive || p.own(addr):
		case m.Tags["role"] == member.RoleServer && m.Tags["dc"] == p.cfg.Datacenter:
			servers = append(servers, addr)
		default:
			clients = append(clients, addr)
		}
	}
	all := append(servers, clients...)
	return all[:min(len(all), retireAt)]
}

// leaveAsFormerSelf tells the agent at addr that the former names in its member list have left.
func (p *Pool) leaveAsFormerSelf(addr string) {
	for _, n := range p.peek(addr) {
		if !p.isFormerSelf(n) || isGone(n) {
			continue
		}
		c := p.unpluggedConfig()
		c.Name, c.AdvertiseAddr, c.AdvertisePort = n.Name, n.Addr.String(), int(n.Port)
		c.Alive, c.Delegate, c.ProtocolVersion = formerSelf{n}, formerSelf{n}, n.PCur
		c.DelegateProtocolMin, c.DelegateProtocolMax, c.DelegateProtocolVersion = n.DMin, n.DMax, n.DCur
		list, err := memberlist.Create(c)
		if err != nil {
			continue // the name fails by itself in a few seconds
		}
		// A leave counts only with the name's latest incarnation number. The first exchange brings that, and the
		// second one delivers the leave.
		if _, err := list.Join([]string{addr}); err == nil && list.Leave(peekTimeout) == nil {
			_, _ = list.Join([]string{addr})
		}
		_ = list.Shutdown()
	}
}

// formerSelf is the delegate of a memberlist that stands for one member, and admits no other.
type formerSelf struct{ node *memberlist.Node }

func (f formerSelf) NotifyAlive(n *memberlist.Node) error {
	if n.Name != f.node.Name {
		return errObserver
	}
	return nil
}

func (f formerSelf) NodeMeta(int) []byte           { return f.node.Meta }
func (formerSelf) NotifyMsg([]byte)                {}
func (formerSelf) GetBroadcasts(int, int) [][]byte { return nil }
func (formerSelf) LocalState(bool) []byte          { return nil }
func (formerSelf) MergeRemoteState([]byte, bool)   {}

// renamed reports whether m is the former name of an agent that has joined under another one. The pool does not show
// such a member: its leave or failure would be taken for that of the agent, and cost a server its place in raft.
func (p *Pool) renamed(m serf.Member) bool {
	return m.Status != serf.StatusAlive && p.ids.lastClaimedByOther(m.Tags["id"], m.Name)
}
