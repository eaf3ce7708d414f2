package gossip

import (
	"context"
	"time"

	"github.com/hashicorp/serf/serf"
)

// Only a member itself can refute a leave that was announced for it, as force-leave and autopilot do. Serf repeats the
// announcement for a few seconds. If the member misses it and returns, others list it as "leaving" for good: the leader
// would not register it or give it a vote, and its failure would look like a leave. So they ask it to join again.

const (
	// staleLeaveCheck is longer than a real leave takes. Otherwise every agent would send a query during one.
	staleLeaveCheck = 15 * time.Second

	// rejoinQuery has no payload and no response. Releases up to 0.3.0 ignore it.
	rejoinQuery = "berth:rejoin"
)

// leavers is the set of members that were leaving at the last check.
type leavers map[string]bool

// checkLeavers sends rejoinQuery to each member that is still leaving, and returns the set for the next check.
func (p *Pool) checkLeavers(before leavers, returns *returning) leavers {
	s, now := p.sender(), leavers{}
	if s == nil {
		return nil
	}
	for _, m := range s.Members() {
		if m.Status != serf.StatusLeaving || m.Name == p.cfg.Name {
			continue
		}
		now[m.Name] = true
		if !before[m.Name] {
			continue
		}
		returns.note(p.member(m))
		if _, err := s.Query(rejoinQuery, nil, &serf.QueryParam{FilterNodes: []string{m.Name}}); err != nil {
			p.log.Warn("cannot ask a member whether it has left", "member", m.Name, "err", err)
		}
	}
	return now
}

// rejoin exchanges states with the sender of a rejoinQuery, and so announces a join that is newer than the leave.
// Serf refuses that if this agent really leaves.
func (p *Pool) rejoin(ctx context.Context, sender string) {
	s := p.serf.Load()
	if s == nil {
		return
	}
	for _, m := range s.Members() {
		if m.Name == sender {
			_, err := p.Join(ctx, []string{memberAddr(m)})
			p.log.Debug("a member lists this agent as leaving, so it joins again", "member", sender, "err", err)
		}
	}
}
