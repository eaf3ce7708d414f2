package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"berth"
	"berth/internal/datadir/disk"
	"berth/internal/signal"
	"berth/store/internal/liveness"
)

// Config of a Pool.
type Config struct {
	Logger        *slog.Logger
	WAN           bool   // slower timing; servers only; names are node.datacenter
	Name          string // member name
	NodeID        string
	Datacenter    string
	BindAddr      string
	BindPort      int  // 0: any
	Freebind      bool // bind BindAddr even if the host does not have it yet
	AdvertiseAddr string
	AdvertisePort int // 0: the bound port
	Tags          map[string]string

	Key         string   // base64 gossip key; "": clear text
	KeyringFile string   // has the keys after a change of the keyring; "": no file
	Snapshot    string   // serf's file of known members; "": none
	Rejoin      bool     // rejoin members of the snapshot even after a leave
	Seeds       []string // join addresses that overrule the snapshot when it knows none of them

	ReconnectTimeout time.Duration // a failed member is removed after this
	TombstoneTimeout time.Duration // a member that left is removed after this
	ReapInterval     time.Duration // how often both are checked; 0: derived from them
	LeaveDelay       time.Duration // how long Leave waits for the news to spread
	NoCoordinates    bool
	Timing           Timing
	Allowed          []netip.Prefix // networks that members may be in; empty: all

	// With a key: accept clear text, or send it, while a running cluster gets its key.
	TakeClear, SendClear bool

	// Drop is whether packets and connections to addr are lost, for tests; nil: none are.
	Drop func(addr string) bool

	// IsServer reports whether a node that announces itself as a server is one; nil: all are.
	IsServer func(node string, tags map[string]string) bool

	// OnMembers is called with members that joined, left, failed, changed or were removed. Members may have changed
	// again since. One that was reaped after a failure has not left, and has the status berth.MemberNone.
	OnMembers func([]berth.Member)
	// OnEvent is called with each user event.
	OnEvent func(name string, payload []byte, ltime uint64)
}

// ErrNotRunning: the pool has not started or has ended.
var ErrNotRunning = errors.New("gossip is not running")

// Pool is one gossip pool. All methods may be called from any goroutine, before Run, too.
type Pool struct {
	cfg     Config
	log     *slog.Logger
	net     *network
	keyring *memberlist.Keyring
	remarks *remarks
	ids     nodeIDs
	serf    atomic.Pointer[serf.Serf]
	monitor *liveness.Monitor // nil: none; see NewMonitor
	tagging signal.Mutex      // held while tags change, and while gossip starts with them
	tags    map[string]string
	events  chan serf.Event
	turn    chan struct{} // 1 slot: held while a join or the leave runs
	leaving signal.Mutex  // held during the leave and the shutdown: memberlist panics if they overlap

	former   *signal.Queue[string] // earlier names of this node that peers still list
	twins    chan string           // 1 slot: another address at which a peer lists this node
	snapshot string                // Config.Snapshot, also when it cannot be written
	listedBy sync.Map              // as keys, the addresses of agents that have listed this one: see Strangers
	telling  sync.Map              // as keys, the members for which tellSuspect runs

	saved     []byte // content of the keyring file
	saveFails bool   // since the last success
}

// New checks the configuration and binds the TCP and UDP sockets.
func New(cfg Config) (*Pool, error) {
	p := &Pool{cfg: cfg, log: cfg.Logger, events: make(chan serf.Event, 2048), remarks: newRemarks(), turn: make(chan struct{}, 1), tags: cfg.Tags}
	p.twins, p.snapshot = make(chan string, 1), cfg.Snapshot
	p.former = signal.NewQueue[string](16)
	if len(cfg.Name) > 128 {
		return nil, fmt.Errorf("node name %q is longer than 128 characters: set a shorter node_name", cfg.Name)
	}
	if err := cfg.checkAllowed(); err != nil {
		return nil, err
	}
	var err error
	if err = p.loadKeyring(); err != nil {
		return nil, err
	}
	if p.net, err = bind(cfg, stdLogger(cfg.Logger, p.remarks)); err != nil {
		return nil, err
	}
	return p, nil
}

// writable creates a file and its folder, unless they exist or name is empty.
func writable(name string) error {
	if name == "" {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return f.Close()
}

// Port is the bound port.
func (p *Pool) Port() int { return p.net.port() }

// Run starts the pool and blocks until ctx ends, then shuts it down without leaving.
func (p *Pool) Run(ctx context.Context) error {
	defer p.net.Shutdown()
	p.dropFormerNames()
	p.shunFormer(ctx)
	s, err := p.start()
	if err != nil {
		return fmt.Errorf("start gossip: %w", err)
	}
	p.net.receive()                // serf must get nothing before it is complete
	go p.retireFormerNames(ctx, s) // not awaited, like tellSuspect
	p.dispatch(ctx)
	p.leaving.Lock()
	defer p.leaving.Unlock()
	p.serf.Store(nil)
	defer p.saveKeyring()
	if err := s.Shutdown(); err != nil {
		return fmt.Errorf("stop gossip: %w", err)
	}
	return nil
}

// start creates the serf, which at once joins the members of its snapshot.
func (p *Pool) start() (*serf.Serf, error) {
	if err := writable(p.cfg.Snapshot); disk.Full(err) {
		p.log.Warn("the members of the cluster cannot be saved for the next start", "err", err)
		p.cfg.Snapshot = ""
	} else if err != nil {
		return nil, err
	}
	p.tagging.Lock()
	defer p.tagging.Unlock()
	s, err := serf.Create(p.serfConfig())
	if err != nil {
		return nil, err
	}
	p.serf.Store(s)
	return s, nil
}

// sender returns the serf for a query or a change of tags, or nil if it does not run or has left. Both need this agent's
// own record, which memberlist drops 30 s after a leave, and panic without it.
func (p *Pool) sender() *serf.Serf {
	if s := p.serf.Load(); s != nil && s.State() != serf.SerfLeft {
		return s
	}
	return nil
}

// SetTags changes the tags of this agent, and waits until the news is on its way.
func (p *Pool) SetTags(tags map[string]string) error {
	p.tagging.Lock()
	defer p.tagging.Unlock()
	p.tags = tags
	s := p.sender()
	if s == nil {
		return nil
	}
	err := s.SetTags(tags)
	if err != nil && maps.Equal(s.LocalMember().Tags, tags) { // serf has stopped waiting, and gossip still spreads them
		return nil
	}
	return err
}

// Close frees the sockets of a pool that was never run.
func (p *Pool) Close() { p.net.Shutdown() }

// saveEvery is how often the keys are compared with the keyring file. Until then serf has a file of its own with changed keys.
const saveEvery = 5 * time.Second

// dispatch passes serf's events to the callbacks until ctx ends, all that wait at once, and saves the keyring.
func (p *Pool) dispatch(ctx context.Context) {
	var save <-chan time.Time
	if p.keyring != nil {
		t := time.NewTicker(saveEvery)
		defer t.Stop()
		save = t.C
	}
	var returns returning
	var leaving leavers
	checkLeavers := time.NewTicker(staleLeaveCheck)
	defer checkLeavers.Stop()
	for {
		var members []berth.Member
		select {
		case <-ctx.Done():
			return
		case <-save:
			p.saveKeyring()
		case name := <-p.remarks.suspects:
			go p.tellSuspect(ctx, name) // not awaited, like memberlist's own exchanges: it may hang for 10 s
		case <-checkLeavers.C:
			leaving = p.checkLeavers(leaving, &returns)
		case <-returns.due:
			members = returns.nowAlive(p.Members())
		case e := <-p.events:
			for more := true; more; {
				members = p.handle(ctx, e, members)
				select {
				case e = <-p.events:
				default:
					more = false
				}
			}
			returns.note(members...)
		}
		if len(members) > 0 && p.cfg.OnMembers != nil {
			p.cfg.OnMembers(members)
		}
	}
}

func (p *Pool) handle(ctx context.Context, e serf.Event, members []berth.Member) []berth.Member {
	switch e := e.(type) {
	case serf.MemberEvent:
		for _, m := range e.Members {
			if p.renamed(m) {
				continue
			}
			if m.Name == p.cfg.Name && e.Type == serf.EventMemberLeave {
				go p.repeatLeave()
			}
			bm := p.member(m)
			if e.Type == serf.EventMemberReap {
				bm.Status = berth.MemberLeft
				if m.Status == serf.StatusFailed {
					bm.Status = berth.MemberNone
				}
				p.ids.release(m.Tags["id"], m.Name)
			}
			members = append(members, bm)
		}
		if p.monitor != nil {
			p.monitor.MembersChanged()
		}
	case *serf.Query:
		if e.Name == rejoinQuery {
			go p.rejoin(ctx, e.SourceNode()) // not awaited, like tellSuspect
		} else if p.monitor != nil && e.Name == suspicionQuery {
			p.monitor.Rumour(string(e.Payload))
		}
	case serf.UserEvent:
		if p.cfg.OnEvent != nil {
			p.cfg.OnEvent(e.Name, e.Payload, uint64(e.LTime))
		}
	}
	return members
}

func (p *Pool) serfConfig() *serf.Config {
	c, ml := serf.DefaultConfig(), memberlist.DefaultLANConfig()
	if p.cfg.WAN {
		ml = memberlist.DefaultWANConfig()
	}
	logger := stdLogger(p.log, p.remarks)
	ml.Name, ml.Logger, ml.LogOutput = p.cfg.Name, logger, nil
	ml.Transport, ml.BindAddr, ml.BindPort = p.net, p.cfg.BindAddr, p.Port()
	ml.AdvertiseAddr, ml.AdvertisePort = p.cfg.AdvertiseAddr, cmp.Or(p.cfg.AdvertisePort, p.Port())
	ml.EnableCompression = false // it takes 70 KB for each packet, and packets are small; others may compress theirs
	p.cfg.Timing.apply(ml)
	p.cfg.allow(ml)
	ml.GossipVerifyIncoming, ml.GossipVerifyOutgoing = !p.cfg.TakeClear, !p.cfg.SendClear
	ml.Keyring, ml.DeadNodeReclaimTime = p.keyring, time.Millisecond // a failed member may come back at once with another address
	c.MemberlistConfig, c.NodeName, c.Tags, c.EventCh = ml, p.cfg.Name, p.tags, p.events
	c.Logger, c.LogOutput = logger, nil
	ml.Merge, ml.Alive = merge{p}, merge{p}
	c.EnableNameConflictResolution, c.DisableCoordinates = false, p.cfg.NoCoordinates
	c.KeyringFile, c.SnapshotPath, c.RejoinAfterLeave = p.changedKeyring(), p.cfg.Snapshot, p.cfg.Rejoin
	c.QueueDepthWarning, c.MinQueueDepth = 1_000_000, 4096
	setIf(&c.ReconnectTimeout, p.cfg.ReconnectTimeout)
	setIf(&c.TombstoneTimeout, p.cfg.TombstoneTimeout)
	setIf(&c.LeavePropagateDelay, p.cfg.LeaveDelay)
	c.ReconnectTimeoutOverride = memberTimes{}
	c.ReapInterval = min(reapEvery, max(200*time.Millisecond, min(c.ReconnectTimeout, c.TombstoneTimeout)/4))
	c.ReapInterval = cmp.Or(p.cfg.ReapInterval, c.ReapInterval)
	return c
}

func setIf(d *time.Duration, v time.Duration) {
	if v > 0 {
		*d = v
	}
}

// Members are the pool's members, with this agent, by name.
func (p *Pool) Members() []berth.Member {
	s := p.serf.Load()
	if s == nil {
		return nil
	}
	all := s.Members()
	out := make([]berth.Member, 0, len(all))
	for _, m := range all {
		if !p.renamed(m) {
			out = append(out, p.member(m))
		}
	}
	slices.SortFunc(out, func(a, b berth.Member) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// AliveAt returns the gossip address of a living member, or "". Unlike Members it sorts nothing.
func (p *Pool) AliveAt(name string) string {
	if s := p.serf.Load(); s != nil {
		for _, m := range s.Members() {
			if m.Name == name && m.Status == serf.StatusAlive {
				return memberAddr(m)
			}
		}
	}
	return ""
}

// Local is this agent as a member; the zero Member before Run.
func (p *Pool) Local() berth.Member {
	s := p.serf.Load()
	if s == nil {
		return berth.Member{}
	}
	return p.member(s.LocalMember())
}

func (p *Pool) member(m serf.Member) berth.Member {
	return berth.Member{
		Name: m.Name, Addr: m.Addr.String(), Port: m.Port, Tags: p.tagsOf(m), Status: berth.MemberStatus(m.Status),
		ProtocolMin: m.ProtocolMin, ProtocolMax: m.ProtocolMax, ProtocolCur: m.ProtocolCur,
		DelegateMin: m.DelegateMin, DelegateMax: m.DelegateMax, DelegateCur: m.DelegateCur,
		Remark: p.remarks.of(m.Name),
	}
}

// leaveLimit is how long Leave waits for a join.
const leaveLimit = 5 * time.Second

// Leave tells the others that this agent leaves, and waits until the news has spread. It lets a running join end first:
// news of a join after that of the leave would cancel the leave, and the others would see this agent fail.
func (p *Pool) Leave() error {
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-time.After(leaveLimit):
	}
	p.leaving.Lock()
	defer p.leaving.Unlock()
	s := p.serf.Load()
	if s == nil {
		return ErrNotRunning
	}
	return s.Leave()
}

// repeatLeave announces this agent's leave again, with a later Lamport time. An exchange of state that overtakes the
// first announcement has its time as that of a join, so the peer ignores it and sees this agent fail.
func (p *Pool) repeatLeave() {
	_ = p.ForceLeave(p.cfg.Name, false) // the pool may end first
}

// ForceLeave gives a failed member the status of one that left; with prune it is removed.
func (p *Pool) ForceLeave(name string, prune bool) error {
	s := p.serf.Load()
	if s == nil {
		return ErrNotRunning
	}
	if prune {
		return s.RemoveFailedNodePrune(name)
	}
	return s.RemoveFailedNode(name)
}

// UserEvent sends a user event to all members.
func (p *Pool) UserEvent(name string, payload []byte) error {
	s := p.serf.Load()
	if s == nil {
		return ErrNotRunning
	}
	return s.UserEvent(name, payload, false)
}

// Stats are serf's counters.
func (p *Pool) Stats() map[string]string {
	s := p.serf.Load()
	if s == nil {
		return map[string]string{}
	}
	return s.Stats()
}

// memberAddr is the address of a member's gossip port.
func memberAddr(m serf.Member) string {
	return net.JoinHostPort(m.Addr.String(), strconv.Itoa(int(m.Port)))
}
