package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/join/hostcert"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// heardWithin is how long a change may take to reach another host without a leader.
const heardWithin = 3 * time.Second

// certify gives the prepared hosts their certificates, as `berth init` and its join lines do.
func (c *cluster) certify() {
	roster, err := hostcert.NewRoster([]string{gossipKey})
	testutil.NoError(c.t, err)
	keys := map[*host]hostcert.Key{}
	identity := func(h *host) hostcert.Identity {
		return hostcert.Identity{Node: h.name(), Datacenter: "dc1", Server: h.settings["server"] == true}
	}
	for _, h := range c.hosts() {
		keys[h] = hostcert.NewKey()
		testutil.NoError(c.t, roster.List(hostcert.Host{Identity: identity(h), Key: keys[h].Public()}, false))
	}
	for _, h := range c.hosts() {
		own := hostcert.Credentials{Key: keys[h]}
		own.Grant, err = roster.Issue(identity(h), own.Key.Public())
		testutil.NoError(c.t, errors.Join(err, own.Save(h.dir)))
	}
}

// startCertified starts one server and its clients, and waits until their start is over.
func (c *cluster) startCertified(clients int) {
	c.t.Helper()
	c.prepare(1, clients)
	c.certify()
	each(c.hosts(), (*host).start)
	c.within(usual, c.whole)
	time.Sleep(10 * time.Second)
}

func (h *host) live() *store.Live { return store.LiveOf(h.agent().Store) }

func (h *host) remove(service string) {
	h.c.t.Helper()
	testutil.NoError(h.c.t, h.put("/v1/agent/service/deregister/"+service, ""))
}

func (h *host) drain(service string, on bool) {
	h.c.t.Helper()
	testutil.NoError(h.c.t, h.put(fmt.Sprint("/v1/agent/service/maintenance/", service, "?enable=", on), ""))
}

// exchangesNothing holds if the host's DNS has the replica alone.
func (h *host) exchangesNothing() error {
	return expect(!h.live().Exchanging(), "%s still lays instances over its replica", h.label)
}

// outages are the ways in which the client a comes to be without a leader.
var outages = map[string]func(c *cluster, a *host) (end func()){
	"the server loses power": func(c *cluster, _ *host) func() { c.servers[0].powerOff(); return c.servers[0].start },
	"the server is killed":   func(c *cluster, _ *host) func() { c.servers[0].kill(); return c.servers[0].start },
	"one client is cut off":  func(c *cluster, a *host) func() { c.cut(a, c.servers...); return c.heal },
}

func TestOutage_ChangesReachTheNeighbours(t *testing.T) {
	simulateEach(t, outages, func(c *cluster, begin func(*cluster, *host) func()) {
		c.startCertified(2)
		a, b := c.clients[0], c.clients[1]
		for _, h := range c.clients {
			h.deploy("old-" + h.name())
			h.deploy("web")
		}
		a.deploy("db", `"Check":{"TTL":"1h","Status":"passing"}`)
		b.deploy("db", `"Meta":{"dns_backup":"true"}`)
		c.within(usual, b.resolves("db.service", a.ip), a.resolves("web.service", a.ip, b.ip), a.exchangesNothing, b.exchangesNothing)

		end := begin(c, a)
		var final []condition
		for _, pair := range [][2]*host{{a, b}, {b, a}} {
			h, other := pair[0], pair[1]
			h.remove("old-" + h.name())
			h.deploy("new-" + h.name())
			changed := []condition{other.resolves("old-" + h.name() + ".service"), other.resolves("new-"+h.name()+".service", h.ip)}
			c.within(heardWithin, changed...)
			final = append(final, changed...)
		}
		testutil.NoError(c.t, a.put("/v1/agent/check/fail/service:db", ""))
		a.drain("web", true)
		final = append(final, b.resolves("db.service", b.ip), b.resolves("web.service", b.ip), a.resolves("web.service", b.ip))
		c.within(heardWithin, final...)

		for _, holds := range final {
			c.always(holds)
		}
		time.Sleep(time.Minute)
		end()
		c.within(usual, c.whole, a.exchangesNothing, b.exchangesNothing, c.servers[0].exchangesNothing)
	})
}

func TestOutage_IsNotABusyHost(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startCertified(2)
		each(c.hosts(), func(h *host) { c.always(h.exchangesNothing) })
		for i := range 100 {
			c.clients[0].deploy(fmt.Sprint("web-", i))
			time.Sleep(100 * time.Millisecond)
		}
	})
}

// Its replica stays current, so only the wait of its own change shows the outage.
func TestOutage_OfAHostsWritesAlone(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startCertified(2)
		a, b := c.clients[0], c.clients[1]
		c.sim.Net.Impair(a.addr(), c.servers[0].addr(), memnet.Link{Delay: 2900 * time.Millisecond})
		began := time.Now()
		a.deploy("web")
		c.within(2500*time.Millisecond-time.Since(began), b.resolves("web.service", a.ip))
	})
}

func TestOutage_TheAPIKeepsItsConsistency(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startCertified(2)
		a, b := c.clients[0], c.clients[1]
		c.servers[0].powerOff()
		a.deploy("web")
		c.within(heardWithin, b.resolves("web.service", a.ip))
		stale, err := b.get("/v1/health/service/web?stale")
		testutil.NoError(c.t, err)
		testutil.Equal(c.t, strings.TrimSpace(stale), "[]")
		live, err := b.get("/v1/health/service/web?live")
		testutil.NoError(c.t, errors.Join(err, expect(strings.Contains(live, a.ip), "a live read returns %s", live)))
		_, err = b.get("/v1/health/service/web")
		testutil.Equal(c.t, client.HasStatus(err, 500), true)
	})
}

func TestOutage_ADrainIsKnownToBeComplete(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, outages, func(c *cluster, begin func(*cluster, *host) func()) {
		c.startCertified(2)
		a, b := c.clients[0], c.clients[1]
		begin(c, a)
		b.deploy("web")
		givenOutBy := func(want string) condition {
			return func() error {
				u, err := client.InProcess(b.agent().API).Live().Health().Undrained(context.Background(), "web")
				var got []string
				for _, in := range u.Instances {
					got = append(got, in.Agents...)
				}
				return errors.Join(err, expect(strings.HasPrefix(strings.Join(got, " "), want) && (want == "") == (got == nil) && len(u.Silent) == 0,
					"the instance is undrained at %q, and %q are silent; want %q", got, u.Silent, want))
			}
		}
		c.within(heardWithin, a.resolves("web.service", b.ip))
		c.within(15*time.Second, givenOutBy("c1 c2"))
		b.drain("web", true)
		c.within(heardWithin, givenOutBy(""))
		c.now(a.resolves("web.service"))
	})
}

func TestOutage_AHostReturns(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, map[string]func(c *cluster, h *host){
		"from a restart":   func(c *cluster, h *host) { c.servers[0].powerOff(); time.Sleep(time.Minute); h.restart(); h.kill() },
		"from a power cut": func(c *cluster, h *host) { c.servers[0].powerOff(); h.powerOff(); time.Sleep(time.Minute) },
		"from a shutdown": func(c *cluster, h *host) {
			c.servers[0].powerOff()
			time.Sleep(10 * time.Second)
			h.stop()
			time.Sleep(time.Minute)
		},
		"that the leader had marked":  func(c *cluster, h *host) { h.powerOff(); time.Sleep(time.Minute); c.servers[0].powerOff() },
		"that the leader had removed": func(c *cluster, h *host) { h.stop(); time.Sleep(time.Minute); c.servers[0].powerOff() },
	}, func(c *cluster, lose func(*cluster, *host)) {
		c.startCertified(2)
		a, b := c.clients[0], c.clients[1]
		a.deploy("web")
		b.deploy("web", `"Meta":{"dns_backup":"true"}`)
		b.deploy("old")
		c.within(usual, b.resolves("web.service", a.ip), a.resolves("old.service", b.ip))
		time.Sleep(10 * time.Second) // the replica is on the disk
		lose(c, a)
		b.remove("old")
		b.deploy("new")
		time.Sleep(5 * time.Second)

		a.start()
		c.now(a.resolves("old.service"), a.resolves("new.service", b.ip)) // its very first responses
		a.deploy("other")
		c.within(heardWithin, b.resolves("other.service", a.ip), b.resolves("web.service", a.ip))
		c.always(b.resolves("web.service", a.ip))
		time.Sleep(time.Minute)
	})
}

func TestOutage_ARestartForgetsNothing(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, map[string]func(*host){"restart": (*host).restart, "crash": func(h *host) { h.kill(); h.start() }},
		func(c *cluster, restart func(*host)) {
			c.startCertified(2)
			server, a, b := c.servers[0], c.clients[0], c.clients[1]
			a.deploy("old")
			c.within(usual, b.resolves("old.service", a.ip))
			server.powerOff()
			a.remove("old")
			a.deploy("new")
			time.Sleep(heardWithin)
			a.kill()
			restart(b)
			stop := c.always(func() error { return errors.Join(b.resolves("old.service")(), b.resolves("new.service", a.ip)()) })
			time.Sleep(time.Minute)
			a.start()
			server.start()
			c.within(usual, c.whole, b.exchangesNothing)
			stop()

			a.remove("new")
			c.within(usual, b.resolves("new.service"))
			time.Sleep(heardWithin)
			a.kill()
			restart(b)
			c.now(b.resolves("new.service"))
		})
}

// The neighbour has had a leader all along.
func TestOutage_ACutOffHostRestarts(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.startCertified(2)
		a, b := c.clients[0], c.clients[1]
		a.deploy("old")
		c.within(usual, b.resolves("old.service", a.ip))
		c.cut(a, c.servers...)
		a.remove("old")
		c.within(heardWithin, b.resolves("old.service"))
		c.always(b.resolves("old.service"))
		time.Sleep(5 * time.Minute)
		c.now(b.mentions("/v1/health/service/old?live&consistent", a.ip, true)) // the leader's word
		a.kill()
		time.Sleep(2 * time.Second)
		a.start()
		time.Sleep(time.Minute)
	})
}

func TestOutage_CommandsDoNotWaitForFailedServers(t *testing.T) {
	simulateEach(t, outages, func(c *cluster, begin func(*cluster, *host) func()) {
		c.startCertified(2)
		a := c.clients[0]
		begin(c, a)
		time.Sleep(takeover)
		c.within(100*time.Millisecond, func() error {
			_, err := client.InProcess(a.agent().API).Live().Catalog().Datacenters(c.t.Context())
			return expect(errors.Is(err, client.ErrNoLeader), "the request ends with %v", err)
		}, a.mentions(problemsPath+"?live", "DNS has the present instances of all hosts that answer.", true))
		c.now(a.mentions(problemsPath, "berth recover", !c.servers[0].running()))
	})
}

func TestOutage_WithoutCertificatesNoHostSpeaks(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(1, 2)
		a, b := c.clients[0], c.clients[1]
		c.servers[0].kill()
		a.deploy("web")
		c.within(heardWithin, a.resolves("web.service", a.ip))
		time.Sleep(time.Minute)
		c.now(b.resolves("web.service"), b.mentions(problemsPath, "but c1, for which it has the last known ones", true))
	})
}

// The agent at c1's address has c1's name and the gossip key, but the certificate of c3.
func TestOutage_AHostSpeaksOnlyForItsOwnNode(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.startCertified(3)
		a, b, other := c.clients[0], c.clients[1], c.clients[2]
		c.servers[0].powerOff()
		a.kill()
		stolen, err := hostcert.Load(other.dir, nil)
		testutil.NoError(c.t, errors.Join(err, stolen.Save(a.dir)))
		a.start()
		a.deploy("web")
		other.deploy("own")
		time.Sleep(time.Minute)
		c.now(b.sees("c1", berth.MemberAlive), b.resolves("web.service"), b.resolves("own.service", other.ip))
	})
}

// TestFigures_Outage has as many hosts as docs/reference/failures.md#without-a-leader promises.
func TestFigures_Outage(t *testing.T) {
	if os.Getenv("BERTH_FIGURES") == "" {
		t.Skip("set BERTH_FIGURES=1")
	}
	simulate(t, func(c *cluster) {
		c.startCertified(127)
		c.servers[0].powerOff()
		began := time.Now()
		c.clients[0].deploy("web")
		each(c.clients, func(h *host) { c.within(heardWithin-time.Since(began), h.resolves("web.service", c.clients[0].ip)) })
		c.servers[0].start()
		each(c.hosts(), func(h *host) { c.within(usual, h.writes(), h.exchangesNothing) })
	})
}

func TestOutage_ReadsVersion1OfItsFile(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.prepare(1, 0)
		h := c.servers[0]
		fixture, err := os.ReadFile("testdata/other-hosts.json")
		testutil.NoError(c.t, errors.Join(err, os.WriteFile(datadir.Peers.In(h.dir).Path, fixture, 0o600)))
		h.start()
		hosts, _ := h.live().Hosts()
		testutil.Equal(c.t, hosts.Failed, []string{"s9"})
		c.within(usual, h.resolves("web.service", "127.251.1.3"))
	})
}
