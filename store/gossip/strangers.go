package gossip

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// Strangers returns the IP addresses and ports among addrs that are worth another join: this agent
// lists no living member there, or the agent there does not list this one as alive at its present
// address. An agent that has done so once is not asked again, since each answer is its whole list.
func (p *Pool) Strangers(ctx context.Context, addrs []string) []string {
	all, _ := p.lookup(ctx, addrs) // a name without addresses is looked up again at the next call
	all = slices.DeleteFunc(all, p.own)
	alive := p.aliveAddresses()
	var asking sync.WaitGroup
	for _, addr := range all {
		if _, known := p.listedBy.Load(addr); known || !alive[addr] {
			continue
		}
		asking.Go(func() {
			if slices.ContainsFunc(p.peek(addr), p.isSelf) {
				p.listedBy.Store(addr, nil)
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(all, func(addr string) bool {
		_, known := p.listedBy.Load(addr)
		return known && alive[addr]
	})
}

func (p *Pool) aliveAddresses() map[string]bool {
	alive := map[string]bool{}
	if s := p.serf.Load(); s != nil {
		for _, m := range s.Members() {
			if m.Status == serf.StatusAlive {
				alive[memberAddr(m)] = true
			}
		}
	}
	return alive
}

// isSelf reports whether n is this agent, alive and at its present address.
func (p *Pool) isSelf(n *memberlist.Node) bool {
	if n.Name != p.cfg.Name || n.State != memberlist.StateAlive || !p.own(n.Address()) {
		return false
	}
	tags, _ := decodeTags(n.Meta) // none: no ID
	return tags["id"] == p.cfg.NodeID
}
