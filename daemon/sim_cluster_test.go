package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
)

// The files sim_*_test.go kill, cut off and rename whole agents, with default timings, in simulated time. Requests go
// straight to the handlers of HTTP and DNS. test/fault has what needs a real process.

const (
	// usual bounds a wait for which no time is promised.
	usual = 2 * time.Minute

	gossipKey  = "MDEyMzQ1Njc4OWFiY2RlZg=="
	externalIP = "192.0.2.9"
)

// cluster has the hosts of one test.
type cluster struct {
	t                *testing.T
	sim              *testcluster.Simulation
	servers, clients []*host // of dc1
}

func simulate(t *testing.T, test func(c *cluster)) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) { test(&cluster{t: t, sim: testcluster.Of(t)}) })
}

// simulateEach runs a test for each case. The cases mostly repeat each other's code, so the first is enough for -short.
func simulateEach[Case any](t *testing.T, cases map[string]Case, test func(*cluster, Case)) {
	t.Parallel()
	names := slices.Sorted(maps.Keys(cases))
	if testing.Short() {
		names = names[:1]
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) { simulate(t, func(c *cluster) { test(c, cases[name]) }) })
	}
}

func (c *cluster) newHost(name, dc string) *host {
	h := &host{c: c, label: name + "." + dc, ip: c.sim.NewAddress(), dir: c.sim.NewDir()}
	h.settings = settings{
		"node_name": name, "datacenter": dc, "encrypt": gossipKey, "ports": settings{"http": -1, "dns": -1},
		"recursors": []string{"127.0.0.1:9"}, "registrator": settings{"enabled": false},
		"raft_logstore": settings{"wal": settings{"segment_size_mb": 1}},
	}
	c.t.Cleanup(h.kill)
	return h
}

// prepare makes the hosts s1, s2 ... and c1, c2 ... of dc1, which all have the servers in retry_join.
func (c *cluster) prepare(servers, clients int) {
	for i := range servers {
		c.servers = append(c.servers, c.newHost(fmt.Sprint("s", i+1), "dc1"))
		c.servers[i].set(settings{"server": true, "bootstrap_expect": servers})
	}
	for i := range clients {
		c.clients = append(c.clients, c.newHost(fmt.Sprint("c", i+1), "dc1"))
	}
	for _, h := range c.hosts() {
		h.set(settings{"retry_join": ips(c.servers...)})
	}
}

// start is prepare with running hosts that have met.
func (c *cluster) start(servers, clients int) {
	c.t.Helper()
	c.prepare(servers, clients)
	each(c.hosts(), (*host).start)
	c.within(usual, c.whole)
}

func (c *cluster) hosts() []*host { return slices.Concat(c.servers, c.clients) }

func ips(hosts ...*host) []string { return plain.Each(hosts, func(h *host) string { return h.ip }) }

func each(hosts []*host, do func(*host)) {
	for _, h := range hosts {
		do(h)
	}
}

// cut drops all packets between a host and others.
func (c *cluster) cut(h *host, others ...*host) {
	for _, other := range others {
		if other != h {
			c.sim.Net.Impair(h.addr(), other.addr(), memnet.Cut)
			c.sim.Net.Impair(other.addr(), h.addr(), memnet.Cut)
		}
	}
}

func (c *cluster) heal() { c.sim.Net.Heal() }

// condition returns nil if it holds.
type condition = func() error

func expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// within fails the test unless the conditions come to hold, one after the other, before the limit is over.
func (c *cluster) within(limit time.Duration, conditions ...condition) {
	c.t.Helper()
	began := time.Now()
	for _, holds := range conditions {
		testutil.Eventually(c.t, limit, max(time.Millisecond, limit/500), holds)
	}
	if took := time.Since(began); took > limit {
		c.t.Fatalf("that took %v, want %v at most", took, limit)
	}
}

// now fails the test unless the conditions hold.
func (c *cluster) now(conditions ...condition) {
	c.t.Helper()
	for _, holds := range conditions {
		testutil.NoError(c.t, holds())
	}
}

// always checks a condition now and every 20 ms, until stop is called.
func (c *cluster) always(holds condition) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		for ok := true; ok; ok = backoff.Sleep(ctx, 20*time.Millisecond) == nil {
			if err := holds(); err != nil {
				c.sim.Logger().Error("=== a condition has ceased to hold")
				c.t.Error(err)
				return
			}
		}
	})
	stop = func() { cancel(); watching.Wait() }
	c.t.Cleanup(stop)
	return stop
}

// keepWriting writes new keys through a host. check ends that, reads each acknowledged key, and returns the errors of
// the other writes.
func (c *cluster) keepWriting(h *host) (check func() error) {
	var acknowledged []string
	var failures []error
	stop := c.always(func() error {
		key := fmt.Sprint("acked/", h.label, "/", len(acknowledged)+len(failures))
		if err := h.put("/v1/kv/"+key, "x"); err != nil {
			failures = append(failures, err)
		} else {
			acknowledged = append(acknowledged, key)
		}
		return nil
	})
	return func() error {
		stop()
		keys, _, err := c.leader().agent().KVKeys(c.t.Context(), "acked/", "", berth.QueryOptions{Consistency: berth.ConsistencyConsistent})
		testutil.NoError(c.t, errors.Join(err, expect(len(acknowledged) > 0, "no write was acknowledged")))
		lost := slices.DeleteFunc(acknowledged, func(key string) bool { return slices.Contains(keys, key) })
		testutil.Equal(c.t, lost, []string{})
		return errors.Join(failures...)
	}
}

// agreedLeader returns the server that all running servers call the leader, or nil.
func (c *cluster) agreedLeader() *host {
	for _, h := range c.servers {
		differs := func(other *host) bool { return other.running() && other.agent().Leader() != h.agent().Addr() }
		if h.running() && !slices.ContainsFunc(c.servers, differs) {
			return h
		}
	}
	return nil
}

func (c *cluster) leader() (h *host) {
	c.t.Helper()
	c.within(usual, func() error { h = c.agreedLeader(); return expect(h != nil, "no leader") })
	return h
}

func (c *cluster) follower() *host { return c.next(c.leader()) }

func (c *cluster) next(server *host) *host {
	return c.servers[(slices.Index(c.servers, server)+1)%len(c.servers)]
}

// allVote holds if raft has exactly the servers, as voters under their present names and addresses.
func (c *cluster) allVote() error {
	leader := c.agreedLeader()
	if leader == nil {
		return errors.New("no leader")
	}
	peers, _, err := leader.agent().RaftConfiguration(c.t.Context())
	got := plain.Each(peers, func(p berth.Server) string { return fmt.Sprintln(p.Node, p.ID, p.Address, p.Voter) })
	want := plain.Each(c.servers, func(h *host) string { return fmt.Sprintln(h.name(), h.agent().ID(), h.agent().Addr(), true) })
	slices.Sort(got)
	slices.Sort(want)
	return errors.Join(err, expect(slices.Equal(got, want), "raft has %q, want %q", got, want))
}

// whole holds if all servers vote and have one state, and all hosts are healthy and know each other.
func (c *cluster) whole() error {
	if err := c.allVote(); err != nil {
		return err
	}
	var errs []error
	for _, h := range c.hosts() {
		for _, other := range c.hosts() {
			names := []string{other.name()}
			if slices.Contains(c.servers, h) && slices.Contains(c.servers, other) {
				names = append(names, other.name()+".dc1")
			}
			for _, name := range names {
				if m := h.member(name); m.Status != berth.MemberAlive || m.Addr != other.ip {
					return fmt.Errorf("%s has %s as %v at %s", h.label, name, m.Status, m.Addr)
				}
			}
		}
		errs = append(errs, h.healthy())
	}
	health, err := c.leader().agent().AutopilotHealth()
	states := plain.Each(c.servers, func(h *host) string { return fmt.Sprintln(h.agent().StateHash()) })
	return errors.Join(append(errs, err, expect(health.Healthy, "autopilot: %+v", health),
		expect(len(slices.Compact(states)) == 1, "the servers' states differ"))...)
}

// allHold waits for a whole cluster in which each server has n keys below a prefix.
func (c *cluster) allHold(prefix string, n int) {
	c.t.Helper()
	c.within(usual, c.whole, c.servers[0].writes())
	each(c.servers, func(h *host) { c.now(h.holds(prefix, n)) })
}
