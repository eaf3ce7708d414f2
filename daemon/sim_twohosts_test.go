package daemon_test

import (
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// pair is two hosts with three services: both has an instance on each and an external one, db has its backup on the
// standby, and only has no second instance.
type pair struct {
	*cluster
	primary, standby *host
}

// takeover bounds the time in which a dead host leaves the DNS of another.
const takeover = 20 * time.Second

// startPair gives the primary a role.
func (c *cluster) startPair(role string) pair {
	if role == "server" || role == "client" {
		c.start(1, 1)
	} else {
		c.start(2, 0)
	}
	a, b := c.hosts()[0], c.hosts()[1]
	if leads := role == "server" || role == "leader"; leads != (c.leader() == a) {
		a, b = b, a
	}
	return c.deployPair(a, b)
}

func (c *cluster) deployPair(primary, standby *host) pair {
	for _, service := range []string{"both", "db", "only"} {
		primary.deploy(service)
	}
	standby.deploy("db", `"Meta":{"dns_backup":"true"}`)
	standby.deploy("both")
	primary.publish("both")
	p := pair{c, primary, standby}
	p.awaitWhole()
	return p
}

func (p pair) awaitWhole() {
	p.t.Helper()
	for _, h := range []*host{p.primary, p.standby} {
		p.within(usual, h.resolves("both.service", p.primary.ip, p.standby.ip, externalIP),
			h.resolves("db.service", p.primary.ip), h.resolves("only.service", p.primary.ip))
	}
}

func (p pair) dbIsAt(h *host) condition { return p.standby.resolves("db.service", h.ip) }

func (p pair) awaitTakeover() {
	p.t.Helper()
	p.within(takeover, p.dbIsAt(p.standby), p.standby.resolves("both.service", p.standby.ip, externalIP))
}

func TestTwoHosts_SurviveTheLossOfEither(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	losses := map[string]func(*host){"power": (*host).powerOff, "kill": (*host).kill, "shutdown": (*host).stop}
	for _, role := range []string{"server", "client", "leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			simulateEach(t, losses, func(c *cluster, lose func(*host)) {
				p := c.startPair(role)
				lose(p.primary)
				p.awaitTakeover()
				if role != "client" {
					c.now(p.standby.resolves("only.service", p.primary.ip))
					// A restart recalls only what gossip has marked, and the roll call may be ahead of it.
					c.within(usual, p.standby.sees(p.primary.name(), berth.MemberFailed))
				}
				p.standby.restart()
				stop := c.always(p.dbIsAt(p.standby))
				time.Sleep(5 * time.Second)
				stop()
				p.primary.start()
				p.awaitWhole()
			})
		})
	}
}

func TestTwoHosts_Restarts(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		p := c.startPair("server")
		for _, h := range c.hosts() {
			h.restart()
			stop := c.always(p.dbIsAt(p.primary))
			c.within(usual, p.standby.writes())
			stop()
		}
		// Only the client returns, so gossip never meets the server.
		p.standby.signal(syscall.SIGUSR2)
		p.primary.powerOff()
		p.standby.start()
		p.awaitTakeover()
	})
}

// The returning server takes the dead host for alive, and by then gossip has forgotten it.
func TestFailedHost_StaysOutWhenALeaderReturns(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.prepare(1, 2)
		each(c.hosts(), func(h *host) { h.set(settings{"reconnect_timeout": "2s"}); h.start() })
		c.within(usual, c.whole)
		server, p := c.servers[0], c.deployPair(c.clients[0], c.clients[1])
		server.kill()
		p.primary.kill()
		p.awaitTakeover()
		c.always(p.dbIsAt(p.standby))
		c.within(usual, p.standby.sees("s1", berth.MemberNone), p.standby.sees("c1", berth.MemberNone))
		server.start()
		server.deploy("new")
		c.within(usual, p.standby.resolves("new.service", server.ip), p.standby.writes())
		time.Sleep(2 * time.Minute) // the standby goes back to the catalog's word
	})
}

// The server leads at once, and gossip never meets the client, so the catalog has it as alive for a minute.
func TestFailedHost_DiesWhileTheOnlyServerIsDown(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		p := c.startPair("client")
		p.standby.signal(syscall.SIGUSR2)
		p.primary.powerOff()
		time.Sleep(time.Second) // its last packets are lost
		p.standby.start()
		p.awaitTakeover()
		// No hold is configured, so this shows that the catalog has not marked the host yet.
		c.now(p.standby.resolves("only.service", p.primary.ip))
		p.primary.start()
		p.awaitWhole()
	})
}
