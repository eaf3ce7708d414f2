package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// merge refuses members that do not belong to the pool. memberlist calls it for every peer of a join and for every
// member that announces itself, on goroutines of the network. It replaces serf's own delegate, which does not tell
// which peers are dead.
type merge struct{ p *Pool }

// NotifyMerge returns why the peers cannot be in one pool with this agent, or nil.
func (m merge) NotifyMerge(peers []*memberlist.Node) error {
	for _, n := range peers {
		if m.p.isFormerSelf(n) { // NotifyAlive leaves it out
			if !isGone(n) {
				m.p.former.Put(n.Name)
			}
			continue
		}
		// NotifyAlive leaves a Consul agent out; an older berth may have it in its list.
		if err := m.check(n); err != nil && !errors.Is(err, errConsul) {
			return m.refuse(n, err)
		}
	}
	return nil
}

// refuse warns only of a peer that keeps trying: at a start, an address of the last run may be another agent's by now.
func (m merge) refuse(n *memberlist.Node, err error) error {
	level := m.p.remarks.outages.Failed(n.Name+"/"+n.Addr.String(), err.Error(), time.Now())
	m.p.log.Log(context.Background(), level, "gossip peer refused", "peer", n.Name, "addr", n.Addr.String(), "err", err)
	return err
}

// NotifyAlive returns why a member that announces itself cannot be in this pool, or nil.
func (m merge) NotifyAlive(peer *memberlist.Node) error {
	if m.p.isFormerSelf(peer) {
		m.p.former.Put(peer.Name)
		return errFormerName
	}
	if err := m.check(peer); err != nil {
		return m.refuse(peer, err)
	}
	return nil
}

func (m merge) check(n *memberlist.Node) error {
	cfg := m.p.cfg
	tags, err := decodeTags(n.Meta)
	if hasConsulTags(tags) {
		return fmt.Errorf("member %q at %s %w", n.Name, n.Addr, errConsul)
	}
	if len(n.Addr) != net.IPv4len && len(n.Addr) != net.IPv6len {
		return fmt.Errorf("member %q has an address of %d bytes", n.Name, len(n.Addr))
	}
	if err != nil {
		return fmt.Errorf("member %q at %s has tags that cannot be read: %w", n.Name, n.Addr, err)
	}
	gone := isGone(n)
	if n.Name == cfg.Name {
		// An agent that lost its data has a new ID, and its peers know the old one for a while.
		former := gone || m.p.own(n.Address())
		if id := tags["id"]; id != "" && id != cfg.NodeID && !former {
			return fmt.Errorf("member %q at %s has this agent's name but another node ID: set a different node_name on one of them", n.Name, n.Addr)
		}
		if m.p.isTwin(n) { // or this agent has moved: Claim.Watch finds out
			select {
			case m.p.twins <- n.Address():
			default:
			}
		}
		return nil
	}
	if dc := tags["dc"]; !cfg.WAN && dc != cfg.Datacenter {
		return fmt.Errorf("member %q at %s is part of the wrong datacenter %q, this one is %q: join it over WAN (retry_join_wan) or set its datacenter", n.Name, n.Addr, dc, cfg.Datacenter)
	}
	if cfg.WAN && tags["role"] != "consul" {
		return fmt.Errorf("member %q at %s is not a server: only servers join the WAN pool", n.Name, n.Addr)
	}
	if gone { // its agent may be back under another name
		return nil
	}
	return m.checkID(n, tags["id"])
}

func isGone(n *memberlist.Node) bool {
	return n.State == memberlist.StateDead || n.State == memberlist.StateLeft
}

// checkID refuses the node ID of another living member.
func (m merge) checkID(n *memberlist.Node, id string) error {
	if id == "" {
		return nil
	}
	if id == m.p.cfg.NodeID {
		return fmt.Errorf("member %q at %s has conflicting node ID %q with this agent: "+
			"after a change of both name and address this ends by itself; "+
			"a cloned host needs an empty data directory", n.Name, n.Addr, id)
	}
	if s := m.p.serf.Load(); s != nil && m.p.ids.lastClaimedByOther(id, n.Name) {
		for _, other := range s.Members() {
			if other.Tags["id"] == id && other.Name != n.Name && other.Status == serf.StatusAlive {
				return fmt.Errorf("member %q at %s has conflicting node ID %q with member %q: delete node-id in one of their data directories", n.Name, n.Addr, id, other.Name)
			}
		}
	}
	m.p.ids.claim(id, n.Name)
	return nil
}

// tagMagic is the first byte of tags in serf's encoding.
const tagMagic = 255

// tagHandle is shared, because a handle caches what it has found out about types.
var tagHandle codec.MsgpackHandle

// decodeTags reads a member's tags as serf encodes them.
func decodeTags(meta []byte) (map[string]string, error) {
	if len(meta) == 0 || meta[0] != tagMagic {
		return map[string]string{"role": string(meta)}, nil
	}
	tags := map[string]string{}
	err := codec.NewDecoderBytes(meta[1:], &tagHandle).Decode(&tags)
	return tags, err
}
