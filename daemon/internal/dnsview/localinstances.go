package dnsview

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"berth"
	"berth/agent"
	"berth/dnsproxy"
	"berth/registrator"
	"berth/store"
)

// localView is the source of DNS answers while there is no leader: the last known catalog, with this host's present instances.
type localView struct {
	*store.View
	node  string
	local *instanceSet
}

// instanceSet is an unchanging set of this host's instances, by lower-cased service name.
type instanceSet struct {
	entries map[string][]*berth.HealthEntry
	partial bool // containers were not all looked at yet: those in the catalog count as well
}

// mayLack reports whether an instance of this host in the catalog may still run although the set does not have it.
func (s *instanceSet) mayLack(i *berth.ServiceInstance) bool {
	return s.partial && i.Meta[berth.MetaSource] == berth.SourceDocker
}

// Service returns all instances of a service: those of other hosts as last known, those of this host as they are now.
func (v *localView) Service(name string) []*berth.HealthEntry {
	own := v.local.entries[strings.ToLower(name)]
	have := map[string]bool{}
	for _, e := range own {
		have[e.Service.ID] = true
	}
	var out []*berth.HealthEntry
	for _, e := range v.View.Service(name) {
		mine := e.Node.Name == v.node && e.Service.ID != berth.ConsulServiceID
		if !mine || (v.local.mayLack(e.Service) && !have[e.Service.ID]) {
			out = append(out, e)
		}
	}
	return append(out, own...)
}

// Named returns the services to which a further DNS name leads, those of the catalog first.
func (v *localView) Named(name string) []string {
	services := v.View.Named(name)
	for s := range v.local.all() {
		for own, service := range s.DNSNames() {
			if strings.EqualFold(own, name) && !slices.Contains(services, service) {
				services = append(services, service)
			}
		}
	}
	return services
}

// all yields the instances of the set; nil has none.
func (s *instanceSet) all() iter.Seq[*berth.ServiceInstance] {
	return func(yield func(*berth.ServiceInstance) bool) {
		if s == nil {
			return
		}
		for _, entries := range s.entries {
			for _, e := range entries {
				if !yield(e.Service) {
					return
				}
			}
		}
	}
}

// localInstances lets DNS answer with this host's present instances while there is no leader that could write them into
// the catalog.
type localInstances struct {
	node   string
	store  *store.Store
	agent  *agent.Agent
	docker *registrator.Registrator // nil: containers are not registered
	dns    *dnsproxy.Server
	now    atomic.Pointer[instanceSet] // nil: the catalog is up to date
	failed atomic.Pointer[[]string]    // see failedHosts

	timedOut map[string]int64 // by check ID: since when, in Unix nanoseconds; for gather alone
}

// view returns the source of DNS answers. It never blocks.
func (l *localInstances) view() dnsproxy.View {
	base, now := l.store.View(), l.now.Load()
	if now == nil {
		return base
	}
	if _, known := base.Node(l.node); !known {
		return base
	}
	return &localView{View: base, node: l.node, local: now}
}

// visiblePoll is how often the agent compares the catalog with this host's instances, until DNS answers from the catalog alone again.
const visiblePoll = 250 * time.Millisecond

// removalWait limits the wait for this host's removals to reach the replica, because an instance that someone else has
// registered on this node looks the same.
const removalWait = 2 * time.Second

// run follows the leader and this host's changes until ctx ends. DNS answers from the catalog alone again only when the
// catalog has all of this host's changes, so that no instance disappears for a moment.
func (l *localInstances) run(ctx context.Context) error {
	var unwritten time.Time // when the leader last lacked some of this host's changes
	for {
		leader, changed := l.store.LeaderChanged(), l.agent.Watch()
		poll := time.After(visiblePoll)
		switch leaderless := l.store.Leader() == ""; {
		case leaderless || (l.now.Load() != nil && !(l.agent.Written() && l.visible())):
			unwritten = time.Now()
			l.show(l.gather())
		case l.now.Load() != nil && time.Since(unwritten) < removalWait && !l.removed(ctx):
			l.show(l.gather())
		case l.now.Load() != nil:
			l.show(nil)
			l.timedOut = nil
		default:
			changed, poll = nil, nil // nothing to follow
		}
		select {
		case <-ctx.Done():
			return nil
		case <-leader:
		case <-changed:
		case <-poll:
		}
	}
}

// services returns this host's instances, without those that the catalog has refused.
func (l *localInstances) services() []*berth.ServiceInstance {
	return slices.DeleteFunc(slices.Clone(l.agent.Services()), func(s *berth.ServiceInstance) bool { return l.agent.Refusal(s.ID) != "" })
}

// visible tells whether the local copy of the catalog has all of this host's instances: it receives them a moment after
// the leader has written them.
func (l *localInstances) visible() bool {
	v := l.store.View()
	return !slices.ContainsFunc(l.services(), func(s *berth.ServiceInstance) bool {
		return !slices.ContainsFunc(v.Service(s.Name), func(e *berth.HealthEntry) bool { return e.Node.Name == l.node && e.Service.ID == s.ID })
	})
}

// removed reports whether the local copy of the catalog has dropped the instances that DNS hides because this host no
// longer has them.
func (l *localInstances) removed(ctx context.Context) bool {
	node, _, err := l.store.Node(ctx, l.node, berth.QueryOptions{Consistency: berth.ConsistencyStale})
	if err != nil || node == nil {
		return true
	}
	have := map[string]bool{berth.ConsulServiceID: true}
	for _, s := range l.agent.Services() {
		have[s.ID] = true
	}
	return !slices.ContainsFunc(node.Services, func(s *berth.ServiceInstance) bool {
		return !have[s.ID] && !l.now.Load().mayLack(s)
	})
}

// show replaces the instances with which DNS answers for this host. With nil, DNS uses the catalog.
func (l *localInstances) show(set *instanceSet) {
	before := l.now.Swap(set)
	if (before == nil) != (set == nil) || set != nil && before.partial != set.partial {
		// The catalog may have instances of this host that are in neither set.
		l.dns.CatalogChanged([]berth.Change{{All: true}})
		return
	}
	changed := map[berth.Change]bool{}
	for _, x := range []*instanceSet{before, set} {
		for s := range x.all() {
			changed[berth.Change{Service: strings.ToLower(s.Name)}] = true
			for name := range s.DNSNames() {
				if strings.HasSuffix(name, ".") {
					changed[berth.Change{Host: name}] = true
				}
			}
		}
	}
	l.dns.CatalogChanged(slices.Collect(maps.Keys(changed)))
}

// datedChecks returns this host's checks. Those that have timed out or are stopping get the time that the catalog
// has or would give them: DNS holds their instances for a while.
func (l *localInstances) datedChecks() []*berth.Check {
	checks, since := slices.Clone(l.agent.Checks()), map[string]int64{}
	for i, c := range checks {
		if c.TimedOut() || c.Stopping() {
			dated := *c
			dated.CriticalSince = cmp.Or(l.timedOut[c.CheckID], l.criticalSince(c), l.store.View().Now().UnixNano())
			checks[i], since[c.CheckID] = &dated, dated.CriticalSince
		}
	}
	l.timedOut = since
	return checks
}

// criticalSince is since when the catalog has a check of this host as critical; 0 if it has not.
func (l *localInstances) criticalSince(c *berth.Check) int64 {
	for _, e := range l.store.View().Service(c.ServiceName) {
		for _, known := range e.Checks {
			if e.Node.Name == l.node && known.CheckID == c.CheckID {
				return known.CriticalSince
			}
		}
	}
	return 0
}

// gather returns this host's present instances, or nil while the catalog does not have the host.
func (l *localInstances) gather() *instanceSet {
	node, known := l.store.View().Node(l.node)
	if !known {
		return nil
	}
	out := &instanceSet{entries: map[string][]*berth.HealthEntry{}, partial: l.docker != nil && l.docker.Ready() != nil}
	byService := map[string][]*berth.Check{}
	for _, c := range l.datedChecks() {
		byService[c.ServiceID] = append(byService[c.ServiceID], c)
	}
	for _, s := range l.services() {
		checks := append(append([]*berth.Check(nil), byService[""]...), byService[s.ID]...)
		name := strings.ToLower(s.Name)
		out.entries[name] = append(out.entries[name], &berth.HealthEntry{Node: node, Service: s, Checks: checks})
	}
	return out
}
