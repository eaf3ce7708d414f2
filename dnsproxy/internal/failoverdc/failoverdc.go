// Package failoverdc follows the instances of services in their failover datacenters.
//
// It reads a service before any query needs it, since the failure may take the agent's own servers too. The operator
// chooses these services, not the clients, so none is ever evicted.
package failoverdc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/choice"
	"berth/internal/host/hostclock"
	"berth/internal/proxied"
	"berth/internal/signal"
)

// Times of following a datacenter.
const (
	IdlePause = 30 * time.Second // between requests while no query needs the datacenter
	BusyPause = time.Second      // between requests for BusyFor after such a query, and after the first failure
	MaxDelay  = time.Second      // the longest that a query waits before it takes the last known instances
	Timeout   = 3 * time.Second  // of one request
	BusyFor   = 30 * time.Second

	NoticeWithin = IdlePause + 5*Timeout // an agent finds within this time that it has lost a datacenter
)

// Remote reads a service in another datacenter.
type Remote interface {
	Service(ctx context.Context, dc, name string) ([]*berth.HealthEntry, error)
}

// Config is what a Follower needs. Without Remote or Wanted, it follows nothing.
type Config struct {
	Remote  Remote
	Wanted  func() map[string][]string      // the failover datacenters of each service, in their order
	Healthy func([]*berth.HealthEntry) bool // reports whether any of the instances is healthy
	Renamed func()                          // is called when a response has changed the result of Hosts
}

// Follower keeps a Site for each service in each of its failover datacenters. It is safe for concurrent use.
type Follower struct {
	cfg     Config
	changed chan struct{}

	mu     sync.Mutex                         // held while m or byHost is replaced
	m      atomic.Pointer[map[string][]*Site] // by service
	byHost atomic.Pointer[map[string]string]  // see Hosts
}

// New returns a Follower that has no sites until Update is called.
func New(cfg Config) *Follower { return &Follower{cfg: cfg, changed: make(chan struct{}, 1)} }

// All returns the sites by service. The caller must not change them.
func (f *Follower) All() map[string][]*Site {
	if m := f.m.Load(); m != nil {
		return *m
	}
	return nil
}

// Of returns the sites of a service in their order, or nil if it has no failover.
func (f *Follower) Of(service string) []*Site { return f.All()[service] }

// Update reads Config.Wanted, and reports whether the sites have changed. It never blocks.
func (f *Follower) Update() bool {
	if f.cfg.Remote == nil || f.cfg.Wanted == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	before, wanted := f.All(), f.cfg.Wanted()
	same := func(list []*Site, datacenters []string) bool {
		return slices.EqualFunc(list, datacenters, func(s *Site, dc string) bool { return s.dc == dc })
	}
	if maps.EqualFunc(before, wanted, same) {
		return false
	}
	next := make(map[string][]*Site, len(wanted))
	for service, datacenters := range wanted {
		list := make([]*Site, len(datacenters))
		for i, dc := range datacenters {
			if old := slices.IndexFunc(before[service], func(s *Site) bool { return s.dc == dc }); old >= 0 {
				list[i] = before[service][old]
			} else {
				list[i] = &Site{service: service, dc: dc, needed: make(chan struct{}, 1)}
			}
		}
		next[service] = list
	}
	f.m.Store(&next)
	signal.Wake(f.changed)
	return true
}

// Refusal names the datacenters that do not know the token for DNS. Nothing else would show that before an outage.
func (f *Follower) Refusal() error {
	refusing := map[string]bool{}
	for _, list := range f.All() {
		for _, s := range list {
			if s.Last().Refused {
				refusing[s.dc] = true
			}
		}
	}
	if len(refusing) == 0 {
		return nil
	}
	return fmt.Errorf("%s does not know this agent's token for DNS", strings.Join(slices.Sorted(maps.Keys(refusing)), ", "))
}

// Run keeps one goroutine for each site until ctx ends, so that a silent datacenter delays no other.
func (f *Follower) Run(ctx context.Context) error {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	running := map[*Site]context.CancelFunc{}
	for signal.Await(ctx, f.changed) {
		f.indexHosts()
		for s, stop := range running {
			if !slices.Contains(f.Of(s.service), s) {
				stop()
				delete(running, s)
			}
		}
		for _, list := range f.All() {
			for _, s := range list {
				if running[s] == nil {
					own, stop := context.WithCancel(ctx)
					running[s] = stop
					jobs.Go(func() { f.follow(own, s) })
				}
			}
		}
	}
	return nil
}

// Site is one service in one other datacenter.
type Site struct {
	service, dc string
	needed      chan struct{}

	mu        sync.Mutex // guards what follows
	entries   []*berth.HealthEntry
	reachable bool
	refused   bool      // the datacenter does not know the token
	unusable  time.Time // since when no request has found a healthy instance; zero: the last one has
	used      int64     // hostclock.Steady of the last query
	awaited   *Refresh  // nil: none
}

// Refresh is a request that queries wait for.
type Refresh struct {
	done  chan struct{}
	until time.Time
}

// Wait returns false if ctx has ended.
func (r *Refresh) Wait(ctx context.Context) bool {
	limited, cancel := context.WithDeadline(ctx, r.until)
	defer cancel()
	signal.Await(limited, r.done)
	return ctx.Err() == nil
}

// Last returns what the requests so far have found.
func (s *Site) Last() choice.Standby {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := choice.Standby{Datacenter: s.dc, Entries: s.entries, Reachable: s.reachable, Refused: s.refused}
	if !s.unusable.IsZero() {
		last.Unusable = time.Since(s.unusable)
	}
	return last
}

// Use notes that a query needs the instances. After an idle time they may be old, so it returns a refresh to wait for.
func (s *Site) Use(now time.Time) *Refresh {
	s.mu.Lock()
	defer s.mu.Unlock()
	if hostclock.Steady(now)-s.used >= int64(BusyFor) {
		s.awaited = &Refresh{make(chan struct{}), now.Add(MaxDelay)}
		signal.Wake(s.needed)
	}
	s.used = hostclock.Steady(now)
	if s.awaited != nil && now.Before(s.awaited.until) {
		return s.awaited
	}
	return nil
}

func (f *Follower) follow(ctx context.Context, s *Site) {
	retry := backoff.Backoff{Min: BusyPause, Max: IdlePause}
	for {
		request, cancel := context.WithTimeout(ctx, Timeout)
		entries, err := f.cfg.Remote.Service(request, s.dc, s.service)
		cancel()
		pause := IdlePause
		if err != nil { // as when the agent has only just started
			pause = retry.Next()
		} else {
			retry.Reset()
		}
		names := s.HostNames()
		if inUse := s.store(entries, f.cfg.Healthy(entries), err); inUse {
			pause = BusyPause
		}
		if !slices.Equal(names, s.HostNames()) {
			f.indexHosts()
			f.cfg.Renamed()
		}
		if backoff.SleepOr(ctx, pause, s.needed) != nil {
			return
		}
	}
}

// store takes the result of a request. A datacenter that has left the federation has no last known instances.
func (s *Site) store(entries []*berth.HealthEntry, healthy bool, err error) (inUse bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reachable = err == nil; s.reachable || errors.Is(err, berth.ErrNoPath) {
		s.entries = entries
	}
	s.refused = errors.Is(err, berth.ErrACLNotFound)
	if s.reachable && healthy {
		s.unusable = time.Time{}
	} else if s.unusable.IsZero() {
		s.unusable = time.Now()
	}
	if s.awaited != nil {
		close(s.awaited.done)
		s.awaited = nil
	}
	return hostclock.Steady(time.Now())-s.used < int64(BusyFor)
}

// Hosts returns the services by the names that SERVICE_HOSTS gives them in their failover datacenters.
func (f *Follower) Hosts() map[string]string {
	if m := f.byHost.Load(); m != nil {
		return *m
	}
	return nil
}

// indexHosts brings Hosts up to date.
func (f *Follower) indexHosts() {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := map[string]string{}
	for _, service := range slices.Sorted(maps.Keys(f.All())) { // so that all agents agree
		for _, s := range f.Of(service) {
			for _, name := range s.HostNames() {
				next[name] = service
			}
		}
	}
	f.byHost.Store(&next)
}

// HostNames returns the complete names that SERVICE_HOSTS gives the instances, sorted.
func (s *Site) HostNames() (names []string) {
	for _, e := range s.Last().Entries {
		if e.Service == nil || proxied.Is(e.Service.Meta) {
			continue
		}
		for name, service := range e.Service.DNSNames() {
			if strings.HasSuffix(name, ".") && service == e.Service.Name {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
