package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"berth"
	"berth/internal/client"
)

// A host that only the draining agent cannot reach goes on answering with the instance.
func TestDrain_WithoutALeaderWaitsForEachLivingHost(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.startCertified(3)
		a, b := c.clients[0], c.clients[1]
		reports := func(want string) condition {
			return func() error {
				u, err := client.InProcess(a.agent().API).Live().Health().Undrained(context.Background(), "web")
				got := fmt.Sprint("silent ", u.Silent, ", failed ", u.Failed)
				return errors.Join(err, expect(got == want, "got %s, want %s", got, want))
			}
		}
		a.deploy("web")
		c.within(usual, b.resolves("web.service", a.ip))
		c.servers[0].powerOff()
		c.within(time.Minute, a.sees("s1", berth.MemberFailed))
		c.cut(a, b)
		time.Sleep(15 * time.Second)
		a.drain("web", true)
		c.now(a.sees("c2", berth.MemberAlive), b.resolves("web.service", a.ip), reports("silent [c2], failed [s1]"))

		b.powerOff()
		c.within(time.Minute, reports("silent [], failed [c2 s1]"))
	})
}
