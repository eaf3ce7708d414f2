package daemon_test

import (
	"os"
	"path/filepath"
	"testing"

	"berth"
	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

// startAlone starts a server as the package does, with a service named after the host.
func (c *cluster) startAlone(h *host) {
	c.t.Helper()
	h.set(settings{"bootstrap_expect": 1, "retry_join": []string{}})
	h.start()
	h.deploy("on-" + h.name())
	c.within(usual, h.healthy, h.resolvesServiceOf(h))
}

func (h *host) resolvesServiceOf(other *host) condition {
	return h.resolves("on-"+other.name()+".service", other.ip)
}

// restartJoined changes the configuration as the shipped berth.yaml says.
func (c *cluster) restartJoined(h *host) {
	if h.running() {
		h.stop()
	}
	h.set(settings{"bootstrap_expect": len(c.servers), "retry_join": ips(c.servers...)})
	h.start()
}

func (c *cluster) resolveEachOther() {
	for _, h := range c.servers {
		each(c.servers, func(other *host) { c.within(usual, h.resolvesServiceOf(other)) })
	}
}

func TestGrow_LoneServersBecomeOneCluster(t *testing.T) {
	type variant struct {
		keysAt, keys int
		stopAll      bool
	}
	simulateEach(t, map[string]variant{
		"keys on the first":         {keys: 20},
		"keys on the last to start": {keys: 20, keysAt: 2, stopAll: true},
		"no keys":                   {},
	}, func(c *cluster, v variant) {
		c.prepare(3, 0)
		each(c.servers, c.startAlone)
		c.servers[v.keysAt].writeKeys("app", v.keys)
		if v.stopAll {
			each(c.servers, (*host).stop)
		}
		for i, h := range c.servers {
			if c.restartJoined(h); i == 1 && v.stopAll {
				c.within(usual, h.unhealthy("2 of 3"))
			}
		}
		c.allHold("app", v.keys)
		c.resolveEachOther()
		aside := 0
		for _, h := range c.servers {
			files, _ := filepath.Glob(filepath.Join(h.dir, "raft.before-join-*", "record"))
			aside += len(files)
		}
		testutil.Equal(c.t, aside, 2)
	})
}

func TestGrow_TwoWithDataKeepIt(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.prepare(3, 1)
		a, b, client := c.servers[0], c.servers[1], c.clients[0]
		each(c.servers, c.startAlone)
		client.set(settings{"retry_join": ips(a)})
		client.start()
		c.within(usual, client.healthy)
		client.writeKeys("app", 20)
		b.writeKeys("other", 5)
		each(c.servers, c.restartJoined)
		for _, h := range []*host{a, b} {
			c.within(usual, h.unhealthy("cluster conflict", "s1 (cluster", "s2 (cluster", "keys", "berth kv export"))
			testutil.NoError(c.t, expect(h.logged("cluster conflict", "berth kv export") != nil, "%s logs no conflict", h.label))
		}
		client.stop()
		client.start()
		c.within(usual, client.unhealthy("cluster conflict"))
		client.writeKeys("app", 30)
		b.writeKeys("other", 6)
		c.within(usual, a.holds("app", 30), a.holds("other", 0), b.holds("other", 6), b.holds("app", 0))

		b.stop() // the remedy
		testutil.NoError(c.t, os.RemoveAll(filepath.Join(b.dir, "raft")))
		b.start()
		c.allHold("app", 30)
		c.resolveEachOther()
	})
}

func TestGrow_ReplacementFromThePackage(t *testing.T) {
	type variant struct{ sameID, byHand bool }
	simulateEach(t, map[string]variant{
		"new node ID": {}, "same node ID": {sameID: true}, "berth join": {byHand: true},
	}, func(c *cluster, v variant) {
		c.start(3, 0)
		first, h := c.servers[0], c.servers[2]
		first.writeKeys("app", 20)
		if v.sameID {
			h.set(settings{"node_id": h.agent().ID()})
		}
		h.wipe()
		c.cut(h, c.servers...)
		c.startAlone(h)
		c.heal()
		if v.byHand {
			h.mustPut("/v1/agent/join/"+first.ip, "")
		} else {
			c.restartJoined(h)
		}
		c.allHold("app", 20)
		c.within(usual, first.resolvesServiceOf(h))
	})
}

// The old cluster still knows a client that was killed, and the client knows it. That must not connect the two clusters.
func TestGrow_ClientMovesToAnotherCluster(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.prepare(2, 1)
		from, to, h := c.servers[0], c.servers[1], c.clients[0]
		each(c.servers, c.startAlone)
		from.writeKeys("app", 50) // a higher index than the other cluster has
		h.set(settings{"retry_join": ips(from)})
		h.start()
		h.deploy("web")
		c.within(usual, from.resolves("web.service", h.ip))
		h.restart() // serf writes its file at the latest now
		c.within(usual, h.healthy)

		h.set(settings{"retry_join": ips(to)})
		for range 2 {
			h.kill()
			h.start()
			c.within(usual, h.resolvesServiceOf(to), to.resolves("web.service", h.ip))
			c.now(h.resolves("on-s1.service"))
			c.within(usual, from.sees("c1", berth.MemberFailed))
			if err := from.put("/v1/agent/join/"+h.ip, ""); !client.HasStatus(err, 500) { // as serf does with failed members
				c.t.Errorf("the former cluster's join ends with %v", err)
			}
		}
		for at, stranger := range map[*host]string{from: "s2", to: "s1", h: "s1"} {
			c.within(usual, at.healthy)
			c.now(at.sees(stranger, berth.MemberNone))
		}
	})
}
