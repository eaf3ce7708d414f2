package store

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/gossip"
)

// When an agent comes back with another address, the others use the old address until the agent has failed. So an agent
// joins again after its start, until the agents at its join addresses know it.
const (
	announceFor   = time.Minute
	announceEvery = 3 * time.Second
)

// errOtherDatacenter: only servers of other datacenters answered a join, and are now federated with this datacenter.
var errOtherDatacenter = errors.New("only servers of other datacenters answered")

func joinHostPort(host, port string) string { return net.JoinHostPort(strings.Trim(host, "[]"), port) }

// Join contacts the addresses and merges with their pools; it returns how many answered.
func (s *Store) Join(addrs []string, wan bool) (int, error) {
	if s.absence != "" {
		return 0, s.comeBack(addrs, wan)
	}
	return s.joinByHand(addrs, wan)
}

func (c *cluster) joinByHand(addrs []string, wan bool) (int, error) {
	if c.isolated {
		return 0, berth.Invalid(c.whyIsolated())
	}
	pool := c.lan
	if wan {
		if pool = c.wan; pool == nil {
			return 0, berth.Invalid("this agent is not a server: it cannot join the WAN pool")
		}
	}
	if !wan {
		c.joinedByHand.Store(true)
	}
	n, err := pool.Join(context.Background(), addrs) // the method has no context
	if n == 0 && c.catchUp(context.Background(), addrs, true) {
		n, err = pool.Join(context.Background(), addrs)
	}
	c.lanIndex.changed() // the events may come after the caller's next request
	if errors.Is(err, gossip.ErrOnlySelf) {
		return 1, nil // as it was asked for
	}
	return n, err
}

// joinLoop keeps this agent in its LAN pool. When it knows no living server except itself, it looks up the configured
// addresses and joins them. After JoinConfig.Max failed tries the agent ends.
func (s *Store) joinLoop(ctx context.Context) error {
	return s.keepJoined(ctx, &joining{
		pool: "LAN", addrs: s.cfg.Join.LAN, limit: s.cfg.Join.Max, interval: s.cfg.Join.Interval,
		changed: &s.changed.members, connected: s.lanConnected, join: s.joinLAN,
		strangers: s.lan.Strangers, former: s.formerLANServers,
	})
}

func (s *Store) joinWANLoop(ctx context.Context) error {
	if s.wan == nil {
		return nil
	}
	return s.keepJoined(ctx, &joining{
		pool: "WAN", addrs: s.cfg.Join.WAN, limit: s.cfg.Join.MaxWAN, interval: s.cfg.Join.IntervalWAN,
		changed: &s.changed.wan, connected: s.wanConnected, strangers: s.wan.Strangers,
		join: s.wan.Join, former: s.formerWANServers, tried: s.noteWANJoin,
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

func (c *cluster) keepJoined(ctx context.Context, j *joining) error {
	if len(j.addrs) == 0 || c.isolated {
		return nil
	}
	pause := backoff.Backoff{Min: min(200*time.Millisecond, j.interval), Max: j.interval}
	began := time.Now()
	var failing time.Time // when the first of the last tries in a row failed
	for {
		wake := j.changed.Wait()
		if up := j.connected(); up || c.leaving.Load() {
			failing = time.Time{}
			pause.Reset()
			every := 10 * time.Second
			if up && time.Since(began) < announceFor && !c.leaving.Load() {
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
			c.log.Warn("join failed, will try again", "pool", j.pool, "addrs", j.found, "err", flat(err))
		}
		if err := backoff.Sleep(ctx, pause.Next()); err != nil {
			return nil // the context ended
		}
	}
}

func (c *cluster) tryJoin(ctx context.Context, j *joining) (n int, err error) {
	if j.found, err = joinAddresses(ctx, j.addrs); len(j.found) == 0 {
		return 0, err
	} else if err != nil {
		c.log.Warn("a command for join addresses failed", "pool", j.pool, "err", flat(err))
	}
	if n, err = j.join(ctx, j.found); n == 0 && c.catchUp(ctx, j.found, false) {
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

// lanConnected tells whether a living server other than this agent is known.
func (c *cluster) lanConnected() bool {
	return len(c.otherServers()) > 0
}

func (c *cluster) wanConnected() bool {
	return slices.ContainsFunc(c.wan.Members(), func(m berth.Member) bool {
		return m.Status == berth.MemberAlive && m.Tags["dc"] != c.cfg.Datacenter
	})
}

// joinLAN joins one address after the other. If an address belongs to a server of another datacenter, the user meant to
// federate: joinLAN joins the server over WAN and returns errOtherDatacenter.
func (c *cluster) joinLAN(ctx context.Context, addrs []string) (int, error) {
	n, err := c.lan.Join(ctx, addrs)
	if n > 0 || err == nil || c.wan == nil || errors.Is(err, gossip.ErrOnlySelf) {
		return n, err
	}
	for _, a := range addrs {
		who, werr := c.askWho(ctx, a)
		if werr != nil || who.Datacenter == c.cfg.Datacenter || who.WANPort == 0 {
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
		if m, jerr := c.wan.Join(ctx, []string{joinHostPort(host, fmt.Sprint(who.WANPort))}); jerr == nil && m > 0 {
			c.log.Info("retry_join names a server of another datacenter: federated with it over WAN", "addr", a, "datacenter", who.Datacenter)
			err = errOtherDatacenter
		}
	}
	return 0, err
}

// federated tells whether a living server of the datacenter is in the WAN pool.
func (c *cluster) federated(dc string) bool {
	return slices.ContainsFunc(c.wan.Members(), func(m berth.Member) bool {
		return m.Status == berth.MemberAlive && m.Tags["dc"] == dc
	})
}

// identity is what an agent's server port answers about the agent.
type identity struct {
	Node       string
	ID         string
	Datacenter string
	WANPort    int
	LANPort    int
}

// askWho asks the agent at a LAN address for its identity. It guesses the server port: the default, or this agent's own.
func (c *cluster) askWho(ctx context.Context, addr string) (identity, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, strings.Trim(host, "[]"))
	if err != nil {
		return identity{}, err
	}
	ports := []string{fmt.Sprint(c.port)}
	if c.port != defaultServerPort {
		ports = append(ports, fmt.Sprint(defaultServerPort))
	}
	for _, ip := range ips {
		for _, port := range ports {
			var who identity
			if err = c.callJSON(ctx, http.MethodGet, joinHostPort(ip, port), "/internal/store/who", nil, &who, 3*time.Second); err == nil {
				return who, nil
			}
		}
	}
	return identity{}, err
}
