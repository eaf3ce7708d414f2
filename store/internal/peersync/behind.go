package peersync

import (
	"context"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/internal/membership"
)

// revivalWait is how long gossip has to tell the leader that this host is no longer behind.
const revivalWait = 500 * time.Millisecond

// catchUpRounds are the write that ends an outage, which may be as old as that, and one that began after it.
const catchUpRounds = 2

// behindTag tells the leader, by member.TagBehind, that the catalog lacks changes of this host.
type behindTag struct {
	cfg     *Config
	wanted  atomic.Bool // gossip follows it, which takes time
	changed signal.Broadcast
	since   uint64 // rounds when this host fell behind; only update uses it
}

// begin sets the tag before gossip runs, because a starting host has yet to write its instances.
func (b *behindTag) begin() {
	b.wanted.Store(true)
	b.cfg.Announcer.AnnounceBehind(true)
}

// update reports whether this host is behind now, and wakes announce if that has changed.
func (b *behindTag) update() bool {
	var behind bool
	if agent := b.cfg.Agent; b.wanted.Load() {
		behind = !agent.Written() && b.rounds() < b.since+catchUpRounds
	} else {
		behind, b.since = agent.Waiting() >= writeGrace, b.rounds()
	}
	if b.wanted.Swap(behind) != behind {
		b.changed.Fire()
	}
	return behind
}

// rounds counts the writes that the catalog has taken. It stays 0 for an Agent that was written for 0.5.0.
func (b *behindTag) rounds() uint64 {
	if agent, ok := b.cfg.Agent.(interface{ Rounds() uint64 }); ok {
		return agent.Rounds()
	}
	return 0
}

// announce keeps the gossip tag in step with this host's writes, until ctx ends.
func (b *behindTag) announce(ctx context.Context) {
	for {
		changed, behind := b.changed.Wait(), b.wanted.Load()
		announced := make(chan struct{})
		go func() { // a stop does not wait for gossip
			defer close(announced)
			b.cfg.Announcer.AnnounceBehind(behind)
		}()
		if signal.Await(ctx, announced) && !behind && backoff.Sleep(ctx, revivalWait) == nil {
			b.remindLeader(ctx)
		}
		if !signal.Await(ctx, changed) {
			return
		}
	}
}

// remindLeader is for networks that block UDP, where a tag travels only with the exchange of states every 30 s.
func (b *behindTag) remindLeader(ctx context.Context) {
	own := b.cfg.Replica.State().Read().Check(b.cfg.Self.NodeName, berth.NodeHealthCheckID)
	if own == nil || own.Status == berth.StatusPassing || b.cfg.Directory.Leaving.Load() {
		return
	}
	for _, m := range b.cfg.Directory.Indexed().ByName {
		if membership.JoinHostPort(m.Addr, m.Tags["port"]) == b.cfg.Replica.Leader() {
			_, _ = b.cfg.Directory.LAN.Join(ctx, []string{membership.GossipAddr(m)}) // else that exchange does it
		}
	}
}
