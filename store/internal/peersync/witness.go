package peersync

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/member"
	"berth/store/state"
)

// A host may withdraw an instance and die while an agent is away, and then no catalog will ever tell that agent. So it
// asks the others. They can only take instances away, and only those of a host that does not stand by the catalog.

const (
	maxWitnesses = 8

	// inquireFor is how long gossip has to bring the witnesses, once the replica is current.
	inquireFor = 10 * time.Second
)

// withdrawal names the row of an instance that its host has since removed, drained or found failing.
type withdrawal struct {
	Node, ID    string
	ModifyIndex uint64
}

// withdrawals returns those that this agent knows of the hosts that do not speak.
func (x *Exchange) withdrawals() (all []withdrawal) {
	x.update(func(replica *state.Store) bool {
		for _, s := range x.sources {
			if s.content == nil || s.heard {
				continue
			}
			stored := copyRows(replica.Read().NodeNamed(s.node.Name))
			before, now := stored.serving(), s.content.serving()
			for _, row := range stored.Services {
				awaited := s.content.Partial && row.Meta[berth.MetaSource] == berth.SourceDocker
				if before[row.ID] && !now[row.ID] && !awaited && row.ID != berth.ConsulServiceID {
					all = append(all, withdrawal{s.node.Name, row.ID, row.ModifyIndex})
				}
			}
		}
		return false
	})
	return all
}

// serving has the IDs of the instances that DNS may return, if only in a hold.
func (c *content) serving() map[string]bool {
	failing, ids := map[string]bool{}, map[string]bool{}
	for _, check := range c.Checks {
		if check.Status == berth.StatusCritical && check.CheckID != berth.NodeHealthCheckID && !check.TimedOut() {
			failing[check.ServiceID] = true
		}
	}
	for _, s := range c.Services {
		ids[s.ID] = !failing[s.ID] && !failing[""]
	}
	return ids
}

// believe takes out the rows that witnesses have named, unless this agent has heard their host itself.
func (x *Exchange) believe(told map[withdrawal]bool) {
	x.update(func(replica *state.Store) (changed bool) {
		for _, n := range x.unvouched(replica.Read()) {
			known := copyRows(replica.Read().NodeNamed(n.Name))
			if s := x.sources[strings.ToLower(n.Name)]; s != nil && s.content != nil {
				known = s.content
			}
			left := slices.DeleteFunc(slices.Clone(known.Services), func(row *berth.ServiceInstance) bool {
				return told[withdrawal{n.Name, row.ID, row.ModifyIndex}]
			})
			if known.Version == "" && len(left) < len(known.Services) {
				s := x.source(n)
				s.content, s.recorded = &content{Services: left, Checks: known.Checks}, markRows(replica.Read(), n.Name)
				changed = true
			}
		}
		return changed
	})
}

// unvouched returns the other hosts whose rows only storage speaks for.
func (x *Exchange) unvouched(replica *state.Reader) []*berth.Node {
	members := x.cfg.Members()
	return slices.DeleteFunc(agentNodes(replica), func(n *berth.Node) bool {
		return x.isSelf(n.Name) || member.Vouches(members[strings.ToLower(n.Name)])
	})
}

// Inquired reports whether a starting agent has asked its first witnesses, or needs none.
func (x *Exchange) Inquired() bool { return x.inquired.Load() }

// inquire asks witnesses at the start, and when the replica is current again, until ctx ends.
func (x *Exchange) inquire(ctx context.Context) {
	for ctx.Err() == nil {
		asked, told := map[string]bool{}, map[withdrawal]bool{}
		for began := time.Now(); time.Since(began) < inquireFor && x.Possible() && ctx.Err() == nil; {
			members := x.cfg.MembersChanged()
			needed := len(x.unvouched(x.cfg.State().Read())) > 0
			if needed {
				x.askWitnesses(ctx, asked, told)
			}
			if !needed || len(asked) > 0 {
				x.inquired.Store(true)
			}
			_ = backoff.SleepOr(ctx, lookEvery, members)
		}
		x.inquired.Store(true)
		x.awaitContact(ctx, Stale)
		x.awaitContact(ctx, Current)
	}
}

func (x *Exchange) awaitContact(ctx context.Context, want Contact) {
	for {
		if contact, changed := x.cfg.Contact(); contact == want || !signal.Await(ctx, changed) {
			return
		}
	}
}

// askWitnesses asks members that it has not asked yet, and adds what they tell.
func (x *Exchange) askWitnesses(ctx context.Context, asked map[string]bool, told map[withdrawal]bool) {
	x.believe(told) // the replica may have got the rows only now
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	var mu sync.Mutex // guards told
	var asking sync.WaitGroup
	defer asking.Wait()
	for key := range x.cfg.Members() {
		m, ok := x.peer(key)
		if !ok || m.Status != berth.MemberAlive || asked[key] || len(asked) == maxWitnesses {
			continue
		}
		asked[key] = true
		asking.Go(func() {
			witness := &source{node: &berth.Node{Name: m.Name}}
			x.connect(ctx, witness)
			defer witness.client.CloseIdleConnections()
			var list []withdrawal
			if _, err := x.get(ctx, witness, pathWithdrawn, nil, &list); err != nil { // as with each agent of 0.4.0
				x.cfg.Logger.Debug("a host does not tell what others have withdrawn", "node", m.Name, "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for _, w := range list {
				told[w] = true
			}
			x.believe(told)
		})
	}
}
