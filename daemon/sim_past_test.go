package daemon_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// These tests give an agent stored knowledge that is older than what it has had, or than what the host has.

// deployThree registers the instances that withdrawThree takes out of DNS in different ways, and the service kept.
func (h *host) deployThree() {
	h.deploy("removed")
	h.deploy("drained")
	h.deploy("failing", `"Check":{"TTL":"1h","Status":"passing"}`)
	h.deploy("kept")
	each(h.c.hosts(), func(other *host) { h.c.within(usual, other.resolves("kept.service", h.ip)) })
	time.Sleep(2 * time.Second) // all have it on their disks
}

func (h *host) withdrawThree() {
	h.remove("removed")
	h.drain("drained", true)
	testutil.NoError(h.c.t, h.put("/v1/agent/check/fail/service:failing", ""))
	time.Sleep(heardWithin)
}

func (h *host) lacksThree() error {
	return errors.Join(h.resolves("removed.service")(), h.resolves("drained.service")(), h.resolves("failing.service")())
}

// startHolding starts a server and its clients with the hold of a new installation.
func (c *cluster) startHolding(clients int, certified bool) (server, a, b *host) {
	if c.prepare(1, clients); certified {
		c.certify()
	}
	each(c.hosts(), func(h *host) { h.set(settings{"dns_config": settings{"hold_last_healthy": "1m"}}); h.start() })
	c.within(usual, c.whole)
	time.Sleep(10 * time.Second)
	return c.servers[0], c.clients[0], c.clients[1]
}

// slowDown stretches the moments in which two hosts disagree.
func (c *cluster) slowDown(from, to *host) {
	c.sim.Net.Impair(from.addr(), to.addr(), memnet.Link{Delay: 100 * time.Millisecond})
}

var certificates = map[string]bool{"with certificates": true, "without": false}

// The catalog has what the host had before the outage, and nobody is left to correct it.
func TestPast_ADeadHostsLastWordOutlastsTheLeadersReturn(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		server, a, b := c.startHolding(3, true)
		late := c.clients[2]
		a.deployThree()
		server.powerOff()
		late.powerOff()
		a.withdrawThree()
		c.always(b.lacksThree)
		a.powerOff()
		time.Sleep(time.Minute)
		for _, h := range []*host{server, late} { // neither has heard the host
			h.start()
			c.always(h.lacksThree)
			c.within(10*time.Second, h.resolves("kept.service", a.ip), h.mentions("/v1/health/service/kept?passing", a.ip, false))
		}
		time.Sleep(3 * time.Minute)
		c.now(b.exchangesNothing)

		c.slowDown(a, server)
		a.start()
		each(c.hosts(), func(h *host) { c.within(10*time.Second, h.resolves("kept.service", a.ip)) })
		each(c.hosts(), func(h *host) { c.within(usual, h.hasReplicaAlone) })
	})
}

func (h *host) hasReplicaAlone() error {
	return expect(h.live().View().View == h.agent().View().View, "%s still lays instances over its replica", h.label)
}

// Nobody has heard these changes, and proxies that read the API must not get the instances either.
func TestPast_AFailedHostReturnsWithWhatItHasNow(t *testing.T) {
	simulateEach(t, map[string]bool{"from a power cut": true, "from a partition": false}, func(c *cluster, boots bool) {
		server, a, b := c.startHolding(2, false)
		a.deployThree()
		c.cut(a, c.hosts()...)
		a.withdrawThree()
		time.Sleep(90 * time.Second)
		c.always(b.lacksThree)
		c.always(server.mentions("/v1/health/service/removed?passing", a.ip, false))
		if boots {
			a.powerOff()
		}
		c.heal()
		c.slowDown(a, server)
		if boots {
			a.start()
		}
		c.within(usual, b.resolves("kept.service", a.ip), c.whole)
	})
}

func TestPast_AFailedHostReturnsWithoutALeader(t *testing.T) {
	simulate(t, func(c *cluster) {
		a, b := c.startServices(2)
		c.servers[0].powerOff()
		time.Sleep(heardWithin)
		c.cut(a, b)
		a.remove("web")
		a.powerOff()
		time.Sleep(time.Minute)
		c.always(b.resolves("web.service", b.ip))
		c.heal()
		c.sim.Net.Impair(a.addr(), b.addr(), memnet.Link{Delay: 400 * time.Millisecond})
		a.start()
		c.within(10*time.Second, b.resolves("db.service", a.ip))
		time.Sleep(5 * time.Second)
	})
}

// The replica gets a change after the host's last report, although the host has made it before.
func TestPast_ALateReplicaIsNotNewer(t *testing.T) {
	simulate(t, func(c *cluster) {
		server, a, b := c.startHolding(2, true)
		c.cut(b, server)
		a.deployThree()
		c.cut(a, server)
		a.withdrawThree()
		c.always(b.lacksThree)
		a.powerOff()
		c.heal()
		time.Sleep(2 * time.Minute)
	})
}

func TestPast_ARestoreBringsBackOnlyWhatNoAgentOwns(t *testing.T) {
	testutil.Long(t)
	prune := func(h *host) {
		h.stop()
		h.c.servers[0].mustPut("/v1/agent/force-leave/"+h.name()+"?prune", "")
		h.c.within(usual, h.c.clients[1].sees(h.name(), berth.MemberNone))
	}
	for name, end := range map[string]func(*host){"running": func(*host) {}, "dead": (*host).powerOff, "forgotten": prune} {
		t.Run(name, func(t *testing.T) {
			simulateEach(t, certificates, func(c *cluster, certified bool) {
				server, a, b := c.startHolding(2, certified)
				server.mustPut("/v1/catalog/register", `{"Node":"nas","Address":"`+externalIP+`","Service":{"Service":"nas"}}`)
				a.deployThree()
				backup, err := server.get("/v1/snapshot")
				testutil.NoError(c.t, err)
				server.mustPut("/v1/catalog/deregister", `{"Node":"nas"}`)
				a.withdrawThree()
				b.deploy("newer")
				end(a)
				time.Sleep(time.Second)
				c.slowDown(a, server)
				c.slowDown(b, server)
				for _, h := range c.hosts() {
					if h.running() {
						c.always(h.lacksThree)
						c.always(h.resolves("newer.service", b.ip))
					}
				}
				server.mustPut("/v1/snapshot", backup)
				c.within(heardWithin, b.resolves("nas.service", externalIP))
				if time.Sleep(20 * time.Second); !a.running() {
					a.start()
				}
				a.deploy("newest")
				c.within(15*time.Second, b.resolves("newest.service", a.ip), b.hasReplicaAlone, server.hasReplicaAlone)
			})
		})
	}
}

// The removal of a server replaces the gossip key and the authority.
func TestOutage_AHostThatHasMissedNewKeysIsStillHeard(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.prepare(3, 2)
		c.certify()
		each(c.hosts(), (*host).start)
		c.within(usual, c.whole)
		a, b := c.clients[0], c.clients[1]
		each(c.clients, func(h *host) { h.deploy("web") })
		time.Sleep(2 * time.Second)
		c.cut(a, c.servers...)
		_, err := store.NewRemover(c.leader().agent().Store).Remove(c.t.Context(), "", c.follower().name())
		testutil.NoError(c.t, err)
		for _, before := range []func(){func() {}, a.restart, b.restart} {
			before()
			time.Sleep(40 * time.Second)
			for _, h := range c.clients {
				h.deploy("new")
				c.within(heardWithin, a.resolves("new.service", h.ip), b.resolves("new.service", h.ip), h.resolves("web.service", a.ip, b.ip))
				h.remove("new")
			}
		}
	})
}

// The kernel goes on sending for a process that has ended.
func TestPast_ALateWriteUndoesNothing(t *testing.T) {
	simulate(t, func(c *cluster) {
		server, a, _ := c.startHolding(2, true)
		a.deploy("kept")
		mend := c.sim.Net.Impair(a.addr(), server.addr(), memnet.Link{Delay: time.Second})
		go func() { _ = a.put("/v1/agent/service/register", `{"Name":"removed"}`) }() // the agent does not live to respond
		time.Sleep(300 * time.Millisecond)
		a.kill()
		mend()
		a.start()
		a.remove("removed")
		c.always(server.mentions("/v1/health/service/removed", a.ip, false))
		time.Sleep(5 * time.Second)
	})
}

func TestPast_TheWitnessBootsAfterTheServer(t *testing.T) {
	simulate(t, func(c *cluster) {
		server, a, b := c.startHolding(2, true)
		a.deployThree()
		server.powerOff()
		a.withdrawThree()
		each(c.clients, (*host).powerOff)
		server.start()
		time.Sleep(40 * time.Second)
		b.start()
		c.within(12*time.Second, server.lacksThree)
	})
}

func TestPast_ARecoveryBringsNothingBack(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, map[string]bool{"by its own replica": false, "by a witness": true}, func(c *cluster, witness bool) {
		server, a, b := c.startHolding(3, true)
		a.deployThree()
		archive, err := server.get("/v1/snapshot")
		testutil.NoError(c.t, err)
		a.withdrawThree()
		each([]*host{server, a, b}, (*host).powerOff)
		if witness {
			testutil.NoError(c.t, os.Remove(filepath.Join(b.dir, "replica.snapshot")))
			c.always(c.clients[2].lacksThree)
		} else {
			c.clients[2].powerOff()
		}
		time.Sleep(30 * time.Second)

		backup, err := store.ReadBackup([]byte(archive))
		testutil.NoError(c.t, err)
		own, err := hostcert.Load(b.dir, nil)
		testutil.NoError(c.t, err)
		own, err = backup.Certify(b.name(), own, gossipKey)
		testutil.NoError(c.t, err)
		_, err = backup.Stage(b.dir)
		testutil.NoError(c.t, errors.Join(err, own.Save(b.dir)))
		b.set(settings{"server": true, "bootstrap_expect": 1})
		if b.start(); witness {
			c.within(15*time.Second, b.resolves("kept.service", a.ip), b.lacksThree)
		}
		c.always(b.lacksThree)
		c.within(usual, b.writes(), b.resolves("kept.service", a.ip))
		time.Sleep(30 * time.Second)
	})
}

func TestPast_AServerWaitsForNoWitnessThatHasFailed(t *testing.T) {
	simulate(t, func(c *cluster) {
		server, _, _ := c.startHolding(2, true)
		server.deploy("web")
		each(c.clients, (*host).powerOff)
		time.Sleep(time.Minute)
		server.restart()
		c.within(500*time.Millisecond, server.resolves("web.service", server.ip))
	})
}
