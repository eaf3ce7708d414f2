package daemon_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"berth/internal/testkit/memnet"
)

// keepChanging registers one service with a new port ten times a second, until the test ends.
func (h *host) keepChanging() {
	var requests sync.WaitGroup
	h.c.t.Cleanup(requests.Wait)
	port := 0
	h.c.always(func() error {
		port++
		body := fmt.Sprintf(`{"Name":"busy","Port":%d}`, port)
		requests.Go(func() { _ = h.put("/v1/agent/service/register", body) }) // the agent may be down
		time.Sleep(80 * time.Millisecond)
		return nil
	})
}

// Each write takes longer than the pause between two changes, so something is always unwritten.
func TestBusyHost_ReturnsWhileItsChangesGoOn(t *testing.T) {
	simulateEach(t, map[string]bool{"from a power cut": true, "from a partition": false}, func(c *cluster, boots bool) {
		server, a, b := c.startHolding(2, true)
		a.deployThree()
		a.keepChanging()
		c.cut(a, c.hosts()...)
		a.withdrawThree()
		c.within(usual, server.mentions("/v1/health/service/kept?passing", a.ip, false))
		c.always(server.mentions("/v1/health/service/removed?passing", a.ip, false))
		if boots {
			a.powerOff()
		}
		c.heal()
		c.sim.Net.Impair(a.addr(), server.addr(), memnet.Link{Delay: 300 * time.Millisecond})
		if boots {
			a.start()
		}
		c.within(20*time.Second, server.mentions("/v1/health/service/kept?passing", a.ip, true), b.resolves("kept.service", a.ip))
	})
}

// Gossip reaches the host by way of its neighbour.
func TestBehindHost_IsNotToldToStart(t *testing.T) {
	simulate(t, func(c *cluster) {
		server, a, _ := c.startHolding(2, true)
		a.powerOff()
		c.within(usual, server.mentions(problemsPath, "Start the host", true))
		c.sim.Net.Impair(a.addr(), server.addr(), memnet.Link{NoConnect: true})
		a.start()
		c.within(usual, server.mentions(problemsPath, "its agent is back in gossip", true))
		c.now(server.mentions(problemsPath, "Start the host", false))
	})
}
