// Package peersync lets agents tell each other their own instances while the catalog cannot. An agent whose replica has
// gone stale follows all others, and each of them follows it in turn. What they say is laid over the replica, until
// that has caught up.
package peersync

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/signal"
	"berth/store/state"
)

const (
	// MaxPeers is the largest number of other hosts with which an agent exchanges instances. Each pair of hosts has two
	// connections.
	MaxPeers = 128

	// lookEvery is how often an agent looks whether its replica has caught up, while it holds anything.
	lookEvery = 250 * time.Millisecond

	// writeGrace is how long this host's changes may wait for the leader before it counts as cut off.
	writeGrace = 2 * time.Second

	// startGrace is how long a starting agent tries the servers alone. Its replica is stale by definition.
	startGrace = 300 * time.Millisecond
)

// Agent has this host's instances.
type Agent interface {
	Services() []*berth.ServiceInstance
	Checks() []*berth.Check
	Refusal(id string) string // why the catalog has refused a service, or ""
	Awaits(source string) bool
	Written() bool          // the catalog has them all
	Waiting() time.Duration // for the catalog
	WatchEntries() <-chan struct{}
}

// Contact is how well an agent hears from a leader.
type Contact int32

// The values of Contact.
const (
	Stale    Contact = iota // the replica is out of date
	NoLeader                // for a moment, as in an election
	Current
)

// Config is what an Exchange needs.
type Config struct {
	Logger *slog.Logger
	Self   *berth.Node
	Agent  Agent

	State   func() *state.Store
	Now     func() int64         // the leader's clock
	Lag     func() time.Duration // of the replica
	Contact func() (Contact, <-chan struct{})

	Trust          func() *hostcert.Trust         // nil: no host certificate
	Members        func() map[string]berth.Member // by lower-case name
	MembersChanged func() <-chan struct{}
	Speaks         func(berth.Member) bool // reports whether its release takes part
	Listener       net.Listener
	Dial           func(ctx context.Context, addr string) (net.Conn, error)
	Doubt          func(node string) // it has not responded
}

// Exchange has what this host and its peers have said last. All methods may be called from any goroutine.
type Exchange struct {
	cfg     Config
	own     ownSource
	callers *signal.Queue[string] // nodes whose replica is stale
	changed signal.Broadcast

	mu      sync.Mutex
	sources map[string]*source // by lower-case node name; this host is among them
	version atomic.Uint64      // of their contents; 0: none has any
	serial  uint64             // the last version
	overlay atomic.Pointer[overlay]
}

// overlay is the result for one state of the replica and one version of the contents.
type overlay struct {
	base    *state.Reader
	version uint64
	state   *state.Store
}

// New starts nothing. It goes on from the last run, since a host that has spoken then may be silent now.
func New(cfg Config, last []Memory) *Exchange {
	x := &Exchange{
		cfg: cfg, own: ownSource{agent: cfg.Agent}, callers: signal.NewQueue[string](MaxPeers), sources: map[string]*source{},
	}
	x.recall(last)
	return x
}

// Changed returns a channel that is closed when State changes for another reason than a commit.
func (x *Exchange) Changed() <-chan struct{} { return x.changed.Wait() }

// Possible reports whether host certificates prove who speaks, and the cluster is small enough.
func (x *Exchange) Possible() bool {
	t := x.cfg.Trust()
	return t != nil && t.Roster.Enforced() && x.livingHosts() <= MaxPeers+1
}

func (x *Exchange) livingHosts() (n int) {
	for _, m := range x.cfg.Members() {
		if m.Status == berth.MemberAlive {
			n++
		}
	}
	return n
}

// Active reports whether anything is laid over the replica.
func (x *Exchange) Active() bool { return x.version.Load() != 0 }

// Heard reports whether a node tells this agent its instances now.
func (x *Exchange) Heard(node string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	s := x.sources[strings.ToLower(node)]
	return s != nil && s.heard
}

// State returns the replica with what the hosts have said. It waits for no other host.
func (x *Exchange) State() *state.Store {
	replica := x.cfg.State()
	if !x.Active() {
		return replica
	}
	valid := func(o *overlay) bool { return o != nil && o.base == replica.Read() && o.version == x.version.Load() }
	if o := x.overlay.Load(); valid(o) {
		return o.state
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if o := x.overlay.Load(); valid(o) {
		return o.state
	}
	var contents []state.NodeContent
	for _, s := range x.sources {
		if s.content != nil {
			contents = append(contents, s.nodeContent())
		}
	}
	if len(contents) == 0 {
		return replica
	}
	o := &overlay{base: replica.Read(), version: x.version.Load()}
	o.state, _ = replica.Overlay(contents...)
	x.overlay.Store(o)
	return o.state
}

// update runs edit under the lock. That reports whether it has changed what State is made from.
func (x *Exchange) update(edit func() (changed bool)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !edit() {
		return
	}
	x.serial++
	var version uint64
	for _, s := range x.sources {
		if s.content != nil {
			version = x.serial
		}
	}
	x.version.Store(version)
	x.overlay.Store(nil)
	x.changed.Fire()
}

// Run serves this host's instances and follows the others', until ctx ends. It is idle while all replicas are current.
func (x *Exchange) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { x.serve(ctx) })
	for _, s := range x.resume(ctx) {
		running.Go(func() { x.follow(s) })
	}
	started, lastStale := time.Now(), time.Now()
	for {
		members, own := x.cfg.MembersChanged(), x.cfg.Agent.WatchEntries()
		contact, contactChanged := x.contact()
		if contact != Current {
			lastStale = time.Now()
			x.own.unsettle()
		}
		x.followSelf(contact)
		nodes := x.callers.Drain()
		if contact == Stale && time.Since(started) >= startGrace {
			for name := range x.cfg.Members() {
				nodes = append(nodes, name)
			}
		}
		for _, s := range x.addSources(ctx, nodes) {
			running.Go(func() { x.follow(s) })
		}
		look := time.After(lookEvery)
		if !x.dropSources(contact, time.Since(lastStale)) && contact == Current && x.cfg.Agent.Written() {
			members, look = nil, nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-contactChanged:
		case <-members:
		case <-own:
		case <-x.callers.Wake():
		case <-look:
		}
	}
}

// contact is Stale also while the others' replicas lack this host's changes.
func (x *Exchange) contact() (Contact, <-chan struct{}) {
	contact, changed := x.cfg.Contact()
	if x.cfg.Agent.Waiting() >= writeGrace {
		contact = Stale
	}
	return contact, changed
}

// followSelf needs no certificate, and begins as soon as there is no leader, since it costs nothing.
func (x *Exchange) followSelf(contact Contact) {
	key := strings.ToLower(x.cfg.Self.Name)
	x.update(func() bool {
		if x.sources[key] == nil && contact != Current {
			x.sources[key] = &source{node: x.cfg.Self, stop: func() {}}
		}
		s := x.sources[key]
		return s != nil && s.take(x.own.read(contact), x.cfg.State().Read(), x.cfg.Now())
	})
}

// addSources returns the sources that it has added for those of the nodes that can be followed.
func (x *Exchange) addSources(ctx context.Context, nodes []string) (added []*source) {
	if len(nodes) == 0 || !x.Possible() {
		return nil
	}
	x.update(func() bool {
		for _, name := range nodes {
			key := strings.ToLower(name)
			if m, ok := x.peer(key); ok && x.sources[key] == nil && m.Status == berth.MemberAlive {
				x.sources[key] = &source{node: &berth.Node{Name: m.Name, Address: m.Addr, Datacenter: x.cfg.Self.Datacenter}}
				x.connect(ctx, x.sources[key])
				added = append(added, x.sources[key])
			}
		}
		return false
	})
	return added
}

// dropSources drops those that the replica has caught up with, and reports whether any is left.
func (x *Exchange) dropSources(contact Contact, currentFor time.Duration) (left bool) {
	x.update(func() (changed bool) {
		for key, s := range x.sources {
			if contact == Current && s.superseded(x.cfg.State(), x.cfg.Lag(), currentFor) {
				s.stop()
				delete(x.sources, key)
				changed = changed || s.content != nil
			}
		}
		left = len(x.sources) > 0
		return changed
	})
	return left
}
