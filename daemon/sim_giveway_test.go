package daemon_test

import (
	"fmt"
	"testing"

	"berth"
)

// The host comes back without the service, so only its own return can end the alarm.
func TestGiveWay_AReapedServiceIsNotDownOnceItsHostReturns(t *testing.T) {
	simulateEach(t, map[string]bool{"a voter": true, "a client": false}, func(c *cluster, voter bool) {
		c.prepare(3, 1)
		each(c.hosts(), func(h *host) { h.set(settings{"reconnect_timeout": "20s"}) })
		reaped := c.clients[0]
		if voter {
			reaped = c.servers[2]
		}
		reaped.set(settings{"services": []settings{{"name": "pay"}}})
		each(c.hosts(), (*host).start)
		c.within(usual, c.whole, c.servers[0].mentions("/v1/catalog/services", "pay", true))
		down := func(want string) condition {
			return func() error {
				got := fmt.Sprint(c.leader().agent().ServicesDown())
				return expect(got == want, "down: %s, want %s", got, want)
			}
		}
		reaped.powerOff()
		c.within(2*usual, c.servers[0].sees(reaped.name(), berth.MemberNone), c.servers[0].mentions("/v1/catalog/services", "pay", false))
		c.within(usual, down("[pay]"))

		reaped.set(settings{"services": []settings{}})
		reaped.start()
		c.within(usual, c.whole)
		c.within(usual, down("[]"))
	})
}
