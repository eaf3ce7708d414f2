package daemon_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

// federate starts a server and a client in dc1, and returns the server of dc2.
func (c *cluster) federate(configure func(*host)) *host {
	c.prepare(1, 1)
	far := c.newHost("s1", "dc2")
	far.set(settings{"server": true, "bootstrap_expect": 1, "retry_join_wan": ips(c.servers...)})
	each(append(c.hosts(), far), func(h *host) { configure(h); h.start() })
	c.within(usual, c.clients[0].writes(), far.writes(), c.servers[0].sees("s1.dc2", berth.MemberAlive))
	return far
}

func TestFederation_FirstAnswerIsQuick(t *testing.T) {
	simulate(t, func(c *cluster) {
		far := c.federate(func(*host) {})
		far.deploy("far")
		c.within(usual, c.whole, far.resolves("far.service", far.ip))
		for _, h := range c.hosts() {
			c.within(time.Second, func() error { c.now(h.resolves("far.service.dc2", far.ip)); return nil })
		}
		far.kill()
		c.within(time.Minute, func() error {
			began := time.Now()
			_, err := c.clients[0].get("/v1/catalog/nodes?dc=dc2")
			took := time.Since(began)
			return expect(client.HasStatus(err, 500) && took <= time.Second, "a request to a dead datacenter: %v after %v", err, took)
		})
		c.now(c.clients[0].writes())
	})
}

func TestFederation_AClientReadsWithoutItsServers(t *testing.T) {
	const root, path = "00000000-0000-4000-8000-00000000aaaa", "/v1/health/service/web?dc=dc2&stale"
	simulate(t, func(c *cluster) {
		far := c.federate(func(h *host) {
			h.token = root
			h.set(settings{"primary_datacenter": "dc1", "acl": settings{
				"enabled": true, "default_policy": "deny", "dns": "all", "tokens": settings{"initial_management": root},
			}})
		})
		h := c.clients[0]
		far.deploy("web", `"Address":"192.0.2.1"`)
		c.within(usual, h.resolves("web.service.dc2", "192.0.2.1"), func() error {
			text, err := os.ReadFile(datadir.WANRoutes.In(h.dir).Path)
			return expect(err == nil && !strings.Contains(string(text), `"Pinned":""`), "no pinned route: %s %v", text, err)
		})
		byToken := func() (results []string) {
			for _, h.token = range []string{"", "00000000-0000-4000-8000-00000000dead", root} {
				entries, err := h.get(path)
				results = append(results, fmt.Sprint(strings.Count(entries, `"Checks"`), err))
			}
			return results
		}
		forwarded := byToken()
		testutil.Equal(c.t, []string{forwarded[0], forwarded[2]}, []string{"0 <nil>", "1 <nil>"})

		c.servers[0].powerOff()
		far.deploy("web", `"Address":"192.0.2.2"`)
		c.within(usual, h.resolves("web.service.dc2", "192.0.2.2"))
		testutil.Equal(c.t, byToken(), forwarded)

		refused := func() error {
			_, err := h.get(path)
			return expect(strings.Contains(fmt.Sprint(err), "can reach "+far.ip+":8300"), "the error names no remedy: %v", err)
		}
		c.cut(h, far)
		h.restart()
		c.within(usual, refused)
		c.heal()
		c.within(usual, h.resolves("web.service.dc2", "192.0.2.2"))

		// An empty cluster at the same address must not pass for dc2.
		far.wipe()
		far.start()
		c.within(usual, func() error { return expect(far.agent().Leader() != "", "dc2 has no leader") })
		c.now(refused)
	})
}
