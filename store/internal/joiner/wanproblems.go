package joiner

import (
	"context"
	"errors"
	"slices"
	"time"

	"berth/internal/problems"
	"berth/store/gossip"
	"berth/store/internal/membership"
)

// A WAN join is a problem once it has failed for this long, or for this many intervals if that is less. The servers
// of two sites seldom start at the same moment.
const (
	wanJoinGrace     = 30 * time.Second
	wanJoinIntervals = 10
)

// wanFailure describes the attempts in a row in which retry_join_wan has led to no other datacenter.
type wanFailure struct {
	since    time.Time
	otherKey bool
}

// noteWANJoin records an attempt. One without an error may have reached only this datacenter's own servers.
func (c *Joiner) noteWANJoin(ctx context.Context, addrs []string, err error) {
	if c.wanConnected() || errors.Is(err, gossip.ErrOnlySelf) {
		c.wanFailure.Store(nil)
		return
	}
	missed := c.cfg.Directory.WAN.Strangers(ctx, addrs)
	unresolved := err != nil && len(missed) == 0
	for _, m := range c.cfg.Directory.WAN.Members() { // one that is down is a problem of its own
		known := membership.GossipAddr(m)
		missed = slices.DeleteFunc(missed, func(addr string) bool { return addr == known })
	}
	if len(missed) == 0 && !unresolved {
		c.wanFailure.Store(nil)
		return
	}
	now := &wanFailure{since: time.Now(), otherKey: errors.Is(err, gossip.ErrOtherKey)}
	if before := c.wanFailure.Load(); before != nil {
		now.since = before.since
	}
	c.wanFailure.Store(now)
}

// Findings reports a server that should be federated, and knows no other datacenter.
func (c *Joiner) Findings() []problems.Finding {
	failure := c.wanFailure.Load()
	if failure == nil || time.Since(failure.since) < min(wanJoinGrace, wanJoinIntervals*c.cfg.WAN.Interval) {
		return nil
	}
	if len(c.cfg.Directory.Datacenters()) > 1 { // joined after all, or reported as unreachable
		return nil
	}
	if c.cfg.State().Read().HasRetiredDatacenter() { // a removal needs no edit on other hosts
		return nil
	}
	addrs := slices.Clone(c.cfg.WAN.Addrs)
	for i, addr := range addrs {
		if IsCommand(addr) {
			addrs[i] = "a command" // its arguments may be secret
		}
	}
	option := "retry_join_wan (" + problems.Names(addrs) + ")"
	if failure.otherKey {
		return problems.KindWANKey.If(errors.New(option + " leads to a server with another gossip key"))
	}
	return problems.KindWANJoin.If(errors.New(option + " reaches no server of another datacenter"))
}
