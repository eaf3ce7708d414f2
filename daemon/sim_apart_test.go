package daemon_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// followEachOther has each host add and remove an instance, which all of them must notice.
func (c *cluster) followEachOther(hosts ...*host) {
	c.t.Helper()
	for _, h := range hosts {
		h.deploy("new")
		each(hosts, func(other *host) { c.within(heardWithin, other.resolves("new.service", h.ip)) })
		h.remove("new")
		each(hosts, func(other *host) { c.within(heardWithin, other.resolves("new.service")) })
	}
}

// Each side has a leader, so no replica is old and no write waits.
func TestApart_NamesFollowBothSidesOfAFork(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.prepare(3, 1)
		c.certify()
		each(c.hosts(), (*host).start)
		c.within(usual, c.whole)
		recovered := c.servers[0]
		each(c.servers, (*host).kill)
		peers := fmt.Appendf(nil, `[{"id": %q, "address": %q}]`, recovered.agent().ID(), recovered.agent().Addr())
		testutil.NoError(c.t, os.WriteFile(filepath.Join(recovered.dir, "raft", "peers.json"), peers, 0o600))
		each(c.servers, (*host).start)
		each(c.hosts(), func(h *host) { c.within(usual, h.writes()) })
		for range 2 {
			time.Sleep(2 * time.Minute)
			c.followEachOther(c.hosts()...)
		}
		each(c.servers[1:], (*host).powerOff)
		c.within(usual, recovered.exchangesNothing, c.clients[0].exchangesNothing)
	})
}

func TestApart_NamesFollowAHostToItsNewAddressWithoutALeader(t *testing.T) {
	simulate(t, func(c *cluster) {
		a, b := c.startServices(2)
		c.servers[0].powerOff()
		a.move()
		time.Sleep(time.Minute)
		a.start()
		for _, h := range c.clients {
			c.within(10*time.Second, h.resolves("db.service", a.ip), h.resolves("c1.node", a.ip))
		}
		c.followEachOther(a, b)
		b.restart()
		c.always(b.resolves("only.service", a.ip))
		c.servers[0].start()
		c.within(usual, c.whole, a.hasReplicaAlone, b.hasReplicaAlone)
	})
}
