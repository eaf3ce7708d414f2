package roster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/hostcert"
	"berth/internal/signal"
	"berth/store/gossip"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"
)

// FollowerConfig is what a Follower needs.
type FollowerConfig struct {
	Logger      *slog.Logger
	Self        *identity.Node
	Directory   *membership.Directory // rejoins the servers after a change of the gossip key
	Announcer   *membership.Announcer // publishes the stage of a conversion
	RPC         *rpc.Client           // fetches the roster, and closes the connections of revoked hosts
	Credentials *credentials.Keeper   // stores the roster and this host's certificate

	Router      Router
	RejoinEvery time.Duration // for servers that send the roster but are not in gossip
	ServerPort  int           // as configured; the guess for hosts that the roster lacks
}

// Router finds other servers.
type Router interface {
	Leader() string // the leader's server port, or ""
	LeaderChanged() <-chan struct{}
	// Reconcile has this agent, if it leads, compare raft and the catalog with gossip again.
	Reconcile()
	// AtLeader waits for a leader. It runs local if that is this server, and else remote.
	AtLeader(ctx context.Context, remote func(rpc.Call) error, local func() error) error
	// InDatacenter tries the servers of another datacenter in turn.
	InDatacenter(name string, try func(rpc.Call) error) error
}

// Follower keeps the roster and the certificate of an agent current.
type Follower struct {
	log     *slog.Logger
	cfg     FollowerConfig
	atStart *hostcert.Roster

	refusal atomic.Pointer[string] // why the roster lacks this agent's present name
	ignored sync.Map               // the last reason to ignore another cluster's server, by address
	// mismatches has a mismatch for each server address at which the last request for the roster has met one.
	mismatches sync.Map
}

// NewFollower starts nothing.
func NewFollower(cfg FollowerConfig) *Follower {
	return &Follower{log: cfg.Logger, cfg: cfg, atStart: cfg.Credentials.Roster()}
}

// OtherCluster reports whether the agent at a server port has a certificate of another authority.
func (f *Follower) OtherCluster(addr string) bool {
	m, _ := f.mismatches.Load(addr)
	return m == credentials.OtherAuthority
}

// rosterSource is a server at which this agent waits for the next roster.
type rosterSource struct {
	stop    context.CancelFunc
	failing atomic.Bool
	flipped chan struct{} // woken when failing changes
}

// Follow keeps a request open at each server that may have news, until ctx ends. A new gossip key must
// arrive within gossip's suspicion timeout, so there is no time to try them in turn.
func (f *Follower) Follow(ctx context.Context) error {
	var following sync.WaitGroup
	defer following.Wait()
	sources, flipped := map[string]*rosterSource{}, make(chan struct{}, 1)
	meet := time.NewTicker(f.cfg.RejoinEvery)
	defer meet.Stop()
	for f.cfg.Credentials.Possible() && ctx.Err() == nil {
		lan, wan, elected := f.cfg.Directory.LANChanged.Wait(), f.cfg.Directory.WANChanged.Wait(), f.cfg.Router.LeaderChanged()
		roster, leader := f.cfg.Credentials.Changed.Wait(), f.cfg.Router.Leader()
		wanted := []string{leader} // which is enough for a client while it responds
		if s := sources[leader]; f.cfg.Self.Server || s == nil || s.failing.Load() {
			wanted = f.rosterServers()
		}
		if f.cfg.Credentials.Revoked() {
			wanted = nil
		}
		for addr, s := range sources {
			if !slices.Contains(wanted, addr) {
				s.stop()
				delete(sources, addr)
			}
		}
		for _, addr := range wanted {
			if sources[addr] == nil {
				ctx, stop := context.WithCancel(ctx)
				s := &rosterSource{stop: stop, flipped: flipped}
				sources[addr] = s
				following.Go(func() { f.followServer(ctx, addr, s, &following) })
				signal.Wake(flipped)
			}
		}
		select {
		case <-ctx.Done():
		case <-lan:
		case <-wan:
		case <-elected:
		case <-roster:
		case <-flipped:
		case <-meet.C:
			for addr, s := range sources {
				if !s.failing.Load() { // so it runs, and is of this cluster
					following.Go(func() { f.rejoin(ctx, addr) })
				}
			}
		}
	}
	return nil
}

// rosterServers lists the server ports of this datacenter, and for a server those of all others, since any may
// become the primary one. The roster knows them when gossip has another key. Gossip knows those that the roster lacks,
// and TLS verifies them.
func (f *Follower) rosterServers() (addrs []string) {
	if t := f.cfg.Credentials.Trust(); t != nil {
		for _, h := range t.Servers() {
			switch {
			case h.NodeID == f.cfg.Self.ID && h.Datacenter == f.cfg.Self.Datacenter:
			case h.Datacenter == f.cfg.Self.Datacenter:
				addrs = append(addrs, h.Addr)
			case f.cfg.Self.Server:
				addrs = append(addrs, h.WANAddr)
			}
		}
	}
	announced := func(m berth.Member, wan bool) {
		local := m.Tags["dc"] == f.cfg.Self.Datacenter
		if m.Tags[member.TagCerts] != "" && local != wan && m.Status == berth.MemberAlive {
			addrs = append(addrs, membership.JoinHostPort(m.Addr, m.Tags["port"]))
		}
	}
	for _, m := range f.cfg.Directory.Indexed().ByName {
		announced(m, false)
	}
	for _, m := range f.cfg.Directory.Members(true) {
		announced(m, true)
	}
	slices.Sort(addrs)
	return slices.DeleteFunc(slices.Compact(addrs), func(a string) bool { return a == "" || a == f.cfg.Self.Addr })
}

// followServer also joins the server's gossip each time that it begins to respond.
func (f *Follower) followServer(ctx context.Context, addr string, s *rosterSource, work *sync.WaitGroup) {
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	defer f.mismatches.Delete(addr)
	for first := true; ctx.Err() == nil; first = false {
		// A request that blocked would not show that the server is there.
		began, failed := time.Now(), first || s.failing.Load()
		news, err := f.fetchRoster(ctx, rosterFetch{addr: addr, noWait: failed})
		if m := credentials.MismatchOf(err); m != credentials.NoMismatch {
			f.mismatches.Store(addr, m)
		} else {
			f.mismatches.Delete(addr)
		}
		if s.failing.Swap(err != nil) != (err != nil) && ctx.Err() == nil {
			f.log.Debug("follow the roster", "server", addr, "err", err)
			signal.Wake(s.flipped)
		}
		if failed && err == nil {
			work.Go(func() { f.rejoin(ctx, addr) })
		}
		if news {
			pause.Reset()
		} else if err == nil && (failed || time.Since(began) > pause.Max) {
			continue
		}
		_ = pause.Wait(ctx)
	}
}

// rosterFetch says where and how to ask for the roster.
type rosterFetch struct {
	addr   string
	noWait bool
	byHand bool // an operator has just named the address
}

const rosterNoWaitTimeout = clientListTimeout + time.Second

// fetchRoster asks one server once, and takes what it sends.
func (f *Follower) fetchRoster(ctx context.Context, from rosterFetch) (news bool, err error) {
	t := f.cfg.Credentials.Trust()
	q := rosterRequest{Identity: f.self().Identity, NoWait: from.noWait}
	if t != nil {
		q.ID, q.Serial = t.Roster.ID, t.Roster.Serial
	}
	if f.cfg.Credentials.Outdated(t) {
		q.Request = f.cfg.Credentials.Key().Request()
	}
	limit := rosterWait + rosterEditTimeout
	if from.noWait {
		limit = rosterNoWaitTimeout
	}
	var out rosterResponse
	err = f.cfg.RPC.CallJSON(ctx, http.MethodPost, from.addr, Path, q, &out, limit)
	if err := f.vetRoster(ctx, t, from, out, err); err != nil {
		return false, err
	}
	if err != nil {
		if errors.Is(err, hostcert.ErrRevoked) && f.cfg.Credentials.MarkRevoked() {
			f.log.Error("this host's certificate was revoked: to bring it back, run `berth init -join TOKEN`", "server", from.addr)
			f.cfg.Credentials.Changed.Fire()
		}
		return false, err
	}
	if out.Refusal != "" {
		f.refusal.Store(&out.Refusal)
	}
	news, err = f.cfg.Credentials.Take(out.Grant)
	if out.Redial {
		f.cfg.RPC.Transport.Redial()
	}
	return news || out.Roster != nil && f.cfg.Credentials.Trust() != t, err
}

// CatchUp fetches the roster from the hosts of gossip addresses that could not be joined, and reports whether it
// has got a new one. They may be servers that came, with a new gossip key, while this host was off.
// A converted host that has lost its data directory learns from the handshake that it needs a certificate.
func (f *Follower) CatchUp(ctx context.Context, addrs []string, byHand bool) bool {
	t := f.cfg.Credentials.Trust()
	ports := map[string]bool{}
	if t != nil {
		for _, h := range t.Servers() {
			if _, port, err := net.SplitHostPort(h.Addr); err == nil {
				ports[port] = true
			}
		}
	} else if !f.cfg.Credentials.Possible() || !f.cfg.Self.SetUpByInit {
		return false
	}
	if len(ports) == 0 && f.cfg.ServerPort > 0 {
		ports[strconv.Itoa(f.cfg.ServerPort)] = true
	} else if len(ports) == 0 {
		ports[strconv.Itoa(rpc.DefaultServerPort)] = true
	}
	var asking sync.WaitGroup
	for _, addr := range addrs {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			addr = host
		}
		for port := range ports {
			from := rosterFetch{addr: membership.JoinHostPort(addr, port), noWait: true, byHand: byHand}
			asking.Go(func() { _, _ = f.fetchRoster(ctx, from) }) // the join has the error
		}
	}
	asking.Wait()
	return f.cfg.Credentials.Trust() != t
}

// Apply draws the slower consequences of each new roster, until ctx ends. It returns membership.ErrRejoin when another
// datacenter has become the primary one.
func (f *Follower) Apply(ctx context.Context) error {
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for last := f.atStart; f.cfg.Credentials.Possible() && ctx.Err() == nil; {
		changed := f.cfg.Credentials.Changed.Wait()
		if now := f.cfg.Credentials.Roster(); now != last {
			// Without the file, the next start would find the former primary, and end here again.
			if now.Primary != "" && now.Primary != f.cfg.Self.Primary && f.cfg.Credentials.Save() == nil {
				f.log.Warn("the agent starts again, because a recovery has changed the primary datacenter", "primary", now.Primary)
				return membership.ErrRejoin
			}
			work.Go(func() { f.cfg.RPC.Transport.Retire(ctx, rpc.RetireGrace) })
			if last != nil && last.GossipKeys[0] != now.GossipKeys[0] {
				f.log.Info("the cluster has a new gossip key")
				meet := f.rejoin
				if last.ID != now.ID { // a recovered server knows nobody, even if gossip still has its predecessor as alive
					meet = f.join
				}
				for _, addr := range f.rosterServers() {
					work.Go(func() { meet(ctx, addr) })
				}
			}
			if f.cfg.Self.Server && (last == nil || last.Converting != now.Converting) {
				work.Go(f.cfg.Announcer.AnnounceTags)
			}
			if last == nil || last.ClientSerial != now.ClientSerial { // other members count as servers
				f.cfg.Router.Reconcile()
				f.cfg.Directory.LANChanged.Fire()
				f.cfg.Directory.WANChanged.Fire()
			}
			last = now
		}
		signal.Await(ctx, changed)
	}
	return nil
}

const rejoinPoll = 200 * time.Millisecond // while gossip starts

// rejoin joins the gossip of a server that this agent has lost: while it lacked the key, or because both restarted
// while they could not reach each other. Join addresses may all be gone, and are tried only until any server is met.
func (f *Follower) rejoin(ctx context.Context, addr string) {
	isLocal := func(srv member.Server) bool { return srv.Datacenter == f.cfg.Self.Datacenter }
	for _, srv := range append(slices.DeleteFunc(member.Servers(f.cfg.Directory.Members(true)), isLocal), f.cfg.Directory.Indexed().Servers...) {
		if srv.Addr == addr && srv.Status != berth.MemberFailed {
			return
		}
	}
	f.join(ctx, addr)
}

// join joins the gossip of the agent at a server port.
func (f *Follower) join(ctx context.Context, addr string) {
	who, err := f.cfg.RPC.Identify(ctx, addr, rpc.QuickTimeout)
	if err != nil {
		return
	}
	host, _, _ := net.SplitHostPort(addr) // it has just worked
	pool, port := f.cfg.Directory.LAN, who.LANPort
	if who.Datacenter != f.cfg.Self.Datacenter {
		pool, port = f.cfg.Directory.WAN, who.WANPort
	}
	for pool != nil && !f.cfg.Directory.Leaving.Load() {
		_, err := pool.Join(ctx, []string{membership.JoinHostPort(host, strconv.Itoa(port))})
		if !errors.Is(err, gossip.ErrNotRunning) || backoff.Sleep(ctx, rejoinPoll) != nil {
			return
		}
	}
}

// self is this agent as the roster should list it.
func (f *Follower) self() hostcert.Host {
	h := hostcert.Host{
		Identity: hostcert.Identity{Node: f.cfg.Self.NodeName, Datacenter: f.cfg.Self.Datacenter, Server: f.cfg.Self.Server},
		Key:      f.cfg.Credentials.Key().Public(),
	}
	if h.Server {
		h.WasServer, h.NodeID, h.Addr = true, f.cfg.Self.ID, f.cfg.Self.Addr
		h.WANAddr = membership.JoinHostPort(f.cfg.Self.AdvertiseAddrWAN, fmt.Sprint(f.cfg.Self.Port))
	}
	return h
}
