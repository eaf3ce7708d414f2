// Package newcomers decides whether a client may be a container that has not been inspected yet. A program's first
// packet is often faster than the engine's event.
//
// Only an address in one of the engine's bridges, or in a subnet that a bridge of the host has just got, can be a
// newcomer. So the clients of other networks never wait.
package newcomers

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/host/sockets"
)

// freshFor is how long a new subnet on a bridge may be a network that the engine has not announced.
const freshFor = 30 * time.Second

// Result is how the search for an address has ended.
type Result int32

// The values of Result. The zero value stands for a search that has not ended.
const (
	Found      Result = iota + 1 // the container has been inspected
	Absent                       // none of the engine's containers has the address, as with a step of `docker build`
	Unanswered                   // the engine has not told in time
)

// Tracker remembers the searches for newcomers. Its methods may be called from any goroutine.
type Tracker struct {
	Bridges func() *berth.Bridges
	Search  func(netip.Addr) Result // blocks for a limited time

	fresh    atomic.Pointer[[]subnet]
	searches sync.Map // netip.Addr -> *search
}

type subnet struct {
	netip.Prefix
	until time.Time
}

type search struct {
	once   sync.Once
	result atomic.Int32
}

// Guess returns the ID of the bridge that an unknown address is in if the engine has not told more, or else "". unsure
// reports that Await would search.
func (t *Tracker) Guess(ip netip.Addr) (network string, unsure bool) {
	if bridges := t.Bridges(); bridges != nil {
		for i := range bridges.List {
			if b := &bridges.List[i]; b.Range.Contains(ip) && ip != b.Gateway {
				network = b.ID
			}
		}
	}
	if network == "" && !t.isFresh(ip) {
		return "", false
	}
	var result Result
	if s, ok := t.searches.Load(ip); ok {
		result = Result(s.(*search).result.Load())
	}
	if result == Unanswered {
		return network, false
	}
	return "", result != Absent
}

func (t *Tracker) isFresh(ip netip.Addr) bool {
	fresh := t.fresh.Load()
	return fresh != nil && slices.ContainsFunc(*fresh, func(s subnet) bool {
		return s.Contains(ip) && ip != s.Addr() && time.Now().Before(s.until)
	})
}

// Await returns when the search for an unknown address has ended. A search in vain is not repeated until the host's
// interfaces have changed, as they do for each new container.
func (t *Tracker) Await(ip netip.Addr) {
	if _, unsure := t.Guess(ip); !unsure {
		return
	}
	stored, _ := t.searches.LoadOrStore(ip, new(search))
	s := stored.(*search)
	s.once.Do(func() {
		result := t.Search(ip)
		s.result.Store(int32(result))
		if result == Found {
			t.searches.CompareAndDelete(ip, s)
		}
	})
}

// Follow watches the host's interfaces until ctx ends.
func (t *Tracker) Follow(ctx context.Context) error {
	before := sockets.BridgePrefixes()
	return sockets.Follow(ctx, func() {
		t.forgetResults()
		now := sockets.BridgePrefixes()
		t.noteSubnets(before, now)
		before = now
	})
}

// forgetResults keeps the searches that are under way, since a container's own start changes the interfaces.
func (t *Tracker) forgetResults() {
	for ip, s := range t.searches.Range {
		if s.(*search).result.Load() != 0 {
			t.searches.CompareAndDelete(ip, s)
		}
	}
}

// noteSubnets takes the bridges' addresses before and after a change.
func (t *Tracker) noteSubnets(before, now []netip.Prefix) {
	var fresh []subnet
	if old := t.fresh.Load(); old != nil {
		fresh = slices.DeleteFunc(slices.Clone(*old), func(s subnet) bool { return time.Now().After(s.until) })
	}
	for _, p := range now {
		hadSubnet := func(old netip.Prefix) bool { return old.Masked() == p.Masked() }
		if !p.Addr().IsLinkLocalUnicast() && !slices.ContainsFunc(before, hadSubnet) {
			fresh = append(fresh, subnet{p, time.Now().Add(freshFor)})
		}
	}
	t.fresh.Store(&fresh)
}
