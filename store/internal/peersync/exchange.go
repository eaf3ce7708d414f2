// Package peersync lets agents tell each other their own instances while the catalog cannot. An agent whose replica has
// gone stale follows all others, and each of them follows it in turn. What they say is laid over the replica, until
// that has caught up. So is what the agent has known before a restore, since no name may go back in time.
package peersync

import (
	"cmp"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/signal"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/state"
)

const (
	// MaxPeers is the largest number of other hosts with which an agent exchanges instances. Each pair of hosts has two
	// connections.
	MaxPeers = 128

	// lookEvery is how often an agent looks whether its replica has caught up, while it holds anything.
	lookEvery = 250 * time.Millisecond

	// deadPause takes the place of lookEvery and of the pause between requests for a dead host, whose report may stay for days.
	deadPause = 5 * time.Second

	// writtenPoll is how soon a host that is behind notices the end of that, once it has a leader.
	writtenPoll = 25 * time.Millisecond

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

// Replica is this agent's copy of the catalog, which an Exchange only reads.
type Replica interface {
	State() *state.Store
	Now() int64 // the leader's clock, in Unix nanoseconds
	Lag() time.Duration
	Leader() string // the leader's server port, or ""
	// Contact also returns a channel that is closed when the result changes.
	Contact() (Contact, <-chan struct{})
}

// Detector is the failure detector, which is told of each host that has not responded.
type Detector interface{ Doubt(node string) }

// Config is what an Exchange needs.
type Config struct {
	Logger      *slog.Logger
	Self        *identity.Node
	Directory   *membership.Directory // the requests share its LAN gossip port
	Announcer   *membership.Announcer // publishes member.TagBehind
	Credentials *credentials.Keeper   // proves who speaks, and is only read

	Agent    Agent
	Replica  Replica
	Detector Detector
	Former   *state.Store // what this host has had in place of the replica before this run; may be nil
}

// Exchange has what this host and its peers have said last. All methods may be called from any goroutine.
type Exchange struct {
	cfg      Config
	self     *berth.Node
	peers    peers
	behind   behindTag
	listener net.Listener
	own      ownSource
	callers  *signal.Queue[string] // nodes whose replica is stale
	added    chan struct{}         // 1 slot: there is a new source
	changed  signal.Broadcast

	hasWitness atomic.Bool
	unasked    atomic.Int32 // witnesses whose first response is due
	seen       sync.Map     // see Saw

	mu      sync.Mutex
	sources map[string]*source          // by lower-case node name; this host is among them
	base    atomic.Pointer[state.Store] // the replica that they have been compared with
	cluster string                      // whose replica that is
	version atomic.Uint64               // of their contents; 0: none has any
	serial  uint64                      // the last version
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
		cfg: cfg, own: ownSource{agent: cfg.Agent, address: cfg.Self.AdvertiseAddr},
		callers: signal.NewQueue[string](MaxPeers), sources: map[string]*source{},
		added: make(chan struct{}, 1), peers: peers{&cfg}, behind: behindTag{cfg: &cfg}, listener: cfg.Directory.LAN.ListenTLS(),
		self: &berth.Node{Name: cfg.Self.NodeName, Address: cfg.Self.AdvertiseAddr, Datacenter: cfg.Self.Datacenter},
	}
	x.base.Store(cmp.Or(cfg.Former, cfg.Replica.State()))
	x.behind.begin()
	x.recall(last)
	return x
}

// Changed returns a channel that is closed when State changes for another reason than a commit.
func (x *Exchange) Changed() <-chan struct{} { return x.changed.Wait() }

// Possible reports whether host certificates prove who speaks, and the cluster is small enough.
func (x *Exchange) Possible() bool {
	t := x.cfg.Credentials.Trust()
	return t != nil && t.Roster.Enforced() && x.peers.livingHosts() <= MaxPeers+1
}

// Active reports whether the report of a host that may be alive is laid over the replica.
func (x *Exchange) Active() bool {
	if x.version.Load() == 0 {
		return false
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for key, s := range x.sources {
		if s.content != nil && (s.heard || !x.peers.isDead(key)) {
			return true
		}
	}
	return false
}

// Hearing reports whether this agent asks a node for its instances, and whether it gets them now.
func (x *Exchange) Hearing(node string) (asked, heard bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	s := x.sources[strings.ToLower(node)]
	return s != nil && s.client != nil, s != nil && s.heard
}

// State returns the replica with what the hosts have said. It waits for no other host.
func (x *Exchange) State() *state.Store {
	if x.base.Load() != x.cfg.Replica.State() {
		x.update(func(*state.Store) bool { return false })
	}
	replica := x.base.Load()
	if x.version.Load() == 0 {
		return replica
	}
	valid := func(o *overlay) bool { return o != nil && o.base == replica.Read() && o.version == x.version.Load() }
	if o := x.overlay.Load(); valid(o) {
		return o.state
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	replica = x.base.Load()
	if o := x.overlay.Load(); valid(o) {
		return o.state
	}
	base := replica.Read()
	x.refreshSelf(base)
	var contents []state.NodeContent
	for _, s := range x.sources {
		if s.content != nil && !s.removed(base) {
			contents = append(contents, s.nodeContent())
		}
	}
	if len(contents) == 0 {
		return replica
	}
	o := &overlay{base: base, version: x.version.Load()}
	o.state, _ = replica.Overlay(contents...)
	x.overlay.Store(o)
	return o.state
}

// refreshSelf reads this host's instances again, if Run follows them. A commit can overtake Run, and the older report
// would then hide an acknowledged write. It needs the lock.
func (x *Exchange) refreshSelf(replica *state.Reader) {
	s := x.sources[strings.ToLower(x.self.Name)]
	if s == nil || !s.heard {
		return
	}
	contact, _ := x.contact()
	if s.take(x.own.read(contact), replica, x.cfg.Replica.Now()) {
		x.publish()
	}
}

// update runs edit under the lock. That reports whether it has changed what State is made from.
func (x *Exchange) update(edit func(replica *state.Store) (changed bool)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.rebase(); edit(x.base.Load()) {
		x.publish()
	}
}

// source returns that of a node, which it adds if need be. It needs the lock.
func (x *Exchange) source(n *berth.Node) *source {
	key := strings.ToLower(n.Name)
	if x.peers.isSelf(key) {
		n = x.self
	}
	if x.sources[key] == nil {
		x.sources[key] = &source{node: n}
		signal.Wake(x.added)
	}
	return x.sources[key]
}

func (x *Exchange) publish() {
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
