package problems

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/choice"
	"berth/internal/signal"
)

// Feature is the name in the gossip tag "features" of agents that answer with a Report.
const Feature = "prob"

const (
	// Interval is how long a result is reused, and so how often it is worth asking.
	Interval = 500 * time.Millisecond

	// reusePerNode extends Interval in a large datacenter, where each evaluation reads a large
	// catalog: an open web UI then costs the leader no more than with 500 hosts.
	reusePerNode = time.Millisecond

	// changeSpeedup divides the time of reuse once a report or the catalog has changed.
	changeSpeedup = 3

	// pollSpacing limits the leader to 50 polls a second, however many hosts do not push.
	pollSpacing = 20 * time.Millisecond
	// pollWait is how long a host that hangs may delay the list.
	pollWait = 200 * time.Millisecond

	// idleInterval is the time between evaluations while nobody asks. It gives a Since to the
	// problems that have no time of their own.
	idleInterval = 15 * time.Second
)

// Cluster is what a Monitor reads.
type Cluster interface {
	Leader() string
	Members(wan bool) []berth.Member
	AutopilotHealth() (berth.AutopilotHealth, error)
	LeaderFindings() []Finding
	// Choices returns Facts.Rules and Facts.Failovers.
	Choices(context.Context) (choice.Rules, map[string]choice.Situation)
	Unheard() []string
	Voters(context.Context) []string
	// HasRoster reports whether the cluster knows which hosts to expect.
	HasRoster() bool
	// Accepts reports whether a member's gossip port accepts a connection. It has a time limit of its own.
	Accepts(ctx context.Context, node string) bool
	Fleet(context.Context, berth.QueryOptions) (berth.Fleet, berth.QueryMeta, error)
	History(context.Context, berth.HistoryFilter, berth.QueryOptions) ([]*berth.HistoryEntry, berth.QueryMeta, error)
}

// Agents reaches the agents of the datacenter, this one included.
type Agents interface {
	Report(ctx context.Context, node string) (*Report, error)
	Dismiss(ctx context.Context, node, id string) error
}

// Monitor makes the list of problems on demand. On the leader it is complete. Without a leader it
// has what this agent knows by itself.
type Monitor struct {
	datacenter, node string
	cluster          Cluster
	agents           Agents
	warnings         WarningStore
	reports          hostReports
	changed          signal.Broadcast

	turn      chan struct{} // has one slot, and guards the rest; unlike a mutex it can be given up
	result    Result
	leads     bool      // when result was made
	expires   time.Time // of result
	looked    time.Time // at this agent's own report
	polled    time.Time
	polling   <-chan struct{}      // closed when the last round of polls has ended
	firstSeen map[string]time.Time // by ID
}

// NewMonitor starts nothing.
func NewMonitor(datacenter, node string, cluster Cluster, agents Agents, warnings WarningStore) *Monitor {
	m := &Monitor{
		datacenter: datacenter, node: node, cluster: cluster, agents: agents, warnings: warnings,
		turn: make(chan struct{}, 1),
	}
	m.reports = hostReports{agents: agents, accepts: cluster.Accepts, changed: m.changed.Fire, hosts: map[string]hostReport{}}
	return m
}

// Receive takes the push of a node, whose identity the caller has checked.
func (m *Monitor) Receive(node string, p Push) Receipt { return m.reports.receive(node, p) }

// CatalogChanged takes the store's changes. It never blocks.
func (m *Monitor) CatalogChanged([]berth.Change) { m.changed.Fire() }

// Wait returns when it is worth asking for the next result, or after limit.
func (r Result) Wait(ctx context.Context, limit time.Duration) error {
	limit = min(limit, Interval)
	reused := min(max(time.Until(r.kept), 0), limit)
	if err := backoff.Sleep(ctx, reused); err != nil {
		return err
	}
	return backoff.SleepOr(ctx, limit-reused, r.changed)
}

// Run keeps the list up to date while nobody asks for it, until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	for backoff.Sleep(ctx, idleInterval) == nil {
		_, _ = m.Current(ctx) // a follower has no list
	}
	return nil
}

// Current returns the open problems, sorted. Callers share the result. The error is
// berth.ErrNotLeader if another agent leads, or this one has only just begun to.
func (m *Monitor) Current(ctx context.Context) (Result, error) {
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return Result{}, ctx.Err()
	}
	health, err := m.cluster.AutopilotHealth()
	leads := err == nil
	if leads != m.leads || !leads && m.cluster.Leader() != "" {
		m.expires, m.looked, m.polled = time.Time{}, time.Time{}, time.Time{}
		m.firstSeen, m.polling = nil, nil
		m.reports.retain(nil)
	}
	if m.leads = leads; !leads && m.cluster.Leader() != "" {
		return Result{}, berth.ErrNotLeader
	}
	if time.Since(m.looked) >= Interval || m.outdated() {
		m.reports.poll(ctx, m.node)
		m.looked = time.Now()
	}
	if !m.outdated() {
		return m.result, nil
	}
	facts := &Facts{Datacenter: m.datacenter, Self: m.node, Members: m.cluster.Members(false)}
	var others []string
	if leads {
		facts.Autopilot, others = &health, m.reporters(facts.Members)
		facts.Findings = m.cluster.LeaderFindings()
	} else {
		facts.Unheard, facts.Voters = m.cluster.Unheard(), m.cluster.Voters(context.WithoutCancel(ctx))
		facts.Findings = slices.DeleteFunc(m.cluster.LeaderFindings(), func(f Finding) bool { return !isFork(f) })
	}
	nodes := append([]string{m.node}, others...)
	m.reports.retain(nodes)
	m.poll(ctx, others)
	changed := m.changed.Wait()
	fleet, _, err := m.cluster.Fleet(ctx, berth.QueryOptions{Consistency: berth.ConsistencyStale, Live: true})
	if err != nil && leads { // an agent that never met a server has no catalog
		return Result{}, err
	}
	facts.Rules, facts.Failovers = m.cluster.Choices(context.WithoutCancel(ctx))
	if leads {
		nodes = append(nodes, outsideGossip(fleet.Nodes, facts.Members)...)
	}
	facts.Nodes, facts.Reports, facts.Now = fleet.Nodes, m.reports.of(nodes), time.Now()
	m.result = Evaluate(facts)
	m.result.Problems, m.result.nodes = facts.WithVotes(m.result.Problems), fleet.Nodes
	reuse := max(Interval, time.Duration(len(fleet.Nodes))*reusePerNode)
	m.expires, m.result.kept, m.result.changed = facts.Now.Add(reuse), facts.Now.Add(reuse/changeSpeedup), changed
	m.firstSeen = Date(m.result.Problems, m.firstSeen, facts.Now)
	m.result.Problems = m.Dismissed().Filter(m.result.Problems)
	if leads {
		m.result.addReaped(context.WithoutCancel(ctx), m.cluster)
	}
	Sort(m.result.Problems)
	return m.result, nil
}

func (m *Monitor) outdated() bool {
	now := time.Now()
	return !now.Before(m.expires) || !now.Before(m.result.kept) && signal.Closed(m.result.changed)
}

// Date gives each problem without a Since the time at which it was first seen. It returns those
// times, for the next call.
func Date(list []Problem, firstSeen map[string]time.Time, now time.Time) map[string]time.Time {
	next := map[string]time.Time{}
	for i := range list {
		p := &list[i]
		if p.Since.IsZero() {
			p.Since = firstSeen[p.ID]
		}
		if p.Since.IsZero() {
			p.Since = now
		}
		// After a step of the clock the problem keeps its age. Otherwise its date must not move, or that wakes clients.
		if byAge := now.Add(-now.Sub(p.Since)); byAge.Round(0).Sub(p.Since).Abs() > time.Minute {
			p.Since = byAge
		}
		next[p.ID] = p.Since
		p.Since = p.Since.UTC().Truncate(time.Second)
	}
	return next
}

// reporters are the other living agents that have a report.
func (m *Monitor) reporters(members []berth.Member) (nodes []string) {
	for _, other := range members {
		features := strings.Split(other.Tags["features"], ",")
		if other.Name != m.node && other.Status == berth.MemberAlive && slices.Contains(features, Feature) {
			nodes = append(nodes, other.Name)
		}
	}
	return nodes
}

// outsideGossip returns the catalog's nodes of which gossip has not told this agent. They count while they push.
func outsideGossip(catalog []*berth.NodeServices, members []berth.Member) (nodes []string) {
	known := map[string]bool{}
	for _, m := range members {
		known[strings.ToLower(m.Name)] = true
	}
	for _, n := range catalog {
		if !known[strings.ToLower(n.Node.Name)] {
			nodes = append(nodes, n.Node.Name)
		}
	}
	return nodes
}

// poll asks those of the nodes that do not push: older agents, and those that have not reached this leader in time.
func (m *Monitor) poll(ctx context.Context, nodes []string) {
	nodes, unknown := m.reports.notPushing(nodes)
	busy := m.polling != nil && !signal.Closed(m.polling)
	if len(nodes) == 0 || busy || time.Since(m.polled) < time.Duration(len(nodes))*pollSpacing {
		return
	}
	m.polled, m.polling = time.Now(), m.reports.pollAll(ctx, nodes)
	if unknown { // without its report, a host's problems would look resolved
		<-m.polling
	}
	_ = backoff.SleepOr(ctx, pollWait, m.polling)
}

// Dismiss closes a problem that is Dismissible. The next list does not have it.
func (m *Monitor) Dismiss(ctx context.Context, p Problem) error {
	defer m.expire()
	if !p.Kind.dismissedOnHost() {
		p.Since = time.Now()
		return m.warnings.DismissWarning(ctx, p)
	}
	if err := m.agents.Dismiss(ctx, p.Node, p.ID); err != nil {
		return err
	}
	m.reports.poll(ctx, p.Node)
	return nil
}

// Dismissed returns the datacenter's dismissed warnings.
func (m *Monitor) Dismissed() DismissedWarnings { return m.warnings.DismissedWarnings() }

// Undismiss ends the dismissal of a warning. The next list has it, if its cause is still there.
func (m *Monitor) Undismiss(ctx context.Context, p Problem) error {
	defer m.expire()
	return m.warnings.UndismissWarning(ctx, p)
}

func (m *Monitor) expire() {
	m.turn <- struct{}{}
	m.expires = time.Time{}
	<-m.turn
}
