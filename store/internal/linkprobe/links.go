// Package linkprobe finds out which servers an agent reaches, before it sends them a request that cannot be repeated.
package linkprobe

import (
	"context"
	"sync"
	"time"

	"berth/internal/signal"
)

// A write that is sent into a link that drops packets has an unknown outcome, and must not be sent
// again. So a server that has been silent gets a probe first, which is safe to lose.
const (
	linkValidFor = 100 * time.Millisecond // how long a response or a failed probe counts
	probeWait    = 500 * time.Millisecond // then requests take another way
)

// Links knows which servers this agent reaches. Gossip does not: it probes indirectly too, and on
// another port. The zero value is ready.
type Links struct {
	wanted signal.Broadcast // queued has grown

	mu     sync.Mutex // guards the rest, and each link
	byAddr map[string]*link
	queued []string // addresses to probe
}

type link struct {
	down    bool
	checked time.Time
	rtt     time.Duration // of the last probe that got a response
	probed  chan struct{} // closed at the end of the running probe; nil: none runs
}

// Reachable reports whether the server at addr responds now. It waits for a probe, unless the
// link is known to be down.
func (l *Links) Reachable(addr string) bool {
	k := l.check(addr)
	if k.down || k.probed == nil {
		return !k.down
	}
	select {
	case <-k.probed:
	case <-time.After(probeWait + 2*k.rtt): // a slow server is still a server
		l.Record(addr, false)
	}
	return !l.IsDown(addr)
}

// FirstReachable probes the servers at once, and returns the first that responds, or "".
func (l *Links) FirstReachable(addrs []string) string {
	results := make(chan string, len(addrs))
	for _, addr := range addrs {
		go func() { // not awaited: it only waits, for probeWait or so
			if !l.Reachable(addr) {
				addr = ""
			}
			results <- addr
		}()
	}
	for range addrs {
		if addr := <-results; addr != "" {
			return addr
		}
	}
	return ""
}

// check returns what is known about a link, and asks for a probe if that is too old.
func (l *Links) check(addr string) link {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byAddr == nil {
		l.byAddr = map[string]*link{}
	}
	k := l.byAddr[addr]
	if k == nil {
		k = new(link)
		l.byAddr[addr] = k
	}
	if time.Since(k.checked) < linkValidFor {
		return link{down: k.down}
	}
	if k.probed == nil {
		k.probed = make(chan struct{})
		l.queued = append(l.queued, addr)
		l.wanted.Fire()
	}
	return *k
}

// IsDown reports whether the last probe of a server has failed.
func (l *Links) IsDown(addr string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.byAddr[addr]
	return k != nil && k.down
}

// Record notes whether a server has responded. Every response counts, so a busy link is not probed.
func (l *Links) Record(addr string, responded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if k := l.byAddr[addr]; k != nil {
		k.down, k.checked = !responded, time.Now()
	}
}

func (l *Links) takeQueued() (addrs []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	addrs, l.queued = l.queued, nil
	return addrs
}

func (l *Links) endProbe(addr string, responded bool, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.byAddr[addr]
	k.down, k.checked = !responded, time.Now()
	if responded {
		k.rtt = took
	}
	close(k.probed)
	k.probed = nil
}

// Run sends the probes that requests ask for, until ctx ends.
func (l *Links) Run(ctx context.Context, probe func(ctx context.Context, addr string) error) {
	var probes sync.WaitGroup
	defer probes.Wait()
	for {
		wanted := l.wanted.Wait()
		for _, addr := range l.takeQueued() {
			probes.Go(func() {
				began := time.Now()
				err := probe(ctx, addr)
				l.endProbe(addr, err == nil, time.Since(began))
			})
		}
		if !signal.Await(ctx, wanted) {
			return
		}
	}
}
