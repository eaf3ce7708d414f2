package dnsproxy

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
	"berth/internal/signal"
)

// An agent reads the failover datacenters before it needs them, since the failure may take its own servers too.
const (
	standbyIdle  = 30 * time.Second // pause between requests while no query needs the datacenter
	standbyBusy  = time.Second      // the same for remoteInUse after such a query, and after the first failure
	standbyDelay = time.Second      // the longest that a query waits before it takes the last known instances

	standbyNotice = standbyIdle + 5*remoteWait // within which an agent finds that it has lost a datacenter
)

// standbys follows the services of Config.Failovers in their other datacenters. Unlike remotes, whose names clients
// choose, it reads a service before any query needs it, and never evicts one.
type standbys struct {
	ask     Remote
	wanted  func() map[string][]string
	healthy func([]*berth.HealthEntry) bool // reports whether any of them is
	changed chan struct{}
	renamed func() // called when hosts has changed

	mu     sync.Mutex                            // held while m or byHost is replaced
	m      atomic.Pointer[map[string][]*standby] // by service
	byHost atomic.Pointer[map[string]string]     // see hosts
}

func (ss *standbys) all() map[string][]*standby {
	if m := ss.m.Load(); m != nil {
		return *m
	}
	return nil
}

func (ss *standbys) of(service string) []*standby { return ss.all()[service] }

// update reads Config.Failovers, and reports whether they have changed. It never blocks.
func (ss *standbys) update() bool {
	if ss.ask == nil || ss.wanted == nil {
		return false
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	before, wanted := ss.all(), ss.wanted()
	same := func(list []*standby, datacenters []string) bool {
		return slices.EqualFunc(list, datacenters, func(s *standby, dc string) bool { return s.dc == dc })
	}
	if maps.EqualFunc(before, wanted, same) {
		return false
	}
	next := make(map[string][]*standby, len(wanted))
	for service, datacenters := range wanted {
		list := make([]*standby, len(datacenters))
		for i, dc := range datacenters {
			if old := slices.IndexFunc(before[service], func(s *standby) bool { return s.dc == dc }); old >= 0 {
				list[i] = before[service][old]
			} else {
				list[i] = &standby{service: service, dc: dc, needed: make(chan struct{}, 1)}
			}
		}
		next[service] = list
	}
	ss.m.Store(&next)
	signal.Wake(ss.changed)
	return true
}

// refusal names the datacenters that do not know the token for DNS. Nothing else would show that before an outage.
func (ss *standbys) refusal() error {
	refusing := map[string]bool{}
	for _, list := range ss.all() {
		for _, s := range list {
			if s.last().Refused {
				refusing[s.dc] = true
			}
		}
	}
	if len(refusing) == 0 {
		return nil
	}
	return fmt.Errorf("%s does not know this agent's token for DNS", strings.Join(slices.Sorted(maps.Keys(refusing)), ", "))
}

// run keeps one goroutine for each standby until ctx ends, so that a silent datacenter delays no other.
func (ss *standbys) run(ctx context.Context) error {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	running := map[*standby]context.CancelFunc{}
	for signal.Await(ctx, ss.changed) {
		ss.indexHosts()
		for s, stop := range running {
			if !slices.Contains(ss.of(s.service), s) {
				stop()
				delete(running, s)
			}
		}
		for _, list := range ss.all() {
			for _, s := range list {
				if running[s] == nil {
					own, stop := context.WithCancel(ctx)
					running[s] = stop
					jobs.Go(func() { ss.follow(own, s) })
				}
			}
		}
	}
	return nil
}

// standby is one service in one other datacenter.
type standby struct {
	service, dc string
	needed      chan struct{}

	mu        sync.Mutex // guards what follows
	entries   []*berth.HealthEntry
	reachable bool
	refused   bool      // the datacenter does not know the token
	unusable  time.Time // since when no request has found a healthy instance; zero: the last one has
	used      int64     // hostclock.Steady of the last query
	awaited   *refresh  // nil: none
}

// refresh is a request that queries wait for.
type refresh struct {
	done  chan struct{}
	until time.Time
}

// wait returns false if ctx has ended.
func (r *refresh) wait(ctx context.Context) bool {
	limited, cancel := context.WithDeadline(ctx, r.until)
	defer cancel()
	signal.Await(limited, r.done)
	return ctx.Err() == nil
}

func (s *standby) last() choice.Standby {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := choice.Standby{Datacenter: s.dc, Entries: s.entries, Reachable: s.reachable, Refused: s.refused}
	if !s.unusable.IsZero() {
		last.Unusable = time.Since(s.unusable)
	}
	return last
}

// use notes that a query needs the instances. After an idle time they may be old, so it returns a refresh to wait for.
func (s *standby) use(now time.Time) *refresh {
	s.mu.Lock()
	defer s.mu.Unlock()
	if hostclock.Steady(now)-s.used >= int64(remoteInUse) {
		s.awaited = &refresh{make(chan struct{}), now.Add(standbyDelay)}
		signal.Wake(s.needed)
	}
	s.used = hostclock.Steady(now)
	if s.awaited != nil && now.Before(s.awaited.until) {
		return s.awaited
	}
	return nil
}

func (ss *standbys) follow(ctx context.Context, s *standby) {
	retry := backoff.Backoff{Min: standbyBusy, Max: standbyIdle}
	for {
		request, cancel := context.WithTimeout(ctx, remoteWait)
		entries, err := ss.ask.Service(request, s.dc, s.service)
		cancel()
		pause := standbyIdle
		if err != nil { // as when the agent has only just started
			pause = retry.Next()
		} else {
			retry.Reset()
		}
		names := s.hostNames()
		if inUse := s.store(entries, ss.healthy(entries), err); inUse {
			pause = standbyBusy
		}
		if !slices.Equal(names, s.hostNames()) {
			ss.indexHosts()
			ss.renamed()
		}
		if backoff.SleepOr(ctx, pause, s.needed) != nil {
			return
		}
	}
}

// store takes the result of a request. A datacenter that has left the federation has no last known instances.
func (s *standby) store(entries []*berth.HealthEntry, healthy bool, err error) (inUse bool) {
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
	return hostclock.Steady(time.Now())-s.used < int64(remoteInUse)
}
