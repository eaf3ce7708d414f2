package gossip

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// peekTimeout limits the dial, and then the exchange.
const peekTimeout = time.Second

// peek returns the member list of the agent at addr, or nil, and leaves no trace there. It is a
// join by a memberlist that has no members, not even itself. So it works before Run, with the
// pool's keys, and with every version.
func (p *Pool) peek(addr string) []*memberlist.Node {
	var seen observer
	c := p.unpluggedConfig()
	c.Merge, c.Alive = &seen, &seen
	list, err := memberlist.Create(c)
	if err != nil {
		return nil // Run fails for the same reason, and names it
	}
	_, _ = list.Join([]string{addr}) // always fails: the observer refuses
	_ = list.Shutdown()
	return seen.members
}

// unpluggedConfig is for a memberlist that does nothing but the joins that it is asked for.
func (p *Pool) unpluggedConfig() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name, c.Logger, c.Transport = p.cfg.Name, log.New(io.Discard, "", 0), unplugged{p.net}
	c.AdvertiseAddr, c.AdvertisePort, c.TCPTimeout = p.cfg.AdvertiseAddr, p.Port(), peekTimeout
	c.GossipInterval, c.ProbeInterval, c.PushPullInterval = 0, 0, 0
	c.GossipVerifyIncoming, c.GossipVerifyOutgoing = !p.cfg.TakeClear, !p.cfg.SendClear
	c.Keyring = p.keyring
	return c
}

// unplugged is a network from which nothing comes, and which stays open.
type unplugged struct{ *network }

func (unplugged) PacketCh() <-chan *memberlist.Packet { return nil }
func (unplugged) StreamCh() <-chan net.Conn           { return nil }
func (unplugged) Shutdown() error                     { return nil }

// observer keeps the members of a join, and admits none.
type observer struct{ members []*memberlist.Node }

var errObserver = errors.New("this member list only observes")

func (o *observer) NotifyAlive(*memberlist.Node) error { return errObserver }

func (o *observer) NotifyMerge(peers []*memberlist.Node) error {
	o.members = peers
	return errObserver
}

// Address is this agent's gossip address, spelled as memberlist does, whether or not the pool runs.
func (p *Pool) Address() string {
	return net.JoinHostPort(net.ParseIP(p.cfg.AdvertiseAddr).String(), strconv.Itoa(p.Port()))
}

// isTwin reports whether n is alive with this agent's node ID at another address.
func (p *Pool) isTwin(n *memberlist.Node) bool {
	tags, _ := decodeTags(n.Meta) // none: no ID
	return n.State == memberlist.StateAlive && tags["id"] == p.cfg.NodeID && n.Address() != p.Address()
}

// twinRunsAt reports whether the agent at addr itself says that it has this agent's node ID.
func (p *Pool) twinRunsAt(addr string) bool {
	if addr == "" {
		return false
	}
	// An agent that has taken the address over may list its former owner beside itself.
	there := slices.DeleteFunc(p.peek(addr), func(n *memberlist.Node) bool {
		return n.Address() != addr || n.State != memberlist.StateAlive
	})
	return len(there) == 1 && p.isTwin(there[0])
}

// maxWitnesses is how many members are asked where they see this node.
const maxWitnesses = 5

// listedAt returns the other address at which all witnesses that know this node see it alive, or
// "". Witnesses are the join addresses, or else the members of the last run.
func (p *Pool) listedAt(ctx context.Context, join []string) string {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	witnesses, _ := p.lookup(ctx, join) // the join reports what cannot be looked up
	if witnesses = slices.DeleteFunc(witnesses, p.own); len(witnesses) == 0 {
		witnesses = slices.DeleteFunc(p.othersIn(p.snapshot), p.own)
	}
	lists := make([][]*memberlist.Node, min(len(witnesses), maxWitnesses))
	var wg sync.WaitGroup
	for i := range lists {
		wg.Go(func() { lists[i] = p.peek(witnesses[i]) })
	}
	wg.Wait()
	addr := ""
	for i, list := range lists {
		for _, n := range list {
			if n.Name != p.cfg.Name || n.Address() == witnesses[i] { // a twin is no witness
				continue
			}
			if !p.isTwin(n) {
				return ""
			}
			addr = n.Address()
		}
	}
	return addr
}
