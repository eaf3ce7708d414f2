package daemon_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

// growToThree lets the first server write five keys below alone before the others join. It keeps bootstrap_expect 1
// and has no retry_join, and nothing says that `berth init` made it so.
func (c *cluster) growToThree() {
	c.prepare(3, 0)
	each(c.servers, func(h *host) { h.set(settings{"bootstrap_expect": 0, "rejoin_after_leave": true}) })
	c.startAlone(c.servers[0])
	c.servers[0].writeKeys("alone", 5)
	each(c.servers[1:], (*host).start)
	c.allHold("alone", 5)
}

func TestFirstHost_WipedRejoinsWithoutDenyingNames(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.growToThree()
		first := c.servers[0]
		first.publish("steady")
		first.wipe()
		c.within(usual, c.leader().writes())
		first.start()
		c.always(func() error {
			r, _ := first.agent().Resolve(c.t.Context(), "steady.service.consul")
			return expect(r.Status != "NXDOMAIN", "the first host denies a name")
		})
		c.within(usual, first.resolves("steady.service", externalIP))
		c.allHold("alone", 5)
	})
}

// It could not know better while it was cut off, and gives way when it hears of the others.
func TestFirstHost_WipedAndCutOffJoinsLater(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.growToThree()
		first := c.servers[0]
		first.wipe()
		c.cut(first, c.servers...)
		first.start()
		c.within(usual, first.healthy)
		c.heal()
		c.allHold("alone", 5)
		testutil.Equal(c.t, len(first.logged("joins the cluster of another server")), 1)
	})
}

// A's configuration says that B is at the address which A has now, so A reaches itself in B's place.
func TestRecovery_ServerAtAnothersFormerAddress(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.growToThree()
		leader, a := c.leader(), c.follower()
		b := c.next(a)
		a.stop()
		leader.writeKeys("app", 20)
		leader.kill()
		a.powerOff()
		a.ip = b.ip
		b.move()
		a.start()
		if err := a.writes()(); !client.HasStatus(err, 500) {
			c.t.Fatalf("a write without any other server ends with %v", err)
		}
		b.start()
		leader.start()
		c.within(2*usual, c.whole)
		c.allHold("app", 20)
	})
}

// The two servers that were given up return with a quorum of the old configuration and a higher term.
func TestRecovery_ServersReturnAfterPeersJSON(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.growToThree()
		survivor := c.follower()
		lost := []*host{c.next(survivor), c.next(c.next(survivor))}
		survivor.kill()
		for range 3 { // each election raises the term
			leader := c.leader()
			leader.kill()
			leader.start()
		}
		c.leader().writeKeys("other", 20)
		each(lost, (*host).kill)

		peers := fmt.Appendf(nil, `[{"id": %q, "address": %q}]`, survivor.agent().ID(), survivor.agent().Addr())
		testutil.NoError(c.t, os.WriteFile(filepath.Join(survivor.dir, "raft", "peers.json"), peers, 0o600))
		survivor.start()
		survivor.writeKeys("app", 10)
		c.always(survivor.holds("app", 10))

		each(lost, (*host).start)
		c.within(usual, lost[0].writes(), survivor.unhealthy("conflict"))
		time.Sleep(time.Minute)
		c.now(survivor.writes(), survivor.holds("other", 0), lost[0].holds("other", 20), lost[0].holds("app", 0))
	})
}
