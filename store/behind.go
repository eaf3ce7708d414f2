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
	for {
		behind, changed := l.exchange.Behind()
		announced := make(chan struct{})
		go func() { // a stop does not wait for gossip
			defer close(announced)
			l.store.announcer.AnnounceBehind(behind)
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
	s := l.store
	own := l.store.state().Read().Check(s.self.NodeName, berth.NodeHealthCheckID)
	if own == nil || own.Status == berth.StatusPassing || s.directory.Leaving.Load() {
		return
	}
	for _, m := range s.directory.Indexed().ByName {
		if membership.JoinHostPort(m.Addr, m.Tags["port"]) == l.store.Leader() {
			_, _ = s.directory.LAN.Join(ctx, []string{membership.GossipAddr(m)}) // else that exchange does it
		}
	}
}
