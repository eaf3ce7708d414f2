package daemon_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
)

var rackEnds = map[string]func(*host){"power cut": (*host).powerOff, "agents killed": (*host).kill}

// timesToBackUp gives each host of a rack an instance of db, whose backup so takes over when the last of them has failed.
func (c *cluster) timesToBackUp(size, hosts, rounds int, end func(*host)) []time.Duration {
	rack := c.startRack(size, hosts)
	spare := c.clients[size]
	each(rack, func(h *host) { h.deploy("db") })
	spare.deploy("db", `"Meta":{"dns_backup":"true"}`)
	return c.timesUntil(func(h *host) condition { return h.resolves("db.service", spare.ip) }, rounds, end, rack)
}

func TestBackup_OfARackTakesOverWithinAMedianOfTenSeconds(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, rackEnds, func(c *cluster, end func(*host)) {
		took := c.timesToBackUp(8, 12, 5, end)
		testutil.NoError(c.t, expect(took[len(took)/2] <= 10*time.Second, "it took %v", took))
	})
}

// Nobody is left to share the leader's opinion. The catalog, and so each session, still waits for gossip.
func TestBackup_OnTheLastHostTakesOverBeforeTheCatalogKnows(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startCertified(8)
		server := c.servers[0]
		each(c.clients, func(h *host) { h.deploy("db") })
		server.deploy("db", `"Meta":{"dns_backup":"true"}`)
		each(c.clients, (*host).powerOff)
		c.within(10*time.Second, server.resolves("db.service", server.ip))
		time.Sleep(time.Second)
		each(c.clients, func(h *host) {
			c.now(server.sees(h.name(), berth.MemberAlive), server.mentions("/v1/health/service/db?passing", h.ip, true))
		})
	})
}

func TestBackup_DoesNotReplaceALivingHost(t *testing.T) {
	simulateEach(t, map[string]func(c *cluster, a *host){
		"that only the leader misses":       func(c *cluster, a *host) { c.cut(a, c.servers...) },
		"that the leader and a client miss": func(c *cluster, a *host) { c.cut(a, c.servers[0], c.clients[1]) },
		"whose new firewall blocks TCP": func(c *cluster, a *host) {
			for _, h := range c.hosts() {
				c.sim.Net.Impair(h.addr(), a.addr(), memnet.Link{NoConnect: true})
			}
		},
	}, func(c *cluster, fault func(*cluster, *host)) {
		a, b := c.startServices(5)
		each(c.hosts(), func(h *host) { c.always(h.resolves("db.service", a.ip)) })
		fault(c, a)
		c.within(10*time.Minute, c.servers[0].resolves("web.service", b.ip))
		time.Sleep(time.Minute)
	})
}

// TestFigures_Backups prints rows of docs/reference/speed.md.
func TestFigures_Backups(t *testing.T) {
	if os.Getenv("BERTH_FIGURES") == "" {
		t.Skip("set BERTH_FIGURES=1")
	}
	for _, n := range [][2]int{{1, 3}, {1, 12}, {1, 100}, {8, 12}, {30, 100}} {
		t.Run(fmt.Sprint("hosts=", n[0], "of", n[1]), func(t *testing.T) {
			simulateEach(t, rackEnds, func(c *cluster, end func(*host)) {
				took := c.timesToBackUp(n[0], n[1], min(15, 150/n[0]), end)
				c.t.Logf("the backup is in DNS after: median %v, worst %v", took[len(took)/2], took[len(took)-1])
			})
		})
	}
}
