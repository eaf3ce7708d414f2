package liveness

import (
	"cmp"
	"net"
	"strconv"
	"time"

	"berth"
)

// confirmWithin is how long gossip takes at most to fail a dead member.
const confirmWithin = 30 * time.Second

// reportWithin is how long a returning host stays out while it has not reported its instances. It may never be able to.
const reportWithin = 3 * time.Second

// host is what an agent knows about another.
type host struct {
	name, addr string
	status     berth.MemberStatus // in gossip; MemberNone: not listed
	changedAt  time.Time          // of status

	acceptedAt  string    // the address at which it has last accepted a connection of this agent
	missedSince time.Time // the first of the calls that it has missed in a row; zero: it responds
	silent      bool      // not even its kernel has responded to the last call
	overdue     bool      // it has missed calls for Config.Grace
	agreed      bool      // it is overdue at the leader and at another agent
	confirmed   bool      // it has failed, and has not responded since
	backAt      time.Time // it has responded again, but has not reported its instances yet

	hails        []func() (answered bool) // by this agent as the leader, since missedSince
	hailed       time.Time                // when the last of them was sent
	hailsExpired bool                     // and no other agent has doubted the host since
	mute         bool                     // it is overdue, and has answered none of them

	underSuspicion bool // its next call is urgent
	spreads        bool // if it misses that, the other agents are told
	swept          bool // another host has stopped responding since its last call
	calling        bool
	called         time.Time
}

// gone reports whether gossip does not have the host as a living member.
func (h *host) gone() bool { return h.status != berth.MemberAlive && h.status != berth.MemberLeaving }

// missing reports whether the host has missed its last call, and gossip still has it.
func (h *host) missing() bool { return !h.gone() && !h.missedSince.IsZero() }

func (h *host) hasAccepted() bool { return h.acceptedAt != "" && h.acceptedAt == h.addr }

func (h *host) clear() {
	h.confirmed, h.missedSince, h.silent, h.overdue = false, time.Time{}, false, false
	h.hails, h.hailsExpired, h.mute, h.agreed = nil, false, false, false
}

// observe takes the host's entry in gossip, which is zero if there is none.
func (h *host) observe(m berth.Member, now time.Time) {
	if m.Status != berth.MemberNone {
		h.name, h.addr = m.Name, net.JoinHostPort(m.Addr, strconv.Itoa(int(m.Port)))
	}
	if m.Status == h.status {
		return
	}
	h.status, h.changedAt = m.Status, now
	switch {
	case m.Status == berth.MemberLeft:
		h.confirmed, h.missedSince = true, cmp.Or(h.missedSince, now)
	case m.Status == berth.MemberFailed:
		h.confirmed, h.underSuspicion = true, true
	case m.Status == berth.MemberAlive && (h.confirmed || !h.missedSince.IsZero()):
		h.underSuspicion, h.called = true, time.Time{}
		if !h.hasAccepted() { // no call may ever reach it, so gossip's word has to do
			h.clear()
		}
	}
}

// begin notes a call, and returns it.
func (h *host) begin(now time.Time, cfg *Config, leaderless bool) call {
	c := call{host: h, name: h.name, addr: h.addr, began: now, limit: cfg.Interval, attempts: attempts, gone: h.gone()}
	switch {
	case !h.missedSince.IsZero():
	case h.swept && !h.underSuspicion:
		c.limit, c.attempts = sweepIntervals*cfg.Interval, sweepAttempts
	case h.underSuspicion || h.called.IsZero():
		c.limit = cfg.Timeout
	}
	// Only a leader or its certificate can tell the member from a frozen agent, or another program at the address.
	_, heard := cfg.Hearing(h.name)
	c.needsPing = c.gone && leaderless && !heard
	// A firewall may block only TCP. But a host that has stopped accepting connections serves no new requests either.
	c.pingSuffices = !h.hasAccepted()
	h.calling, h.called, h.underSuspicion, h.swept = true, now, false, false
	return c
}

// record takes the result of a call.
func (h *host) record(r result, cfg *Config, leaderless bool) {
	h.calling, h.spreads = false, h.spreads && !r.responds
	if r.addr != h.addr {
		return
	}
	if asked, heard := cfg.Hearing(h.name); r.responds && h.overdue && asked && !heard {
		if h.backAt = cmp.Or(h.backAt, r.began); r.began.Sub(h.backAt) < reportWithin {
			return
		}
	}
	if h.backAt = (time.Time{}); r.responds {
		h.clear()
		if r.accepted {
			h.acceptedAt = r.addr
		}
		return
	}
	h.missedSince, h.silent = cmp.Or(h.missedSince, r.began), r.silent
	h.overdue = r.began.Sub(h.missedSince) >= cfg.Grace
	h.confirmed = h.confirmed || h.gone() && (h.status != berth.MemberNone || h.overdue) || h.overdue && leaderless
}

// unreachable reports whether the host has long been silent although gossip has it as alive.
func (h *host) unreachable(now time.Time) bool {
	return h.overdue && !h.gone() && now.Sub(h.changedAt) >= confirmWithin && now.Sub(h.missedSince) >= confirmWithin
}

// excused reports whether the host's silence means nothing: a firewall has always kept this agent from its gossip port,
// and gossip gets there by way of others.
func (h *host) excused(now time.Time) bool { return !h.hasAccepted() && h.unreachable(now) }

// failed lasts until the host responds, so one that gossip revives stays out while it accepts no connection.
func (h *host) failed(now time.Time, leaderless bool) bool {
	if leaderless {
		return h.confirmed
	}
	return h.confirmed && !h.missedSince.IsZero() && !h.excused(now)
}

// suspect spares a host that refuses connections for a moment: its agent restarts, and its containers go on.
func (h *host) suspect(now time.Time, leaderless bool) bool {
	return (h.silent || h.overdue) && (leaderless || !h.excused(now))
}
