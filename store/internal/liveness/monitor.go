// Package liveness is an agent's local failure detector: it decides which hosts of the datacenter the agent counts as
// alive. Gossip, the catalog and failed connections only raise a suspicion. The agent then calls the host, which means
// that it probes the host's gossip port. The resulting status holds for this agent alone.
package liveness

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/signal"
)

const (
	// MaxHosts is the largest number of other hosts that are each called once without a suspicion, and of calls at a time.
	MaxHosts = 128

	// rollLimit is the largest number of other hosts that are all called in each interval while there is no leader. The
	// cluster's work grows with its square. Gossip alone is slow after the loss of most members: it waits six times as
	// long for a suspicion that nobody confirms, and probes less often after each miss.
	rollLimit = 32
)

// Verdicts lists the hosts that do not respond by their status, as sorted names. The lists never change.
type Verdicts struct {
	Suspect     []string // they have missed a call, and nothing confirms that yet
	Failed      []string // confirmed by gossip or a second opinion, or without a leader by a longer silence
	Silent      []string // they have missed all calls for as long as gossip allows, whatever gossip says
	Unreachable []string // silent, although gossip has long had them as alive

	Memory []Memory // for the next run

	needOpinion, mute []string // see host
}

// Gossip is the LAN pool.
type Gossip interface {
	Members() []berth.Member
	// Connect opens a connection to a gossip port, and closes it.
	Connect(ctx context.Context, addr string) error
	// Acknowledges reports whether an agent with that name and this pool's key responds to a ping.
	Acknowledges(name, addr string) bool
	// Reconnect exchanges states with an agent that the pool lacks or has as failed. It does not wait.
	Reconnect(addr string)
	// Spread asks all other agents to call a host.
	Spread(name string)
	// Hail sends a host a message by way of other agents, which also relay its answer. It does not wait.
	Hail(name string) (answered func() bool)
}

// Recorded is a host that the catalog or the data directory knows.
type Recorded struct {
	Name   string
	Addr   string // of its gossip port; "": it must get no call, and counts as failed without a leader
	Failed bool
}

// Config is what a Monitor needs.
type Config struct {
	Self   string
	Gossip Gossip

	// These follow gossip's timing.
	Interval time.Duration // between two calls of a host, and their limit
	Timeout  time.Duration // the limit of the first call after a suspicion
	Grace    time.Duration // the least that gossip allows a member, so that a quick restart goes unnoticed

	Leaderless func() bool
	Recorded   func() []Recorded      // read at the start, when the leader is lost, and after RecordsChanged
	Passing    func(name string) bool // reports whether the catalog has the host as alive
	Rejoin     bool                   // join recorded hosts that respond, and that gossip lacks

	// Leads reports whether this agent is the leader. AskLeader calls Agree there, and returns nothing after an error.
	Leads     func() bool
	AskLeader func(ctx context.Context, overdue []string) (agreed []string)

	// Hearing reports whether this agent asks a host for its instances, and whether it gets them; nil: it asks none.
	Hearing func(name string) (asked, heard bool)
}

// Monitor owns the status of each host. All methods may be called from any goroutine.
type Monitor struct {
	cfg        Config
	again      chan struct{} // 1 slot
	members    atomic.Bool   // gossip's list may have changed
	records    atomic.Bool   // likewise Recorded
	suspicions *signal.Queue[suspicion]
	opinions   *signal.Queue[string] // hosts that a second agent misses
	statuses   atomic.Pointer[Verdicts]
	changed    signal.Broadcast

	// Used by Run alone.
	hosts      map[string]*host // by lower-case name
	size       int              // those of them that have not left
	leaderless bool
}

// suspicion is a reason to call a host at once. It has the name of the host, or its gossip address.
type suspicion struct {
	about  string
	rumour bool // it comes from another agent, and so is not spread again
}

// Memory is what a Monitor keeps across a restart about a host that has accepted a connection, or has failed.
type Memory struct {
	Name     string
	Accepted string `json:",omitempty"` // at this address
	Failed   bool   `json:",omitempty"`
}

// New starts nothing. It goes on from the last run, so that a restart brings no host back.
func New(cfg Config, last []Memory) *Monitor {
	if cfg.Hearing == nil {
		cfg.Hearing = func(string) (_, _ bool) { return false, false }
	}
	m := &Monitor{
		cfg: cfg, again: make(chan struct{}, 1), suspicions: signal.NewQueue[suspicion](4 * MaxHosts),
		opinions: signal.NewQueue[string](4 * MaxHosts), hosts: map[string]*host{},
	}
	for _, old := range last {
		if h := m.host(old.Name); h != nil {
			h.acceptedAt = cmp.Or(old.Accepted, h.acceptedAt)
			if old.Failed {
				h.confirmed, h.missedSince = true, time.Now()
			}
		}
	}
	m.statuses.Store(new(Verdicts))
	m.publish(time.Now())
	return m
}

// Verdicts returns the hosts' statuses, and a channel that is closed when a status changes.
func (m *Monitor) Verdicts() (*Verdicts, <-chan struct{}) {
	changed := m.changed.Wait()
	return m.statuses.Load(), changed
}

// Doubt raises a suspicion, so that the host is called now. It takes a name or a gossip address, and never blocks.
func (m *Monitor) Doubt(host string) { m.suspicions.Put(suspicion{about: host}) }

// Rumour is Doubt for a suspicion that another agent has spread.
func (m *Monitor) Rumour(name string) { m.suspicions.Put(suspicion{about: name, rumour: true}) }

// MembersChanged never blocks.
func (m *Monitor) MembersChanged() {
	m.members.Store(true)
	m.LookAgain()
}

// RecordsChanged is for a catalog that was replaced. It never blocks.
func (m *Monitor) RecordsChanged() {
	m.records.Store(true)
	m.LookAgain()
}

// LookAgain is for a change of Leaderless or Passing. It never blocks.
func (m *Monitor) LookAgain() { signal.Wake(m.again) }

// Run calls hosts until ctx ends. While there is a leader and no suspicion, it has no timer.
func (m *Monitor) Run(ctx context.Context) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	calls.Go(func() { m.askLeader(ctx) })
	results, running := make(chan result, MaxHosts), 0
	m.members.Store(true)
	m.readRecords()
	for {
		now := time.Now()
		m.refresh(now)
		m.takeOpinions()
		var due <-chan time.Time
		ready, next := m.plan(now)
		for _, h := range ready[:min(len(ready), MaxHosts-running)] {
			c := h.begin(now, &m.cfg, m.leaderless)
			running++
			calls.Go(func() { results <- c.run(ctx, m.cfg.Gossip) })
		}
		if !next.IsZero() {
			due = time.After(next.Sub(now))
		}
		m.publish(now)
		select {
		case <-ctx.Done():
			return nil
		case <-m.again:
		case <-due:
		case <-m.opinions.Wake():
		case <-m.suspicions.Wake():
			m.takeSuspicions()
		case r := <-results:
			running--
			if ctx.Err() == nil {
				m.take(r)
			}
		}
	}
}

// host returns the record of a name, which it makes if need be; nil for this agent.
func (m *Monitor) host(name string) *host {
	key := strings.ToLower(name)
	if m.hosts[key] == nil && key != strings.ToLower(m.cfg.Self) {
		m.hosts[key] = &host{name: name, changedAt: time.Now()}
	}
	return m.hosts[key]
}

// readRecords adds the hosts that gossip has not met. They are called like all others, so a record that is out of date
// lasts no longer than this agent's own observation would.
func (m *Monitor) readRecords() {
	for _, r := range m.cfg.Recorded() {
		if h := m.host(r.Name); h != nil && h.status == berth.MemberNone {
			h.addr, h.confirmed = cmp.Or(r.Addr, h.addr), h.confirmed || r.Failed
		}
	}
}

// refresh reads what may have changed around the hosts.
func (m *Monitor) refresh(now time.Time) {
	was := m.leaderless
	if m.leaderless = m.cfg.Leaderless(); m.records.Swap(false) || m.leaderless && !was {
		m.readRecords()
	}
	if m.members.Swap(false) {
		listed := map[*host]berth.Member{}
		for _, member := range m.cfg.Gossip.Members() {
			if h := m.host(member.Name); h != nil && listed[h].Status != berth.MemberAlive {
				listed[h] = member
			}
		}
		for _, h := range m.hosts {
			h.observe(listed[h], now)
		}
	}
	m.size = 0
	for key, h := range m.hosts {
		if h.status == berth.MemberNone && !m.leaderless && !m.cfg.Passing(h.name) {
			delete(m.hosts, key)
		} else if h.status != berth.MemberLeft {
			m.size++
		}
	}
}

// plan returns the hosts to call now, and when the next one is due.
func (m *Monitor) plan(now time.Time) (ready []*host, next time.Time) {
	for _, h := range m.hosts {
		if h.calling || h.addr == "" && !m.leaderless || !m.wantsCall(h) {
			continue
		}
		at := h.called.Add(m.cfg.Interval)
		if h.excused(now) && !m.leaderless {
			at = h.called.Add(confirmWithin)
		}
		if h.underSuspicion && h.missedSince.IsZero() || !at.After(now) {
			ready = append(ready, h)
		} else if next.IsZero() || at.Before(next) {
			next = at
		}
	}
	slices.SortFunc(ready, func(a, b *host) int { return a.called.Compare(b.called) })
	return ready, next
}

func (m *Monitor) wantsCall(h *host) bool {
	missing := !h.missedSince.IsZero()
	switch {
	case h.underSuspicion, h.swept:
		return true
	case h.status == berth.MemberLeft && m.leaderless: // it may be in another cluster by now
		return false
	case h.called.IsZero() && m.size <= MaxHosts:
		return true
	case m.leaderless:
		return missing || h.gone() || m.size <= rollLimit
	case h.gone():
		return missing && m.cfg.Passing(h.name) // else the catalog says it all
	}
	return missing
}

func (m *Monitor) takeSuspicions() {
	for _, s := range m.suspicions.Drain() {
		h := m.hosts[strings.ToLower(s.about)]
		for _, other := range m.hosts {
			if h == nil && other.addr == s.about && !other.gone() {
				h = other
			}
		}
		if h != nil && h.missedSince.IsZero() && !h.gone() {
			h.spreads = !s.rumour && (h.spreads || !h.underSuspicion)
			h.underSuspicion = true
		} else if h != nil && s.rumour {
			h.hailsExpired = false
		}
	}
}

func (m *Monitor) take(r result) {
	h := r.host
	if !r.responds && h.spreads && (r.silent || len(m.having((*host).missing)) > 1) { // one that refuses only restarts
		h.spreads = false
		m.cfg.Gossip.Spread(h.name)
	}
	if r.acknowledged && (h.status == berth.MemberFailed || h.status == berth.MemberNone && m.cfg.Rejoin) {
		m.cfg.Gossip.Reconnect(h.addr)
	}
	wasSilent, wasMissing := h.silent, h.missing()
	if h.record(r, &m.cfg, m.leaderless); h.silent && !wasSilent || h.missing() && !wasMissing {
		m.sweep()
	}
	m.hail(h)
}

// sweep has the other hosts called, since they may have failed for the same cause. Gossip would take them one by one.
// In a large cluster it draws MaxHosts of them, and each further silent host starts another draw.
func (m *Monitor) sweep() {
	left := MaxHosts
	for _, h := range m.hosts {
		firewalled := !h.called.IsZero() && !h.hasAccepted()
		switch {
		case h.gone(), firewalled, !h.missedSince.IsZero():
		case left == 0:
			return
		default:
			left--
			h.swept = h.swept || !h.calling && !m.wantsCall(h)
		}
	}
}

func (m *Monitor) publish(now time.Time) {
	failed := func(h *host) bool { return h.failed(now, m.leaderless) }
	next := &Verdicts{
		Failed:      m.having(failed),
		Suspect:     m.having(func(h *host) bool { return !failed(h) && h.suspect(now, m.leaderless) }),
		Silent:      m.having(func(h *host) bool { return h.overdue && h.addr != "" }),
		Unreachable: m.having(func(h *host) bool { return h.unreachable(now) }),
		needOpinion: m.having(func(h *host) bool { return h.needsOpinion(now) }),
		mute:        m.having(func(h *host) bool { return h.mute }),
	}
	for _, name := range m.having(func(h *host) bool { return h.acceptedAt != "" || failed(h) }) {
		h := m.host(name)
		next.Memory = append(next.Memory, Memory{name, h.acceptedAt, failed(h)})
	}
	if !reflect.DeepEqual(next, m.statuses.Load()) {
		m.statuses.Store(next)
		m.changed.Fire()
	}
}

func (m *Monitor) having(is func(*host) bool) (names []string) {
	for _, h := range m.hosts {
		if is(h) {
			names = append(names, h.name)
		}
	}
	slices.Sort(names)
	return names
}
