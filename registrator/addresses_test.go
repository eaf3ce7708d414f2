package registrator_test

import (
	"net/netip"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

// An address stands for its container's networks until the container ends, and then for those of the next container.
func TestNetworks(t *testing.T) {
	in := func(networks map[string]enginetest.Network) func(*enginetest.Container) {
		return func(c *enginetest.Container) { c.Networks = networks }
	}
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		expect := func(ip, want string) {
			t.Helper()
			h.pass(time.Second)
			testutil.Equal(t, h.reg.Networks(netip.MustParseAddr(ip)), want)
		}
		first := h.web("first", "1000", in(map[string]enginetest.Network{"front": {ID: "f", IP: "172.18.0.2"}, "back": {ID: "b", IP: "172.19.0.2"}}))
		expect("172.18.0.2", "b f")
		expect("172.19.0.2", "b f")
		expect("172.19.0.3", "")
		h.eng.Die(first, 0, false)
		expect("172.18.0.2", "")
		h.web("second", "1001", in(map[string]enginetest.Network{"front": {ID: "f", IP: "172.18.0.2"}}))
		expect("::ffff:172.18.0.2", "f")
		h.eng.Remove(first)
		expect("172.18.0.2", "f")
	})
}
