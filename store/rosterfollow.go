package store

import (
	"context"
	"errors"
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
	"berth/store/member"
)

// rosterSource is a server at which this agent waits for the next roster.
type rosterSource struct {
	stop    context.CancelFunc
	failing atomic.Bool
	flipped chan struct{} // woken when failing changes
}

// followRoster keeps a request open at each server that may have news, until ctx ends. A new gossip key must
// arrive within gossip's suspicion timeout, so there is no time to try them in turn.
func (r *router) followRoster(ctx context.Context) error {
	var following sync.WaitGroup
	defer following.Wait()
	sources, flipped := map[string]*rosterSource{}, make(chan struct{}, 1)
	meet := time.NewTicker(r.cfg.Join.Interval)
	defer meet.Stop()
	for r.certs.possible && ctx.Err() == nil {
		lan, wan, elected := r.changed.members.Wait(), r.changed.wan.Wait(), r.changed.leader.Wait()
		roster, leader := r.certs.changed.Wait(), r.role.leader()
		wanted := []string{leader} // which is enough for a client while it responds
		if s := sources[leader]; r.cfg.Server || s == nil || s.failing.Load() {
			wanted = r.rosterServers()
		}
		if r.certs.removed() {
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
				following.Go(func() { r.followServer(ctx, addr, s) })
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
					following.Go(func() { r.rejoin(ctx, addr) })
				}
			}
		}
	}
	return nil
}

// rosterServers lists the server ports of this datacenter, and for a server those of the primary one. The roster
// knows them when gossip has another key. Gossip knows those that the roster lacks, and TLS verifies them.
func (c *cluster) rosterServers() (addrs []string) {
	if t := c.certs.trust.Load(); t != nil {
		for _, h := range t.Servers() {
			switch {
			case h.NodeID == c.id:
			case h.Datacenter == c.cfg.Datacenter:
				addrs = append(addrs, h.Addr)
			case h.Datacenter == c.cfg.ACL.Primary && c.cfg.Server:
				addrs = append(addrs, h.WANAddr)
			}
		}
	}
	announced := func(m berth.Member, dc string) {
		if m.Tags[member.TagCerts] != "" && m.Tags["dc"] == dc && m.Status == berth.MemberAlive {
			addrs = append(addrs, joinHostPort(m.Addr, m.Tags["port"]))
		}
	}
	for _, m := range c.indexed().byName {
		announced(m, c.cfg.Datacenter)
	}
	if !c.inPrimary() {
		for _, m := range c.Members(true) {
			announced(m, c.cfg.ACL.Primary)
		}
	}
	slices.Sort(addrs)
	return slices.DeleteFunc(slices.Compact(addrs), func(a string) bool { return a == "" || a == c.addr })
}

func (c *cluster) followServer(ctx context.Context, addr string, s *rosterSource) {
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	defer c.certs.mismatches.Delete(addr)
	for ctx.Err() == nil {
		// After a failure, a request that blocked would not show that the server is back.
		began, failed := time.Now(), s.failing.Load()
		news, err := c.fetchRoster(ctx, rosterFetch{addr: addr, noWait: failed})
		if m := mismatchOf(err); m != noMismatch {
			c.certs.mismatches.Store(addr, m)
		} else {
			c.certs.mismatches.Delete(addr)
		}
		if s.failing.Swap(err != nil) != (err != nil) && ctx.Err() == nil {
			c.log.Debug("follow the roster", "server", addr, "err", err)
			signal.Wake(s.flipped)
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
func (c *cluster) fetchRoster(ctx context.Context, f rosterFetch) (news bool, err error) {
	t := c.certs.trust.Load()
	q := rosterRequest{Identity: c.self().Identity, NoWait: f.noWait}
	if t != nil {
		q.ID, q.Serial = t.Roster.ID, t.Roster.Serial
	}
	if c.outdated(t) {
		q.Request = c.certs.key.Request()
	}
	limit := rosterWait + rosterEditTimeout
	if f.noWait {
		limit = rosterNoWaitTimeout
	}
	var out rosterResponse
	err = c.callJSON(ctx, http.MethodPost, f.addr, pathRoster, q, &out, limit)
	if err := c.vetRoster(ctx, t, f, out, err); err != nil {
		return false, err
	}
	if err != nil {
		if errors.Is(err, hostcert.ErrRevoked) && !c.certs.revoked.Swap(true) {
			c.log.Error("this host's certificate was revoked: to bring it back, run `berth init -join TOKEN`", "server", f.addr)
			c.certs.changed.Fire()
		}
		return false, err
	}
	if out.Refusal != "" {
		c.certs.refusal.Store(&out.Refusal)
	}
	news, err = c.take(out.Grant)
	if out.Redial {
		c.trans.Redial()
	}
	return news || out.Roster != nil && c.certs.trust.Load() != t, err
}

// catchUp fetches the roster from the hosts of gossip addresses that could not be joined, and reports whether it
// has got a new one. They may be servers that came, with a new gossip key, while this host was off.
// A converted host that has lost its data directory learns from the handshake that it needs a certificate.
func (c *cluster) catchUp(ctx context.Context, addrs []string, byHand bool) bool {
	t := c.certs.trust.Load()
	ports := map[string]bool{}
	if t != nil {
		for _, h := range t.Servers() {
			if _, port, err := net.SplitHostPort(h.Addr); err == nil {
				ports[port] = true
			}
		}
	} else if !c.certs.possible || !c.cfg.SetUpByInit {
		return false
	}
	if len(ports) == 0 && c.cfg.Net.ServerPort > 0 {
		ports[strconv.Itoa(c.cfg.Net.ServerPort)] = true
	} else if len(ports) == 0 {
		ports[strconv.Itoa(defaultServerPort)] = true
	}
	var asking sync.WaitGroup
	for _, addr := range addrs {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			addr = host
		}
		for port := range ports {
			f := rosterFetch{addr: joinHostPort(addr, port), noWait: true, byHand: byHand}
			asking.Go(func() { _, _ = c.fetchRoster(ctx, f) }) // the join has the error
		}
	}
	asking.Wait()
	return c.certs.trust.Load() != t
}

// applyRoster draws the slower consequences of each new roster, until ctx ends.
func (r *router) applyRoster(ctx context.Context) error {
	var work sync.WaitGroup
	defer work.Wait()
	for last := r.certs.atStart; r.certs.possible && ctx.Err() == nil; {
		changed := r.certs.changed.Wait()
		if now := r.certs.roster(); now != last {
			work.Go(func() { r.trans.Retire(ctx, retireGrace) })
			if last != nil && last.GossipKeys[0] != now.GossipKeys[0] {
				r.log.Info("the cluster has a new gossip key")
				for _, addr := range r.rosterServers() {
					work.Go(func() { r.rejoin(ctx, addr) })
				}
			}
			if r.cfg.Server && (last == nil || last.Converting != now.Converting) {
				work.Go(r.announceTags)
			}
			if last == nil || last.ClientSerial != now.ClientSerial { // other members count as servers
				r.role.lookAgain()
				r.changed.members.Fire()
				r.changed.wan.Fire()
			}
			last = now
		}
		signal.Await(ctx, changed)
	}
	return nil
}

// rejoin joins the gossip of a server that this agent has lost: while it lacked the key, or because both restarted
// while they could not reach each other. Join addresses may all be gone, and are tried only until any server is met.
func (c *cluster) rejoin(ctx context.Context, addr string) {
	isLocal := func(srv member.Server) bool { return srv.Datacenter == c.cfg.Datacenter }
	for _, srv := range append(slices.DeleteFunc(member.Servers(c.Members(true)), isLocal), c.indexed().servers...) {
		if srv.Addr == addr && srv.Status != berth.MemberFailed {
			return
		}
	}
	var who identity
	if c.callJSON(ctx, http.MethodGet, addr, "/internal/store/who", nil, &who, lineageTimeout) != nil {
		return
	}
	host, _, _ := net.SplitHostPort(addr) // it has just worked
	pool, port := c.lan, who.LANPort
	if who.Datacenter != c.cfg.Datacenter {
		pool, port = c.wan, who.WANPort
	}
	for pool != nil && !c.leaving.Load() {
		_, err := pool.Join(ctx, []string{joinHostPort(host, strconv.Itoa(port))})
		if !errors.Is(err, gossip.ErrNotRunning) || backoff.Sleep(ctx, foundingPoll) != nil {
			return
		}
	}
}
