package daemon_test

import (
	"testing"
	"time"

	"berth/internal/host/hostclock"
	"berth/internal/problems"
)

func TestClockSkew_IsKnownToAllHostsWhileItLasts(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(2, 1)
		for _, wrong := range []*host{c.follower(), c.clients[0]} {
			for _, skew := range []time.Duration{2 * time.Hour, -200_000 * time.Hour, 0} {
				hostclock.Simulate(wrong.agent().Store.ID(), skew)
				for _, h := range c.hosts() {
					c.within(10*time.Second, h.healthy, func() error {
						tag := h.member(wrong.name()).Tags[problems.TagClockSkew]
						return expect(tag == skew.String() || skew == 0 && tag == "", "%s sees %q, want %v", h.label, tag, skew)
					})
				}
			}
		}
	})
}
