package problems

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/choice"

	"golang.org/x/sync/errgroup"
)

// Feature is the name in the gossip tag "features" of agents that answer with a Report.
const Feature = "prob"

const (
	// Interval is how long a result is reused, and so how often it is worth asking.
	Interval = 500 * time.Millisecond

	// reusePerNode extends Interval in a large datacenter, where each evaluation reads a large
	// catalog: an open web UI then costs the leader no more than with 500 hosts.
	reusePerNode = time.Millisecond

	// reportSpacing limits the leader to 50 requests a second, however many hosts there are.
	reportSpacing  = 20 * time.Millisecond
	reportTimeout  = 2 * time.Second
	reportRequests = 64 // at a time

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
	Fleet(context.Context, berth.QueryOptions) (berth.Fleet, berth.QueryMeta, error)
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

	turn      chan struct{} // has one slot, and guards the rest; unlike a mutex it can be given up
	result    Result
	leads     bool      // when result was made
	expires   time.Time // of result
	fetched   time.Time
	reports   map[string]*Report
	failing   map[string]time.Time // since when a node has sent no report
	firstSeen map[string]time.Time // by ID
}

// NewMonitor starts nothing.
func NewMonitor(datacenter, node string, cluster Cluster, agents Agents) *Monitor {
	return &Monitor{
		datacenter: datacenter, node: node, cluster: cluster, agents: agents,
		turn: make(chan struct{}, 1),
	}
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
		m.expires, m.fetched = time.Time{}, time.Time{}
		m.reports, m.failing, m.firstSeen = nil, nil, nil
	}
	if m.leads = leads; !leads && m.cluster.Leader() != "" {
		return Result{}, berth.ErrNotLeader
	}
	if time.Now().Before(m.expires) {
		return m.result, nil
	}
	facts := &Facts{Datacenter: m.datacenter, Self: m.node, Members: m.cluster.Members(false)}
	nodes := []string{m.node}
	if leads {
		facts.Autopilot, nodes = &health, reporters(facts.Members)
		facts.Findings = m.cluster.LeaderFindings()
	}
	if time.Since(m.fetched) >= time.Duration(len(nodes))*reportSpacing {
		// Others use the reports too, so one client's disconnect must not count as silence.
		m.fetch(context.WithoutCancel(ctx), nodes)
	}
	fleet, _, err := m.cluster.Fleet(ctx, berth.QueryOptions{Consistency: berth.ConsistencyStale})
	if err != nil && leads { // an agent that never met a server has no catalog
		return Result{}, err
	}
	facts.Rules, facts.Failovers = m.cluster.Choices(context.WithoutCancel(ctx))
	facts.Nodes, facts.Reports, facts.Now = fleet.Nodes, m.reports, time.Now()
	m.result = Evaluate(facts)
	m.expires = facts.Now.Add(max(Interval, time.Duration(len(fleet.Nodes))*reusePerNode))
	m.firstSeen = Date(m.result.Problems, m.firstSeen, facts.Now)
	Sort(m.result.Problems)
	return m.result, nil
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
		p.Since = p.Since.UTC().Truncate(time.Second)
		next[p.ID] = p.Since
	}
	return next
}

func reporters(members []berth.Member) (nodes []string) {
	for _, m := range members {
		features := strings.Split(m.Tags["features"], ",")
		if m.Status == berth.MemberAlive && slices.Contains(features, Feature) {
			nodes = append(nodes, m.Name)
		}
	}
	return nodes
}

// fetch replaces the reports. A host that does not answer keeps its last one, so that its problems
// stay open while its agent restarts.
func (m *Monitor) fetch(ctx context.Context, nodes []string) {
	answers := make([]*Report, len(nodes))
	var g errgroup.Group
	g.SetLimit(reportRequests)
	for i, node := range nodes {
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, reportTimeout)
			defer cancel()
			if r, err := m.agents.Report(ctx, node); err == nil {
				answers[i] = r
			}
			return nil
		})
	}
	_ = g.Wait() // the functions return no errors
	now := time.Now()
	reports, failing := map[string]*Report{}, map[string]time.Time{}
	for i, node := range nodes {
		if reports[node] = answers[i]; answers[i] != nil {
			continue
		}
		var last Report
		if r := m.reports[node]; r != nil {
			last = *r
		}
		if failing[node] = m.failing[node]; failing[node].IsZero() {
			failing[node] = now
		}
		last.Silence = now.Sub(failing[node])
		reports[node] = &last
	}
	m.reports, m.failing, m.fetched = reports, failing, now
}

// Dismiss closes a problem that is Dismissible. The next list does not have it.
func (m *Monitor) Dismiss(ctx context.Context, p Problem) error {
	if err := m.agents.Dismiss(ctx, p.Node, p.ID); err != nil {
		return err
	}
	m.turn <- struct{}{}
	m.expires, m.fetched = time.Time{}, time.Time{}
	<-m.turn
	return nil
}
