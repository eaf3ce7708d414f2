package store

import (
	"context"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/internal/membership"
)

// revivalWait is how long gossip has to tell the leader that this host is no longer behind.
const revivalWait = 500 * time.Millisecond

// announceBehind keeps the gossip tag in step with this host's writes, until ctx ends.
func (l *Live) announceBehind(ctx context.Context) error {
	for c := l.store.cluster; ; {
		behind, changed := l.exchange.Behind()
		announced := make(chan struct{})
		go func() { // a stop does not wait for gossip
			defer close(announced)
			c.AnnounceBehind(behind)
		}()
		if signal.Await(ctx, announced) && !behind && backoff.Sleep(ctx, revivalWait) == nil {
			l.remindLeader(ctx)
		}
		if !signal.Await(ctx, changed) {
			return nil
		}
	}
}

// remindLeader is for networks that block UDP, where a tag travels only with the exchange of states every 30 s.
func (l *Live) remindLeader(ctx context.Context) {
	c := l.store.cluster
	own := l.store.state().Read().Check(c.NodeName, berth.NodeHealthCheckID)
	if own == nil || own.Status == berth.StatusPassing || c.Leaving.Load() {
		return
	}
	for _, m := range c.Indexed().ByName {
		if membership.JoinHostPort(m.Addr, m.Tags["port"]) == l.store.Leader() {
			_, _ = c.LAN.Join(ctx, []string{membership.GossipAddr(m)}) // else that exchange does it
		}
	}
}
