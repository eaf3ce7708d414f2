//go:build fault

package fault

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

const (
	bothName     = "both.service.consul" // has an instance on each host, and an external one
	standbyName  = "db.service.consul"   // has an instance on one host, and a backup on the other
	onlyName     = "only.service.consul" // has no other instance
	externalAddr = "10.214.9.9"
)

// deploy registers a service with further members of its JSON object.
func (c *Cluster) deploy(h *host, name, members string) {
	c.t.Helper()
	c.eventually(patience(20*time.Second), func() error {
		return h.put("/v1/agent/service/register", fmt.Sprintf(`{"Name":%q,%s}`, name, members))
	})
}

func (h *host) resolvesTo(name string, want ...string) error {
	got, _, err := h.lookup(name, 4*time.Second)
	if slices.Sort(got); err == nil && !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		err = fmt.Errorf("%s on %s is %v, want %v", name, h.name, got, want)
	}
	return err
}

// answers waits until a name has exactly these addresses, and returns how long that took.
func (c *Cluster) answers(h *host, name string, want ...string) time.Duration {
	c.t.Helper()
	began := time.Now()
	c.eventually(patience(20*time.Second), func() error { return h.resolvesTo(name, want...) })
	return time.Since(began).Round(10 * time.Millisecond)
}

// staysUntil fails if a response for standbyName has another address, until a condition holds.
func (c *Cluster) staysUntil(h *host, want string, condition func() error) {
	c.t.Helper()
	testutil.Eventually(c.t, patience(30*time.Second), 2*time.Millisecond, func() error {
		done := condition()
		got, _, err := h.lookup(standbyName, 4*time.Second)
		if err != nil { // the agent is starting
			return err
		}
		testutil.Equal(c.t, got, []string{want})
		return done
	})
}

// powerOff ends a host without closing or refusing a connection.
func (c *Cluster) powerOff(h *host) {
	c.Isolate(h)
	h.Kill()
}

// deployPair registers the services of the names above.
func (c *Cluster) deployPair(primary, standby *host) {
	c.t.Helper()
	for _, name := range []string{"both", "db", "only"} {
		c.deploy(primary, name, `"Port":80`)
	}
	c.deploy(standby, "db", `"Port":80,"Meta":{"dns_backup":"true"}`)
	c.deploy(standby, "both", `"Port":80`)
	c.eventually(patience(10*time.Second), func() error {
		return primary.put("/v1/catalog/register", `{"Node":"ext","Address":"`+externalAddr+`","Service":{"Service":"both"}}`)
	})
	c.pairIsWhole(primary, standby)
}

func (c *Cluster) pairIsWhole(primary, standby *host) {
	c.t.Helper()
	for _, h := range []*host{primary, standby} {
		c.answers(h, bothName, primary.addr(), standby.addr(), externalAddr)
		c.answers(h, standbyName, primary.addr())
		c.answers(h, onlyName, primary.addr())
	}
}

// takesOver waits until the standby's DNS has dropped the other host.
func (c *Cluster) takesOver(standby *host) {
	c.t.Helper()
	c.t.Log("the backup has the name after", c.answers(standby, standbyName, standby.addr()))
	c.answers(standby, bothName, standby.addr(), externalAddr)
}

// newPair starts two hosts, and returns first the one with this role.
func newPair(t *testing.T, role string) (c *Cluster, primary, standby *host) {
	o := options{servers: 2}
	if role == "server" || role == "client" {
		o = options{servers: 1, clients: 1}
	}
	c = newCluster(t, o)
	primary, standby = c.hosts[0], c.hosts[1]
	if leads := role == "server" || role == "leader"; leads != (c.waitLeader("dc1", patience(10*time.Second)) == primary) {
		primary, standby = standby, primary
	}
	c.deployPair(primary, standby)
	return c, primary, standby
}

func TestFailedHost_FiguresOfTwoHosts(t *testing.T) {
	figures(t)
	t.Parallel()
	losses := map[string]func(*Cluster, *host){
		"power":    (*Cluster).powerOff,
		"kill":     func(_ *Cluster, h *host) { h.Kill() },
		"shutdown": func(_ *Cluster, h *host) { h.Stop() },
	}
	for _, role := range []string{"server", "client", "leader", "follower"} {
		for loss, lose := range losses {
			t.Run(role+"/"+loss, func(t *testing.T) {
				beside(t)
				c, primary, standby := newPair(t, role)
				lose(c, primary)
				c.takesOver(standby)
				if role != "client" {
					testutil.NoError(t, standby.resolvesTo(onlyName, primary.addr()))
					// A restart recalls only what gossip has marked, and the roll call may be ahead of it.
					c.eventually(patience(20*time.Second), func() error { return standby.memberIs(primary.name, 4) })
				}
				standby.end(syscall.SIGUSR2)
				standby.Start()
				c.staysUntil(standby, standby.addr(), func() error { return standby.memberIs(standby.name, 1) })
				c.Heal()
				primary.Start()
				t.Log("and gives it back after", c.answers(standby, standbyName, primary.addr()))
				c.pairIsWhole(primary, standby)
			})
		}
	}
}

func TestTwoHosts_Partition(t *testing.T) {
	beside(t)
	c, server, client := newPair(t, "server")
	c.deploy(client, "old", `"Port":80`)
	c.answers(client, "old.service.consul", client.addr())
	c.Partition(server, client)
	// The client still believes in its leader, so the instance is in none of the sets that it shows later.
	testutil.NoError(t, client.put("/v1/agent/service/deregister/old", ""))
	t.Log("a removed instance is gone after", c.answers(client, "old.service.consul"))
	c.takesOver(client)
	c.eventually(patience(5*time.Second), func() error {
		const why = "its host does not answer"
		if out, _ := client.berth("wait", "-count=2", "-timeout=1ms", standbyName); !containsAll(out, "1 healthy", why) {
			return fmt.Errorf("wait counts the failed host: %s", out)
		}
		if out, _ := client.berth("instances", "-stale", "-broken"); strings.Count(out, why) != 3 {
			return fmt.Errorf("want the three instances of the failed host: %s", out)
		}
		return nil
	})
	c.answers(server, bothName, server.addr(), externalAddr)
	c.answers(server, standbyName, server.addr())
	c.Heal()
	t.Log("and gives it back after", c.answers(client, standbyName, server.addr()))
	c.eventually(patience(20*time.Second), func() error {
		testutil.NoError(t, client.resolvesTo("old.service.consul"))
		return server.resolvesTo("old.service.consul")
	})
	c.pairIsWhole(server, client)
}

// Gossip alone is slow when fewer than two other members confirm a suspicion.
func TestFailedHost_FiguresOfThreeServers(t *testing.T) {
	figures(t)
	t.Parallel()
	for _, clients := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(clients, " clients"), func(t *testing.T) {
			beside(t)
			c := newCluster(t, options{servers: 3, clients: clients})
			for _, h := range append(slices.Clone(c.servers), c.clients[0]) {
				c.deploy(h, "all", `"Port":80`)
			}
			c.deployPair(c.servers[0], c.clients[0])
			began := time.Now()
			for _, h := range c.servers {
				c.powerOff(h)
			}
			c.takesOver(c.clients[0])
			c.answers(c.clients[0], "all.service.consul", c.clients[0].addr())
			t.Log("all three are out after", time.Since(began).Round(10*time.Millisecond))
		})
	}
}

// The server and the host may find each other and not the third, or the third may take the host's news for old.
func TestFailedHost_FiguresOfAReturnWithTheServer(t *testing.T) {
	figures(t)
	t.Parallel()
	for _, outage := range []time.Duration{5 * time.Second, 45 * time.Second} {
		for _, order := range []string{"server first", "host first"} {
			t.Run(fmt.Sprint(outage, " ", order), func(t *testing.T) {
				beside(t)
				c := newCluster(t, options{servers: 1, clients: 2})
				server, primary, standby := c.hosts[0], c.hosts[1], c.hosts[2]
				c.deployPair(primary, standby)
				server.Kill()
				primary.Kill()
				c.takesOver(standby)
				c.eventually(patience(20*time.Second), func() error { return standby.memberIs(primary.name, 4) })
				time.Sleep(outage) // the standby stops gossiping the failure, and joins less often
				if order == "server first" {
					server.Start()
					c.write(standby, "led")
					primary.Start()
				} else {
					primary.Start()
					server.Start()
				}
				t.Log("and gives it back after", c.answers(standby, standbyName, primary.addr()))
			})
		}
	}
}
