package peersync

import (
	"context"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/store/internal/membership"
	"berth/store/state"
)

// Run serves this host's instances and follows the others', until ctx ends. It is idle while all replicas are current.
func (x *Exchange) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	x.resume()
	running.Go(func() { x.serve(ctx) })
	running.Go(func() { x.inquire(ctx) })
	running.Go(func() { x.behind.announce(ctx) })
	started, lastStale := time.Now(), time.Now()
	for {
		members, own, replaced := x.cfg.Directory.LANChanged.Wait(), x.cfg.Agent.WatchEntries(), x.cfg.Replica.State().AbandonCh()
		contact, contactChanged := x.contact()
		if contact != Current {
			lastStale = time.Now()
			x.own.unsettle()
		}
		x.followSelf(contact)
		nodes := x.callers.Drain()
		if (contact == Stale || x.peers.divided()) && time.Since(started) >= startGrace {
			nodes = append(nodes, x.likelyAlive()...)
		}
		for _, s := range x.connectSources(ctx, nodes) {
			running.Go(func() { x.follow(s) })
		}
		living, dead := x.dropSources(contact, time.Since(lastStale))
		var look <-chan time.Time
		switch behind := x.behind.update(); {
		case behind && contact == Current:
			look = time.After(writtenPoll)
		case living || contact != Current || !x.cfg.Agent.Written():
			look = time.After(lookEvery)
		case dead:
			look = time.After(deadPause)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-contactChanged:
		case <-members:
		case <-own:
		case <-replaced:
		case <-x.added:
		case <-x.callers.Wake():
		case <-look:
		}
	}
}

// contact is Stale also while the others' replicas lack this host's changes.
func (x *Exchange) contact() (Contact, <-chan struct{}) {
	contact, changed := x.cfg.Replica.Contact()
	if x.cfg.Agent.Waiting() >= writeGrace {
		contact = Stale
	}
	return contact, changed
}

// followSelf needs no certificate, and begins as soon as there is no leader, since it costs nothing.
func (x *Exchange) followSelf(contact Contact) {
	x.update(func(replica *state.Store) bool {
		if contact == Current && x.sources[strings.ToLower(x.self.Name)] == nil {
			return false
		}
		return x.source(x.self).take(x.own.read(contact), replica.Read(), x.cfg.Replica.Now())
	})
}

// likelyAlive returns the hosts that gossip or the replica has as alive, unless the replica has too many.
func (x *Exchange) likelyAlive() (nodes []string) {
	if !x.Possible() {
		return nil
	}
	replica := x.cfg.Replica.State().Read()
	for _, n := range membership.AgentNodes(replica) {
		if isPassing(replica, n) {
			nodes = append(nodes, n.Name)
		}
	}
	if len(nodes) > MaxPeers+1 {
		nodes = nil
	}
	for name, m := range x.peers.members() {
		if m.Status == berth.MemberAlive {
			nodes = append(nodes, name)
		}
	}
	return nodes
}

// connectSources adds sources for those of the nodes that can be followed, and returns all that are not followed yet.
func (x *Exchange) connectSources(ctx context.Context, nodes []string) (connected []*source) {
	if len(nodes) == 0 && x.version.Load() == 0 || !x.Possible() {
		return nil
	}
	x.update(func(*state.Store) bool {
		for _, name := range nodes {
			if m, ok := x.peers.named(name); ok && m.Status != berth.MemberLeft {
				x.source(&berth.Node{Name: m.Name, Address: m.Addr, Datacenter: x.self.Datacenter})
			}
		}
		for key, s := range x.sources {
			if s.client == nil && !x.peers.isSelf(key) {
				x.peers.connect(ctx, s)
				connected = append(connected, s)
			}
		}
		return false
	})
	return connected
}

// dropSources drops those that the replica has caught up with, and reports which kinds of hosts are left.
func (x *Exchange) dropSources(contact Contact, currentFor time.Duration) (living, dead bool) {
	x.update(func(replica *state.Store) (changed bool) {
		e := evidence{replica: replica, current: contact == Current, currentFor: currentFor, lag: x.cfg.Replica.Lag(), divided: x.peers.divided()}
		for key, s := range x.sources {
			e.member = x.peers.members()[key]
			e.askable = s.client != nil && TakesPart(e.member)
			s.observe(e)
			switch now := s.standing(e); {
			case now.superseded():
				x.cfg.Logger.Debug("the replica has a host's instances", "node", s.node.Name, "because", now)
				if s.stop != nil {
					s.stop()
				}
				delete(x.sources, key)
				changed = changed || s.content != nil
			case !s.heard && x.peers.isDead(key) && currentFor > inFlightFor:
				dead = true
			default:
				living = true
			}
		}
		return changed
	})
	return living, dead
}
