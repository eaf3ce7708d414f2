package dnsview

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
	"berth/store"
)

const (
	// meetWithin is how long gossip has after a start to meet a host. It tries the former members one by one, and
	// spends 10 s on one that drops packets.
	meetWithin = 12 * time.Second

	// markedWithin is how long a new leader has to mark a failed host in the catalog. One that has just started needs
	// a minute. After that, the leader evidently reaches a host that this agent does not.
	markedWithin = 90 * time.Second
)

// hostEvidence is what an agent knows about the other hosts at one moment.
type hostEvidence struct {
	members    []berth.Member
	before     []string // the last result, sorted
	silent     []string // see store.SilentMembers
	uptime     time.Duration
	leaderless bool
	ledFor     time.Duration // since the agent last had no leader
}

// failed returns those of the nodes that count as failed, sorted. With a leader it adds only silent ones that gossip
// does not have as alive: a leader that has just started waits a minute for the hosts that it has not met.
func (e hostEvidence) failed(nodes []string) (failed []string) {
	status := make(map[string]berth.MemberStatus, len(e.members))
	for _, m := range e.members {
		if name := strings.ToLower(m.Name); status[name] != berth.MemberAlive {
			status[name] = m.Status
		}
	}
	for _, node := range nodes {
		_, already := slices.BinarySearch(e.before, node)
		s, met := status[strings.ToLower(node)]
		silent := slices.ContainsFunc(e.silent, func(name string) bool { return strings.EqualFold(name, node) })
		down := silent || s == berth.MemberFailed || s == berth.MemberLeft || !met && (already || e.uptime >= meetWithin)
		unmarked := already || silent && s != berth.MemberAlive
		if down && (e.leaderless || unmarked && e.ledFor < markedWithin) {
			failed = append(failed, node)
		}
	}
	slices.Sort(failed)
	return failed
}

// failedHosts returns the nodes that this agent has lost while no leader could mark them in the catalog, sorted. It is nil
// once a leader has caught up. It never blocks, and the caller must not change the list.
func (l *localInstances) failedHosts() []string {
	if nodes := l.failed.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

func (l *localInstances) setFailedHosts(nodes []string) {
	if !slices.Equal(nodes, l.failedHosts()) {
		l.failed.Store(&nodes)
		l.dns.SetFailedHosts(nodes)
	}
}

// recallFailedHosts starts with those that gossip lost in the last run, so that a restart does not bring them back.
func (l *localInstances) recallFailedHosts(dataDir string) {
	gone := lastaddr.Gone(datadir.LANMembers.In(dataDir).Path)
	l.setFailedHosts(slices.DeleteFunc(gone, func(node string) bool { return node == l.node }))
}

// followFailedHosts keeps failedHosts current until ctx ends. It is idle while a leader keeps the catalog current.
func (l *localInstances) followFailedHosts(ctx context.Context) error {
	started := time.Now()
	lastLeaderless := started
	for {
		leader := l.store.LeaderChanged()
		e := hostEvidence{before: l.failedHosts(), uptime: time.Since(started), leaderless: l.store.Leader() == ""}
		if e.leaderless {
			lastLeaderless = time.Now()
		}
		silent, silentChanged := store.SilentMembers(l.store)
		var poll <-chan time.Time
		if e.leaderless || len(e.before) > 0 || len(silent) > 0 {
			e.members, e.silent, e.ledFor = l.store.Members(false), silent, time.Since(lastLeaderless)
			if nodes, ok := l.livingAgents(ctx); ok {
				l.setFailedHosts(e.failed(nodes))
			}
			poll = time.After(visiblePoll)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-leader:
		case <-silentChanged:
		case <-poll:
		}
	}
}

// livingAgents returns the other nodes whose agent is alive according to the catalog. External nodes have no agent.
// ok is false until the catalog is loaded.
func (l *localInstances) livingAgents(ctx context.Context) (names []string, ok bool) {
	select {
	case <-l.store.Loaded():
	default:
		return nil, false
	}
	nodes, _, err := l.store.Nodes(ctx, berth.QueryOptions{Consistency: berth.ConsistencyStale})
	for _, n := range nodes {
		part, err := l.store.NodePart(ctx, n.Name, nil, []string{berth.NodeHealthCheckID})
		if err != nil {
			return nil, false
		}
		if n.Name != l.node && part != nil && len(part.Checks) > 0 && part.Checks[0].Status == berth.StatusPassing {
			names = append(names, n.Name)
		}
	}
	return names, err == nil
}
