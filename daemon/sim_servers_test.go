package daemon_test

import (
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// serving registers web on a host, which must resolve it from now on.
func (c *cluster) serving(h *host) {
	h.deploy("web")
	c.within(usual, h.resolves("web.service", h.ip))
	c.always(h.resolves("web.service", h.ip))
}

var eitherRole = map[string]func(*cluster) *host{"leader": (*cluster).leader, "follower": (*cluster).follower}

func TestPromise_ThreeServersFormWithin2s(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.prepare(3, 0)
		each(c.servers, (*host).start)
		c.within(2*time.Second, c.servers[2].writes(), c.allVote)
	})
}

func TestPromise_LeaderKilled_WritesWithin2500ms(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.start(3, 1)
		client := c.clients[0]
		c.serving(client)
		c.always(func() error { _, err := client.get("/v1/health/service/web?stale"); return err })
		check := c.keepWriting(client)
		for range 10 {
			leader := c.leader()
			leader.kill()
			c.within(2500*time.Millisecond, client.writes())
			leader.start()
			c.within(usual, c.whole)
		}
		_ = check() // a write that was under way may fail
	})
}

func TestPromise_LeaderStops_HandsOverWithin3s(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.start(3, 1)
		check := c.keepWriting(c.clients[0])
		for range 4 {
			leader := c.leader()
			c.within(3*time.Second, func() error { leader.stop(); return nil })
			leader.start()
			c.within(usual, c.whole)
		}
		if err := check(); err != nil && strings.Contains(err.Error(), "went away") {
			c.t.Error(err)
		}
	})
}

func TestPromise_AllServersGone_DNSGoesOn(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.start(3, 1)
		client := c.clients[0]
		c.serving(client)
		c.leader().kill()
		c.within(usual, client.writes())
		each(c.servers, (*host).kill)
		c.within(2*time.Second, func() error { client.deploy("queued"); return nil })

		lastContact := func() int {
			w := httptest.NewRecorder()
			client.agent().API.ServeHTTP(w, httptest.NewRequest("GET", "http://localhost/v1/health/service/web?stale", nil))
			ms, err := strconv.Atoi(w.Header().Get("X-Consul-LastContact"))
			testutil.NoError(c.t, err)
			return ms
		}
		before := lastContact()
		time.Sleep(3 * time.Second)
		testutil.Equal(c.t, lastContact()-before, 3000)

		each(c.servers, (*host).start)
		c.within(usual, c.servers[0].resolves("queued.service", client.ip), c.whole)
	})
}

func TestPromise_TwoServersOneLeavesAndReturns(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, eitherRole, func(c *cluster, pick func(*cluster) *host) {
		c.start(2, 0)
		c.servers[0].writeKeys("before", 3)
		for _, afterwards := range []func(*host){(*host).kill, (*host).wipe} {
			goes := pick(c)
			stays := c.next(goes)
			testutil.NoError(c.t, goes.put("/v1/agent/leave", ""))
			c.now(stays.sees(goes.name(), berth.MemberLeft), stays.writes())
			testutil.NoError(c.t, <-goes.exit)
			afterwards(goes)
			goes.start()
			c.allHold("before", 3)
			for _, h := range c.servers {
				files, _ := filepath.Glob(filepath.Join(h.dir, "raft", "peers.*"))
				testutil.Equal(c.t, files, []string(nil))
			}
		}
	})
}

func TestPromise_DataDirWiped_ServicesBackWithinOneSync(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, eitherRole, func(c *cluster, pick func(*cluster) *host) {
		c.start(3, 1)
		client := c.clients[0]
		c.serving(client)
		client.writeKeys("kept", 1)
		for _, status := range []berth.MemberStatus{berth.MemberAlive, berth.MemberFailed} {
			h := pick(c)
			h.set(settings{"services": []settings{{"name": "on-" + h.name(), "port": 80}}})
			h.wipe()
			c.within(usual, client.sees(h.name(), status))
			h.start()
			c.within(time.Minute, func() error {
				node, _ := client.agent().View().Node(h.name())
				return expect(node != nil && node.ID == h.agent().ID(), "the catalog has %+v", node)
			}, client.resolves("on-"+h.name()+".service", h.ip), client.resolves("consul.service", ips(c.servers...)...))
			c.allHold("kept", 1)
			c.now(h.resolves("web.service", client.ip))

			complaints := func() int { return len(c.sim.Logged("reserved by node")) + len(c.sim.Logged("another node ID")) }
			before := complaints()
			time.Sleep(3 * time.Second)
			testutil.Equal(c.t, complaints(), before)
		}
	})
}

func TestPromise_ServerNewIP(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, eitherRole, func(c *cluster, pick func(*cluster) *host) {
		c.start(3, 1)
		check := c.keepWriting(c.clients[0])
		h := pick(c)
		h.move()
		h.start()
		c.within(usual, c.allVote, h.writes())
		_ = check() // a write that was under way may fail
		c.within(2*usual, c.whole)
	})
}

// publish registers an external service.
func (h *host) publish(service string) {
	h.mustPut("/v1/catalog/register", fmt.Sprintf(`{"Node":"ext","Address":%q,"Service":{"Service":%q}}`, externalIP, service))
}

// pin makes the replica of a client follow one of three servers.
func (c *cluster) pin(client, server *host) {
	client.kill()
	c.cut(client, c.next(server), c.next(c.next(server)))
	server.publish("pinned")
	client.start()
	c.within(usual, client.resolves("pinned.service", externalIP))
	c.heal()
	c.within(usual, c.whole)
}

func TestPromise_StaleServer_ClientsSwitchWithin5s(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, map[string]bool{"host certificates": true, "a gossip key": false}, func(c *cluster, certified bool) {
		c.prepare(3, 1)
		if certified {
			c.certify()
		}
		each(c.hosts(), (*host).start)
		c.within(usual, c.whole)
		client, leader, stale := c.clients[0], c.leader(), c.follower()
		c.pin(client, stale)
		c.cut(stale, c.servers...)
		leader.publish("new")
		c.within(5*time.Second, client.resolves("new.service", externalIP))
		c.within(usual, client.healthy, stale.unhealthy())
	})
}

func TestPromise_LeaderUnreachable_ClientUsesAFollower(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.start(3, 1)
		client, leader := c.clients[0], c.leader()
		c.pin(client, leader)
		client.writeKeys("before", 1)
		c.cut(client, leader)
		leader.publish("new")
		c.within(5*time.Second, client.resolves("new.service", externalIP))
		client.deploy("web")
		reads := func() error { _, err := client.get("/v1/kv/before/0?consistent"); return err }
		c.within(usual, client.writes(), reads, leader.resolves("web.service", client.ip), client.healthy)
	})
}
