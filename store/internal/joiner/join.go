// Package joiner brings an agent into its gossip pools: by retry_join, by hand, by the servers of its last run, and by
// the roster.
package joiner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/hostcert"
	"berth/internal/logs"
	"berth/internal/signal"
	"berth/store/gossip"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/internal/storedir"
	"berth/store/state"
)

// When an agent comes back with another address, the others use the old address until the agent has failed. So an agent
// joins again after its start, until the agents at its join addresses know it.
const (
	announceFor   = time.Minute
	announceEvery = 3 * time.Second
)

// errOtherDatacenter: only servers of other datacenters answered a join, and are now federated with this datacenter.
var errOtherDatacenter = errors.New("only servers of other datacenters answered")

// Config is what a Joiner needs.
type Config struct {
	Logger      *slog.Logger
	Self        *identity.Node
	Directory   *membership.Directory // has the pools to join
	RPC         *rpc.Client
	Credentials *credentials.Keeper // has the roster's addresses, and is only read
	DataDir     storedir.Dir        // has the members of the last run, and is only read

	LAN, WAN Target
	State    func() *state.Store
	Roster   Roster
}

// Roster has the gossip keys, which may have changed while this host was off.
type Roster interface {
	// CatchUp fetches the roster from addresses that could not be joined, and reports whether it has got a new one.
	CatchUp(ctx context.Context, addrs []string, byHand bool) bool
}

// Target is retry_join with its limits, for one pool.
type Target struct {
	Addrs    []string // and commands that print some
	Max      int      // failed tries before the agent ends; 0: no limit
	Interval time.Duration
}

// Joiner brings an agent into its gossip pools, and keeps it there.
type Joiner struct {
	log     *slog.Logger
	cfg     Config
	lastRun lastRun

	joinedByHand atomic.Bool
	wanFailure   atomic.Pointer[wanFailure] // nil: none
}

// New must be called before gossip runs, which rewrites the members of the last run.
func New(cfg Config) *Joiner {
	c := &Joiner{log: cfg.Logger, cfg: cfg}
	c.lastRun = c.loadLastRun()
	return c
}

// Invited reports whether an operator has run a join of the LAN pool here.
func (c *Joiner) Invited() bool { return c.joinedByHand.Load() }

// Join contacts the addresses that an operator has named, and returns how many responded.
func (c *Joiner) Join(addrs []string, wan bool) (int, error) {
	if c.cfg.Directory.Isolated() {
		return 0, berth.Invalid(c.cfg.Directory.WhyIsolated)
	}
	pool := c.cfg.Directory.LAN
	if wan {
		if pool = c.cfg.Directory.WAN; pool == nil {
			return 0, berth.Invalid("this agent is not a server: it cannot join the WAN pool")
		}
	}
	if !wan {
		c.joinedByHand.Store(true)
	}
	n, err := pool.Join(context.Background(), addrs) // the method has no context
	if n == 0 && c.cfg.Roster.CatchUp(context.Background(), addrs, true) {
		n, err = pool.Join(context.Background(), addrs)
	}
	c.cfg.Directory.Reindex() // the events may come after the caller's next request
	if errors.Is(err, gossip.ErrOnlySelf) {
		return 1, nil // as it was asked for
	}
	return n, err
}

// RunLAN keeps this agent in its LAN pool. When it knows no living server except itself, it looks up the configured
// addresses and joins them. After JoinConfig.Max failed tries the agent ends.
func (c *Joiner) RunLAN(ctx context.Context) error {
	return c.keepJoined(ctx, &joining{
		pool: "LAN", addrs: c.cfg.LAN.Addrs, limit: c.cfg.LAN.Max, interval: c.cfg.LAN.Interval,
		changed: &c.cfg.Directory.LANChanged, connected: c.lanConnected, join: c.joinLAN,
		strangers: c.cfg.Directory.LAN.Strangers, former: c.formerLANServers,
	})
}

// RunWAN keeps a server in contact with another datacenter.
func (c *Joiner) RunWAN(ctx context.Context) error {
	if c.cfg.Directory.WAN == nil {
		return nil
	}
	return c.keepJoined(ctx, &joining{
		pool: "WAN", addrs: c.cfg.WAN.Addrs, limit: c.cfg.WAN.Max, interval: c.cfg.WAN.Interval,
		changed: &c.cfg.Directory.WANChanged, connected: c.wanConnected, strangers: c.cfg.Directory.WAN.Strangers,
		join: c.cfg.Directory.WAN.Join, former: c.formerWANServers, tried: c.noteWANJoin,
	})
}

// joining is what keepJoined needs for one pool.
type joining struct {
	pool      string
	addrs     []string
	found     []string // addrs at the last try, with the output of commands in their place
	limit     int      // failed tries, an interval apart, before the agent ends; 0: none
	interval  time.Duration
	changed   *signal.Broadcast
	connected func() bool
	join      func(context.Context, []string) (int, error)
	strangers func(context.Context, []string) []string
	joined    bool // a join of the addresses has succeeded

	former func() []string                        // servers to try when addrs lead to none; may be nil
	tried  func(context.Context, []string, error) // gets the result of each attempt; may be nil
}

// announce joins those who may have this agent under an old address. A join makes both sides send
// their whole member list, so a fleet that starts at once must not repeat it without need.
func (j *joining) announce(ctx context.Context) {
	if j.found == nil {
		j.found, _ = joinAddresses(ctx, j.addrs)
	}
	addrs := j.found
	if j.joined {
		addrs = j.strangers(ctx, addrs)
	}
	if len(addrs) > 0 {
		n, _ := j.join(ctx, addrs) // the next call tries again
		j.joined = j.joined || n > 0
	}
}

// joinPatience is how long the others may take to start before a failing join is a warning.
const joinPatience = 30 * time.Second

func (c *Joiner) keepJoined(ctx context.Context, j *joining) error {
	if len(j.addrs) == 0 || c.cfg.Directory.Isolated() {
		return nil
	}
	pause := backoff.Backoff{Min: min(200*time.Millisecond, j.interval), Max: j.interval}
	began := time.Now()
	var failing time.Time // when the first of the last tries in a row failed
	var outage logs.Outage
	for {
		wake := j.changed.Wait()
		if up := j.connected(); up || c.cfg.Directory.Leaving.Load() {
			failing = time.Time{}
			pause.Reset()
			outage.End()
			every := 10 * time.Second
			if up && time.Since(began) < announceFor && !c.cfg.Directory.Leaving.Load() {
				every, wake = announceEvery, nil
				j.announce(ctx)
			}
			if err := backoff.SleepOr(ctx, every, wake); err != nil {
				return nil // the context ended
			}
			continue
		}
		n, err := c.tryJoin(ctx, j)
		if reached := j.joinFormer(ctx); reached > 0 {
			n, err = reached, nil
		}
		if ctx.Err() != nil {
			return nil
		}
		if j.tried != nil {
			j.tried(ctx, j.found, err)
		}
		if err == nil && n > 0 {
			c.log.Info("joined", "pool", j.pool, "contacted", n)
			j.joined, failing = true, time.Time{}
		} else if errors.Is(err, gossip.ErrOnlySelf) || errors.Is(err, errOtherDatacenter) {
			failing = time.Time{} // the names may lead to other agents later
		} else if j.spent(&failing) {
			return fmt.Errorf("join %s: none of %v answered in %d tries %v apart: %s", j.pool, j.found, j.limit, j.interval, flat(err))
		} else if !errors.Is(err, gossip.ErrNotRunning) {
			c.log.Log(ctx, outage.Failed(flat(err), time.Now(), joinPatience),
				"join failed, will try again", "pool", j.pool, "addrs", j.found, "err", flat(err))
		}
		if err := backoff.Sleep(ctx, pause.Next()); err != nil {
			return nil // the context ended
		}
	}
}

func (c *Joiner) tryJoin(ctx context.Context, j *joining) (n int, err error) {
	if j.found, err = joinAddresses(ctx, j.addrs); len(j.found) == 0 {
		return 0, err
	} else if err != nil {
		c.log.Warn("a command for join addresses failed", "pool", j.pool, "err", flat(err))
	}
	if n, err = j.join(ctx, j.found); n == 0 && c.cfg.Roster.CatchUp(ctx, j.found, false) {
		return j.join(ctx, j.found)
	}
	return n, err
}

// joinFormer returns how many servers of the last run it has reached, if that was still necessary.
func (j *joining) joinFormer(ctx context.Context) (n int) {
	if j.former == nil || j.connected() {
		return 0
	}
	if addrs := j.former(); len(addrs) > 0 {
		n, _ = j.join(ctx, addrs) // the error about the configured addresses is the one to report
	}
	return n
}

// spent tells whether the try that has just failed was the last one. The limit is a time, limit times the interval, so that
// the quick tries at the start do not count.
func (j *joining) spent(failing *time.Time) bool {
	if failing.IsZero() {
		*failing = time.Now()
	}
	return j.limit > 0 && time.Since(*failing) >= time.Duration(j.limit-1)*j.interval
}

// flat puts a multi-line library error on one line.
func flat(err error) string {
	if err == nil {
		return ""
	}
	return strings.Join(strings.Fields(err.Error()), " ")
}

// expectsNoServer reports whether this is a server of the primary datacenter, whose roster has none that is wanted. Its join
// addresses are then those of servers that were removed.
func (c *Joiner) expectsNoServer(wanted func(hostcert.Host) bool) bool {
	t := c.cfg.Credentials.Trust()
	return t != nil && t.Roster.Enforced() && c.cfg.Self.Server && c.cfg.Self.InPrimary() && !slices.ContainsFunc(t.Servers(), wanted)
}

func (c *Joiner) lanConnected() bool {
	isPeer := func(h hostcert.Host) bool {
		return h.Datacenter == c.cfg.Self.Datacenter && !h.Is(h.Datacenter, c.cfg.Self.NodeName)
	}
	return c.cfg.Directory.KnowsOtherServer() || c.expectsNoServer(isPeer)
}

func (c *Joiner) wanConnected() bool {
	isRemote := func(h hostcert.Host) bool { return h.Datacenter != c.cfg.Self.Datacenter }
	return c.expectsNoServer(isRemote) || slices.ContainsFunc(c.cfg.Directory.WAN.Members(), func(m berth.Member) bool {
		return m.Status == berth.MemberAlive && m.Tags["dc"] != c.cfg.Self.Datacenter
	})
}

// joinLAN joins one address after the other. If an address belongs to a server of another datacenter, the user meant to
// federate: joinLAN joins the server over WAN and returns errOtherDatacenter.
func (c *Joiner) joinLAN(ctx context.Context, addrs []string) (int, error) {
	n, err := c.cfg.Directory.LAN.Join(ctx, addrs)
	if n > 0 || err == nil || c.cfg.Directory.WAN == nil || errors.Is(err, gossip.ErrOnlySelf) {
		return n, err
	}
	for _, a := range addrs {
		who, werr := c.askWho(ctx, a)
		if werr != nil || who.Datacenter == c.cfg.Self.Datacenter || who.WANPort == 0 {
			continue
		}
		if c.federated(who.Datacenter) {
			err = errOtherDatacenter
			continue
		}
		host, _, herr := net.SplitHostPort(a)
		if herr != nil {
			host = a
		}
		if m, jerr := c.cfg.Directory.WAN.Join(ctx, []string{membership.JoinHostPort(host, fmt.Sprint(who.WANPort))}); jerr == nil && m > 0 {
			c.log.Info("retry_join names a server of another datacenter: federated with it over WAN", "addr", a, "datacenter", who.Datacenter)
			err = errOtherDatacenter
		}
	}
	return 0, err
}

// federated tells whether a living server of the datacenter is in the WAN pool.
func (c *Joiner) federated(dc string) bool {
	return slices.ContainsFunc(c.cfg.Directory.WAN.Members(), func(m berth.Member) bool {
		return m.Status == berth.MemberAlive && m.Tags["dc"] == dc
	})
}

// askWho asks the agent at a LAN address for its identity. It guesses the server port: the default, or this agent's own.
func (c *Joiner) askWho(ctx context.Context, addr string) (rpc.Identity, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, strings.Trim(host, "[]"))
	if err != nil {
		return rpc.Identity{}, err
	}
	ports := []string{fmt.Sprint(c.cfg.Self.Port)}
	if c.cfg.Self.Port != rpc.DefaultServerPort {
		ports = append(ports, fmt.Sprint(rpc.DefaultServerPort))
	}
	for _, ip := range ips {
		for _, port := range ports {
			var who rpc.Identity
			if who, err = c.cfg.RPC.Identify(ctx, membership.JoinHostPort(ip, port), 3*time.Second); err == nil {
				return who, nil
			}
		}
	}
	return rpc.Identity{}, err
}
