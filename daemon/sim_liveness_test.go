package daemon_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
)

// gives holds if a name is not empty, and has the addresses of n of these hosts.
func (h *host) gives(name string, n int, of []*host) condition {
	addrs := ips(of...)
	return func() error {
		r, err := h.agent().Resolve(h.c.t.Context(), name+".consul")
		has := slices.DeleteFunc(slices.Clone(r.Answers), func(a berth.DNSRecord) bool { return !slices.Contains(addrs, a.Data) })
		return errors.Join(err, expect(len(has) == n && len(r.Answers) > 0, "%s at %s is %s %v", name, h.label, r.Status, r.Answers))
	}
}

// startServices starts a cluster in which the first two clients have web, and db with its backup on the second.
func (c *cluster) startServices(clients int) (a, b *host) {
	c.t.Helper()
	c.startCertified(clients)
	a, b = c.clients[0], c.clients[1]
	for _, service := range []string{"web", "db", "only"} {
		a.deploy(service)
	}
	b.deploy("web")
	b.deploy("db", `"Meta":{"dns_backup":"true"}`)
	for _, h := range c.hosts() {
		c.within(usual, h.resolves("web.service", a.ip, b.ip), h.resolves("db.service", a.ip), h.resolves("only.service", a.ip))
	}
	time.Sleep(time.Second)
	return a, b
}

// timesToOmit powers hosts off together, several times. It returns how long each other host still gave any out, sorted.
func (c *cluster) timesToOmit(rounds int, rack ...*host) []time.Duration {
	return c.timesUntil(func(h *host) condition { return h.gives("web.service", 0, rack) }, rounds, (*host).powerOff, rack)
}

// timesUntil ends hosts together, several times. It returns how long a condition took to hold at each other host, sorted.
func (c *cluster) timesUntil(holds func(*host) condition, rounds int, end func(*host), rack []*host) (took []time.Duration) {
	others := slices.DeleteFunc(c.hosts(), func(h *host) bool { return slices.Contains(rack, h) })
	for round := range rounds {
		time.Sleep(10*time.Second + time.Duration(round)*137*time.Millisecond) // at different moments of gossip's rounds
		each(rack, end)
		for began, waiting := time.Now(), slices.Clone(others); len(waiting) > 0; time.Sleep(50 * time.Millisecond) {
			waiting = slices.DeleteFunc(waiting, func(h *host) bool {
				omits := holds(h)() == nil
				if omits {
					took = append(took, time.Since(began))
				}
				return omits
			})
			testutil.NoError(c.t, expect(time.Since(began) < usual, "%d hosts never omit them", len(waiting)))
		}
		each(rack, (*host).start)
		each(others, func(h *host) { c.within(usual, h.gives("web.service", len(rack), rack)) })
	}
	slices.Sort(took)
	return took
}

// startRack returns some clients of a cluster. They have web, as has one other.
func (c *cluster) startRack(size, hosts int) (rack []*host) {
	c.startCertified(hosts - 1)
	each(c.clients[:size+1], func(h *host) { h.deploy("web") })
	rack = c.clients[:size]
	each(c.hosts(), func(h *host) { c.within(usual, h.gives("web.service", size, rack)) })
	return rack
}

func TestSilentRack_LeavesDNSWithinAMedianOfFiveSeconds(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		took := c.timesToOmit(5, c.startRack(8, 12)...)
		testutil.NoError(c.t, expect(took[len(took)/2] <= 5*time.Second, "it took %v", took))
	})
}

// To such an agent it looks as if all other clients had failed together.
func TestSilentRack_IsNotAnAgentThatReachesOnlyItsServer(t *testing.T) {
	simulate(t, func(c *cluster) {
		a, b := c.startServices(3)
		c.always(func() error { return errors.Join(b.resolves("db.service", a.ip)(), b.resolves("only.service", a.ip)()) })
		c.cut(b, c.clients...)
		time.Sleep(time.Minute)
		c.now(b.resolves("web.service", b.ip))
	})
}

func TestSilentHost_LeavesDNSWithinAMedianOfThreeSeconds(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		a, _ := c.startServices(4)
		took := c.timesToOmit(41, a)
		testutil.NoError(c.t, expect(took[len(took)/2] <= 3*time.Second, "it took %v", took))
	})
}

func TestSilentHost_BackupsAndLastInstancesWaitForConfirmation(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		a, b := c.startServices(2)
		a.powerOff()
		c.within(usual, b.resolves("web.service", b.ip))
		c.now(b.sees("c1", berth.MemberAlive), b.resolves("db.service", a.ip), b.resolves("only.service", a.ip))
		c.within(takeover, b.resolves("db.service", b.ip))
	})
}

func TestSilentHost_IsAProblemWithoutALeaderToo(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		a, b := c.startServices(2)
		c.servers[0].powerOff()
		a.powerOff()
		c.within(takeover, b.resolves("db.service", b.ip), b.mentions(problemsPath, "these clients do not answer: c1", true))
	})
}

func TestSilentHost_IsNotARestartingAgent(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		a, b := c.startServices(2)
		c.always(b.resolves("web.service", a.ip, b.ip))
		for range 5 {
			a.kill()
			time.Sleep(2500 * time.Millisecond)
			a.start()
			time.Sleep(20 * time.Second)
		}
	})
}

// The host's own connections and datagrams pass, so gossip takes it back after its failure.
func TestSilentHost_StaysOutWhileItAcceptsNoConnection(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		a, b := c.startServices(2)
		c.cut(a, c.hosts()...)
		c.within(takeover, b.resolves("db.service", b.ip))
		time.Sleep(time.Minute) // or the host would gossip its own verdicts on the others
		stop := c.always(func() error { return errors.Join(b.resolves("db.service", b.ip)(), b.resolves("web.service", b.ip)()) })
		c.heal()
		for _, h := range []*host{c.servers[0], b} {
			c.sim.Net.Impair(h.addr(), a.addr(), memnet.Link{NoConnect: true})
		}
		c.within(usual, b.sees("c1", berth.MemberAlive), b.mentions(problemsPath, "New connections between c1 and c2, s1 fail", true))
		time.Sleep(time.Minute)
		stop()
		b.restart()
		stop = c.always(b.resolves("db.service", b.ip))
		time.Sleep(2 * time.Minute)
		stop()
		c.heal()
		c.within(heardWithin, b.resolves("db.service", a.ip), b.resolves("web.service", a.ip, b.ip))
	})
}

// Such clusters work, since gossip also probes by way of other members.
func TestSilentHost_IsNotOneBehindAFirewallThatWasAlwaysThere(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, map[string]memnet.Link{"for TCP": {NoConnect: true}, "for all": memnet.Cut}, func(c *cluster, firewall memnet.Link) {
		c.prepare(1, 2)
		a, b := c.clients[0], c.clients[1]
		c.sim.Net.Impair(a.addr(), b.addr(), firewall)
		c.sim.Net.Impair(b.addr(), a.addr(), firewall)
		each(c.hosts(), (*host).start)
		a.deploy("web")
		b.deploy("web")
		time.Sleep(time.Minute)
		c.always(b.resolves("web.service", a.ip, b.ip))
		time.Sleep(3 * time.Minute)
		c.now(b.mentions(problemsPath, "tcp-blocked", firewall == memnet.Cut))
		c.heal()
		c.within(usual, b.mentions(problemsPath, "tcp-blocked", false))
	})
}

// The disk says that the host is alive, and so does the catalog of the only server for a minute.
func TestSilentHost_OnDiskIsCalledLikeAnyOther(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, map[string]int{"by a client": 2, "by the only server": 0}, func(c *cluster, restarts int) {
		a, b := c.startServices(2)
		h := c.hosts()[restarts]
		c.servers[0].kill()
		h.kill()
		a.powerOff()
		h.start()
		c.within(heardWithin, h.resolves("web.service", b.ip))
		c.within(7*time.Second, h.resolves("db.service", b.ip))
	})
}

// disturbance counts the samples of an hour in which a name was wrong at any host.
type disturbance struct {
	samples, omitted, emptied, promoted int
	unconfirmed                         int // emptied or promoted, although gossip has not just failed the host
}

// disturb makes all links lossy. About every 10 s a host pauses: it sends and gets nothing.
func (c *cluster) disturb(a, b *host, loss float64, pause, length time.Duration) (d disturbance) {
	hosts, rnd := c.hosts(), testutil.Rand(c.t)
	for _, from := range hosts {
		for _, to := range hosts {
			c.sim.Net.Impair(from.addr(), to.addr(), memnet.Link{Loss: loss})
		}
	}
	failures, failedAt := 0, time.Time{}
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if paused := hosts[rnd.IntN(len(hosts))]; rnd.IntN(40) == 0 && time.Since(paused.paused) > 5*pause {
			paused.paused = time.Now()
			for _, h := range hosts {
				time.AfterFunc(pause, c.sim.Net.Impair(h.addr(), paused.addr(), memnet.Cut))
				time.AfterFunc(pause, c.sim.Net.Impair(paused.addr(), h.addr(), memnet.Cut))
			}
		}
		count := func(n *int, wrong func(*host) condition) {
			if slices.ContainsFunc(hosts, func(h *host) bool { return wrong(h)() != nil }) {
				*n++
			}
		}
		d.samples++
		before := d.emptied + d.promoted
		count(&d.omitted, func(h *host) condition { return h.resolves("web.service", a.ip, b.ip) })
		count(&d.emptied, func(h *host) condition { return h.resolves("only.service", a.ip) })
		count(&d.promoted, func(h *host) condition { return h.resolves("db.service", a.ip) })
		if d.emptied+d.promoted == before {
			continue
		}
		if n := len(c.sim.Logged("EventMemberFailed", a.ip)); n > failures {
			failures, failedAt = n, time.Now()
		}
		if time.Since(failedAt) > 5*time.Second {
			d.unconfirmed++
		}
	}
	return d
}

// Under loss, gossip itself fails a living host on rare occasions, and a backup then takes over by design.
func TestLossAndPauses_EmptyNoNameAndPromoteNoBackup(t *testing.T) {
	testutil.Long(t)
	simulateEach(t, map[string]bool{"with a leader": true, "without": false}, func(c *cluster, leader bool) {
		a, b := c.startServices(3)
		if !leader {
			c.servers[0].powerOff()
			c.servers = nil
		}
		length := 5 * time.Minute
		if os.Getenv("BERTH_FIGURES") != "" {
			length = time.Hour
		}
		d := c.disturb(a, b, 0.05, time.Second, length)
		testutil.NoError(c.t, expect(d.unconfirmed == 0, "%+v", d))
	})
}

// TestFigures_Liveness prints the tables of docs/reference/speed.md.
func TestFigures_Liveness(t *testing.T) {
	if os.Getenv("BERTH_FIGURES") == "" {
		t.Skip("set BERTH_FIGURES=1")
	}
	for _, n := range [][2]int{{1, 3}, {1, 12}, {1, 100}, {8, 12}, {30, 100}} {
		t.Run(fmt.Sprint("hosts=", n[0], "of", n[1]), func(t *testing.T) {
			simulate(t, func(c *cluster) {
				took := c.timesToOmit(min(15, 500/n[1]), c.startRack(n[0], n[1])...)
				c.t.Logf("out of DNS after: median %v, worst %v", took[len(took)/2], took[len(took)-1])
			})
		})
	}
	for _, loss := range []float64{0.05, 0.1, 0.2, 0.3} {
		t.Run(fmt.Sprint("loss=", loss), func(t *testing.T) {
			simulate(t, func(c *cluster) {
				a, b := c.startServices(4)
				c.t.Logf("%+v", c.disturb(a, b, loss, time.Second, time.Hour))
			})
		})
	}
}
