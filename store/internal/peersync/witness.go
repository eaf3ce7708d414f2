package peersync

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/store/internal/membership"
	"berth/store/member"
	"berth/store/state"
)

// A host may withdraw an instance and die while an agent is away, and then no catalog will ever tell that agent. So it
// asks the others. They can only take instances away, and only those of a host that does not stand by the catalog.

const (
	maxWitnesses = 8

	// inquireFor is how long a witness is asked again and again. Its replica or this agent's may get the rows only later.
	inquireFor = 30 * time.Second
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
	members := x.peers.members()
	return slices.DeleteFunc(membership.AgentNodes(replica), func(n *berth.Node) bool {
		return x.peers.isSelf(n.Name) || member.Vouches(members[strings.ToLower(n.Name)])
	})
}

// Inquired reports whether a starting agent has asked the witnesses that it has met, or need not wait for any.
func (x *Exchange) Inquired() bool {
	replica := x.cfg.Replica.State().Read()
	if x.hasWitness.Load() {
		return x.unasked.Load() == 0 || len(x.unvouched(replica)) == 0
	}
	others := slices.DeleteFunc(membership.AgentNodes(replica), func(n *berth.Node) bool { return x.peers.isSelf(n.Name) })
	return len(others) < 2 || !slices.ContainsFunc(others, func(n *berth.Node) bool { return isPassing(replica, n) })
}

// inquire asks the first members that this agent meets, until ctx ends. It begins anew after each outage.
func (x *Exchange) inquire(ctx context.Context) {
	var asking sync.WaitGroup
	defer asking.Wait()
	asked, cutOff := map[string]bool{}, false
	for began := time.Now(); ; {
		members := x.cfg.Directory.LANChanged.Wait()
		contact, contactChanged := x.cfg.Replica.Contact()
		if cutOff = cutOff || contact == Stale; cutOff && contact == Current {
			if cutOff = false; time.Since(began) > requestLimit { // each start begins without a leader
				clear(asked)
			}
		}
		for key, m := range x.peers.members() {
			switch {
			case m.Status != berth.MemberAlive:
				delete(asked, key)
			case !asked[key] && len(asked) < maxWitnesses && !x.peers.isSelf(key):
				asked[key] = true
				x.unasked.Add(1)
				asking.Go(func() { x.askWitness(ctx, m.Name) })
			}
		}
		x.hasWitness.Store(len(asked) > 0)
		if len(asked) == maxWitnesses {
			members = nil
		}
		select {
		case <-ctx.Done():
			return
		case <-members:
		case <-contactChanged:
		}
	}
}

func (x *Exchange) askWitness(ctx context.Context, node string) {
	witness := &source{node: &berth.Node{Name: node}}
	x.peers.connect(ctx, witness)
	defer witness.client.CloseIdleConnections()
	defer witness.stop()
	x.fetchWithdrawals(witness)
	x.unasked.Add(-1)
	pause := backoff.Backoff{Min: lookEvery, Max: deadPause}
	for began := time.Now(); time.Since(began) < inquireFor && pause.Wait(ctx) == nil; {
		x.fetchWithdrawals(witness)
	}
}

func (x *Exchange) fetchWithdrawals(witness *source) {
	if !x.Possible() || len(x.unvouched(x.cfg.Replica.State().Read())) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(witness.ctx, requestLimit)
	defer cancel()
	var list []withdrawal
	if _, err := x.peers.get(ctx, witness, pathWithdrawn, nil, &list); err != nil { // as with each agent of 0.4.0
		x.cfg.Logger.Debug("a host does not tell what others have withdrawn", "node", witness.node.Name, "err", err)
		return
	}
	told := map[withdrawal]bool{}
	for _, w := range list {
		told[w] = true
	}
	x.believe(told)
}
