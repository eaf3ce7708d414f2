// Package fork finds a split brain: a second living cluster that a recovery has parted from this one. It only reports.
package fork

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/clusterid"
	"berth/internal/problems"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/internal/userdata"
	"berth/store/state"
)

const (
	lookEvery = 5 * time.Second
	lookPause = 500 * time.Millisecond // the least, while gossip keeps changing

	// remember lets the other side restart without closing the problem.
	remember = 3 * lookEvery

	removedEvery = 20 * time.Second

	maxCalls   = 256 // at once
	maxServers = 32  // of other clusters
)

// Config is what a Watcher reads and calls. It changes none of these.
type Config struct {
	Logger      *slog.Logger
	Self        *identity.Node
	Directory   *membership.Directory
	Announcer   *membership.Announcer // has the ACL mode that this server wants
	RPC         *rpc.Client
	Credentials *credentials.Keeper

	Raft     interface{ HasLeader() bool }
	State    func() *state.Store
	UserData userdata.Server
}

// Watcher looks for servers of a forked cluster among the hosts that this server misses. In a cluster that is whole
// and was never recovered, it calls nobody.
type Watcher struct {
	cfg Config

	calledRemoved time.Time // only Run uses it

	mu  sync.Mutex
	met map[string]meeting // by server port
}

// meeting is the last exchange with a server of a forked cluster.
type meeting struct {
	own, other Server
	at         time.Time
}

// New starts nothing.
func New(cfg Config) *Watcher {
	return &Watcher{cfg: cfg, met: map[string]meeting{}}
}

// Run looks until ctx ends.
func (w *Watcher) Run(ctx context.Context) error {
	for reported := false; backoff.Sleep(ctx, lookPause) == nil; {
		changed := w.cfg.Directory.LANChanged.Wait()
		w.look(ctx)
		found := w.Problem()
		if found.Kind != "" && !reported {
			w.cfg.Logger.Warn(found.String())
		}
		reported = found.Kind != ""
		_ = backoff.SleepOr(ctx, lookEvery, changed)
	}
	return nil
}

func (w *Watcher) look(ctx context.Context) {
	if !w.isMember() {
		return
	}
	addrs := w.suspects()
	// Sides that have removed each other miss nobody. One of them was recovered.
	if clusterid.IsRecovered(w.cfg.Directory.Home.ID()) && time.Since(w.calledRemoved) >= removedEvery {
		addrs, w.calledRemoved = append(addrs, w.formerHosts(true)...), time.Now()
	}
	for _, m := range w.meetings() {
		if addrs = append(addrs, m.other.Addr); m.at.IsZero() { // it may never respond, and this side's counts are known
			w.note(m.other)
		}
	}
	var calls errgroup.Group
	calls.SetLimit(maxCalls)
	for _, addr := range slices.Compact(slices.Sorted(slices.Values(addrs))) {
		calls.Go(func() error { return w.call(ctx, addr) })
	}
	_ = calls.Wait() // most of those hosts are off, or are no servers
}

func (w *Watcher) isMember() bool {
	return w.cfg.Directory.Home.ID() != "" && !w.cfg.Directory.Leaving.Load() && !w.cfg.Credentials.Revoked()
}

func (w *Watcher) isForked(id string) bool {
	return clusterid.Relate(w.cfg.Directory.Home.ID(), id) == clusterid.Forked
}

// suspects lists the server ports at which a host of this cluster may have been recovered, or left behind. For a host that
// was a client, the port is taken to be this server's.
func (w *Watcher) suspects() (addrs []string) {
	c := w.cfg
	port, roster := strconv.Itoa(c.Self.Port), c.Credentials.Roster()
	for _, srv := range c.Directory.Indexed().Servers {
		if w.isForked(srv.Cluster) {
			addrs = append(addrs, srv.Addr)
		}
	}
	for _, h := range roster.Expected(c.Self.Datacenter) {
		switch ip, _, _ := net.SplitHostPort(h.Gossip); {
		case w.member(h.Node).Status == berth.MemberAlive:
		case h.Addr != "":
			addrs = append(addrs, h.Addr)
		case ip != "":
			addrs = append(addrs, net.JoinHostPort(ip, port))
		}
	}
	return append(addrs, w.formerHosts(false)...)
}

func (w *Watcher) formerHosts(removed bool) (addrs []string) {
	for _, h := range w.cfg.Credentials.Roster().FormerIn(w.cfg.Self.Datacenter, removed) {
		if h.IP != "" {
			addrs = append(addrs, net.JoinHostPort(h.IP, strconv.Itoa(w.cfg.Self.Port)))
		}
	}
	return addrs
}

func (w *Watcher) member(node string) berth.Member {
	return w.cfg.Directory.Indexed().ByName[strings.ToLower(node)]
}

// note records what the server at other.Addr has said, and returns this server's account for it.
func (w *Watcher) note(other Server) Server {
	w.mu.Lock()
	last := w.met[other.Addr].other
	w.mu.Unlock()
	if !other.Counted && last.Counted && last.Cluster == other.Cluster { // its first request; the second has the counts
		other = last
	}
	own := w.describe(other)
	w.mu.Lock()
	defer w.mu.Unlock()
	if delete(w.met, other.Addr); w.isForked(other.Cluster) && len(w.met) < maxServers {
		w.met[other.Addr] = meeting{own, other, time.Now()}
	}
	return own
}

// meetings lists the living servers of forked clusters. Gossip is the first to know of one, and that it has joined.
func (w *Watcher) meetings() []meeting {
	w.mu.Lock()
	maps.DeleteFunc(w.met, func(_ string, m meeting) bool { return time.Since(m.at) > remember })
	all := maps.Clone(w.met)
	w.mu.Unlock()
	maps.DeleteFunc(all, func(_ string, m meeting) bool {
		now := w.member(m.other.Node)
		return now.Status == berth.MemberAlive && !w.isForked(now.Tags["cluster"]) && now.Addr == hostOf(m.other.Addr)
	})
	for _, srv := range w.cfg.Directory.Indexed().Servers {
		if _, met := all[srv.Addr]; !met && srv.Status == berth.MemberAlive && w.isForked(srv.Cluster) {
			all[srv.Addr] = meeting{other: Server{Node: srv.Name, Addr: srv.Addr, Cluster: srv.Cluster}}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b meeting) int { return strings.Compare(a.other.Addr, b.other.Addr) })
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr) // none: no host's
	return host
}

// Problem describes the fork, with the ways out. Its Kind is "" if there is none.
func (w *Watcher) Problem() problems.Finding {
	met := w.meetings()
	if len(met) == 0 || !w.isMember() {
		return problems.Finding{}
	}
	own := side{Server: w.describe(Server{})}
	for _, srv := range w.cfg.Directory.OtherServers() {
		if srv.Cluster == own.Cluster {
			own.nodes = append(own.nodes, srv.Name)
		}
	}
	found := finding(sides(own, met), w.cfg.Directory.LAN.Encrypted() && w.cfg.Announcer.WantedACLMode() != berth.ACLOff)
	suspects := w.suspects()
	// A removed host knows all that the exchange proves, and must not be able to make this cluster unhealthy.
	if !slices.ContainsFunc(met, func(m meeting) bool { return slices.Contains(suspects, m.other.Addr) }) {
		found.Kind, found.Apart = problems.KindForkClaimed, nil
	}
	return found
}

// Loss says what would be out of reach if a host were removed; "" unless that is a server of a forked cluster.
func (w *Watcher) Loss(node string) string {
	for _, m := range w.meetings() {
		if strings.EqualFold(m.other.Node, node) {
			return loss(w.cfg.Directory.Home.ID(), m.other)
		}
	}
	return ""
}
