package liveness

import (
	"context"
	"slices"
	"time"

	"berth/internal/backoff"
	"berth/internal/signal"
)

// Gossip confirms one failure at a time, and more slowly with each. So a host has also failed once it is overdue both at
// the leader and at another agent. That holds for these two alone: the catalog, and so each session, waits for gossip.

// asksPerInterval is how often an agent asks the leader, for which the host may become overdue a little later.
const asksPerInterval = 4

// maxHails allows for gossip's chance: few of the other agents may have a link to the host.
const maxHails = 4

// hail follows each call. With it, the leader tells a dead host from one that has only lost some of its links.
// Its answers grow old. Since a link may stay broken for good, only another agent's doubt then starts a new round.
func (m *Monitor) hail(h *host) {
	switch {
	case h.hailsExpired:
	case len(h.hails) > 0 && time.Since(h.hailed) > 2*m.cfg.Grace:
		h.hails, h.mute, h.hailsExpired = nil, false, true
	case slices.ContainsFunc(h.hails, func(answered func() bool) bool { return answered() }):
		h.mute = false
	case len(h.hails) == maxHails:
		h.mute = h.overdue
	case h.missing() && h.hasAccepted() && time.Since(h.missedSince) >= m.cfg.Interval && m.cfg.Leads():
		h.hails, h.hailed = append(h.hails, m.cfg.Gossip.Hail(h.name)), time.Now()
	}
}

// needsOpinion leaves out a host that this agent has never reached, or that gossip keeps reaching.
func (h *host) needsOpinion(now time.Time) bool {
	return h.overdue && !h.agreed && !h.gone() && h.hasAccepted() && !h.unreachable(now)
}

// Agree is the leader's side of Config.AskLeader. It returns those of another agent's overdue hosts that it misses too.
func (m *Monitor) Agree(overdue []string) (agreed []string) {
	now := m.statuses.Load()
	for _, name := range overdue {
		if slices.Contains(now.mute, name) {
			agreed = append(agreed, name)
			m.opinions.Put(name)
		} else if slices.Contains(now.Silent, name) {
			m.Rumour(name)
		}
	}
	return agreed
}

// askLeader asks about the hosts that need a second opinion, until ctx ends.
func (m *Monitor) askLeader(ctx context.Context) {
	for ctx.Err() == nil {
		now, changed := m.Verdicts()
		if len(now.needOpinion) == 0 {
			signal.Await(ctx, changed)
			continue
		}
		if !m.cfg.Leads() && !m.cfg.Leaderless() {
			for _, name := range m.cfg.AskLeader(ctx, now.needOpinion) {
				m.opinions.Put(name)
			}
		}
		_ = backoff.Sleep(ctx, m.cfg.Interval/asksPerInterval)
	}
}

// takeOpinions confirms what a second agent agrees with. A leader that misses all hosts goes by its own calls.
func (m *Monitor) takeOpinions() {
	names, mute := m.opinions.Drain(), m.having(func(h *host) bool { return h.mute })
	if len(mute) > 0 && len(m.having(func(h *host) bool { return !h.gone() && !h.overdue })) == 0 {
		names = append(names, mute...)
	}
	for _, name := range names {
		if h := m.host(name); h != nil && h.overdue {
			h.agreed, h.confirmed = true, true
		}
	}
}
