//go:build fault

package fault

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestFigure_ThreeServersForm(t *testing.T) {
	figures(t)
	c := newCluster(t, options{servers: 3, stopped: true})
	meter := measureStalls()
	began := time.Now()
	for _, h := range c.servers {
		h.Start()
	}
	c.waitLeader("dc1", 20*time.Second)
	c.write(c.servers[2], "first")
	c.eventually(10*time.Second, func() error {
		all, err := c.servers[0].raft()
		if err == nil && len(all) != 3 {
			err = fmt.Errorf("raft has %d servers", len(all))
		}
		return err
	})
	took, stalled := time.Since(began), meter.end()
	t.Logf("three servers formed a cluster and took a write in %v (stalls of this machine: %v)", took, stalled)
}

func TestFigure_LeaderKilled(t *testing.T) {
	figures(t)
	c := newCluster(t, options{servers: 3, clients: 1})
	client := c.clients[0]
	testutil.NoError(t, client.register("web", "web", 80))
	c.eventually(patience(5*time.Second), func() error { return client.resolves("web.service.consul", 1) })
	dns := client.streamDNS(t, "web.service.consul")
	acks := startWriters(t, "acked", client, client)
	var worst time.Duration
	for round := range 10 {
		c.waitVoters(3, patience(30*time.Second))
		lead := c.waitLeader("dc1", patience(10*time.Second))
		meter := measureStalls()
		began := time.Now()
		lead.Kill()
		c.eventually(20*time.Second, func() error { return client.put(fmt.Sprintf("/v1/kv/round/%d", round), "x") })
		took := time.Since(began)
		stalled := meter.end()
		t.Logf("%s killed: next write accepted after %v (stalls of this machine: %v)", lead.name, took.Round(time.Millisecond), stalled.Round(time.Millisecond))
		worst = max(worst, took)
		if _, err := client.passing("web"); err != nil {
			t.Errorf("a stale read failed: %v", err)
		}
		lead.Start()
	}
	t.Logf("worst of 10: %v", worst)
	c.waitVoters(3, patience(30*time.Second))
	dns.withoutGap(t)
	acks.present(t, client, "acked")
	c.agree(patience(10 * time.Second))
}

func TestFigure_AllServersGone(t *testing.T) {
	figures(t)
	c := newCluster(t, options{servers: 3, clients: 1})
	client := c.clients[0]
	testutil.NoError(t, client.register("web", "web", 80))
	c.eventually(patience(5*time.Second), func() error { return client.resolves("web.service.consul", 1) })
	dns := client.streamDNS(t, "web.service.consul")

	lead := c.waitLeader("dc1", 5*time.Second)
	lead.Kill()
	c.eventually(patience(10*time.Second), func() error { return client.put("/v1/kv/a", "x") })
	for _, h := range c.servers {
		h.Kill()
	}
	began := time.Now()
	testutil.NoError(t, client.register("queued", "queued", 81))
	t.Logf("a registration without servers is accepted after %v", time.Since(began).Round(time.Millisecond))
	before := client.lastContact(t)
	c.eventually(patience(15*time.Second), func() error {
		if now := client.lastContact(t); now < before+3*time.Second {
			return fmt.Errorf("LastContact %v, before %v", now, before)
		}
		return nil
	})

	began = time.Now()
	for _, h := range c.servers {
		h.Start()
	}
	c.waitLeader("dc1", patience(20*time.Second))
	c.eventually(patience(30*time.Second), func() error { return c.servers[0].resolves("queued.service.consul", 1) })
	t.Logf("servers back: the queued registration is in their catalog %v after their start", time.Since(began).Round(time.Millisecond))
	c.waitVoters(3, patience(30*time.Second))
	dns.withoutGap(t)
	c.agree(patience(10 * time.Second))
}

// lastContact is what a stale read says about its age.
func (h *host) lastContact(t testing.TB) time.Duration {
	t.Helper()
	_, head, err := h.do(t.Context(), http.MethodGet, "/v1/health/service/web?stale", "")
	testutil.NoError(t, err)
	var ms int64
	_, err = fmt.Sscan(head.Get("X-Consul-LastContact"), &ms)
	testutil.NoError(t, err)
	return time.Duration(ms) * time.Millisecond
}

// follower is a server that does not lead.
func (c *Cluster) follower() *host {
	c.t.Helper()
	lead := c.waitLeader("dc1", patience(10*time.Second))
	return c.servers[(slices.Index(c.servers, lead)+1)%len(c.servers)]
}

// seesAll is an error until both pools of a server have all running hosts alive at their
// addresses, and no others alive.
func (h *host) seesAll(c *Cluster) error {
	for _, wan := range []bool{false, true} {
		all, err := h.members(wan)
		if err != nil {
			return err
		}
		for _, other := range c.hosts {
			name := other.name
			if wan {
				name += "." + other.dc
			}
			if !other.running() || wan && !other.server || !wan && other.dc != h.dc {
				continue
			}
			if m := all[name]; m.Status != memberAlive || m.Addr != other.addr() {
				return fmt.Errorf("%s (wan %v) has %s at %s with status %d", h.name, wan, name, m.Addr, m.Status)
			}
		}
	}
	return nil
}

// quietFor fails the test when a host logs one of the words within d.
func quietFor(t testing.TB, d time.Duration, hosts []*host, words ...string) {
	t.Helper()
	count := func() map[string]int {
		n := map[string]int{}
		for _, h := range hosts {
			for _, w := range words {
				n[h.name+": "+w] = len(h.linesWith(w))
			}
		}
		return n
	}
	before := count()
	time.Sleep(d)
	for what, n := range count() {
		if n > before[what] {
			t.Errorf("%s: said %d times more in %v", what, n-before[what], d)
		}
	}
}

func TestStop_LeaderHandsOver_NoWriteIsLost(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3, clients: 3})
	acks := startWriters(t, "acked", c.clients...)
	var worst time.Duration // stall
	for range 4 {
		c.waitVoters(3, patience(30*time.Second))
		lead := c.waitLeader("dc1", patience(10*time.Second))
		meter := measureStalls()
		began := time.Now()
		lead.Stop()
		took, stalled := time.Since(began), meter.end()
		worst = max(worst, stalled)
		t.Logf("the leader %s ended %v after SIGTERM (stalls of this machine: %v)", lead.name, took.Round(time.Millisecond), stalled.Round(time.Millisecond))
		lead.Start()
	}
	acks.present(t, c.clients[0], "acked")
	for err, n := range acks.failed {
		if strings.Contains(err, "went away") && worst < time.Second { // a server that stops gives a write 2 s
			t.Errorf("%d writes failed since a server stopped in order: %s", n, err)
		}
	}
}
