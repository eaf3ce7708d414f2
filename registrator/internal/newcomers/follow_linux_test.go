//go:build !portable

package newcomers

import (
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestFollow_OnlyABridgeGetsNewcomers(t *testing.T) {
	testutil.Offline(t, func(t *testing.T) {
		tracker := &Tracker{Bridges: func() *berth.Bridges { return nil }}
		go func() { _ = tracker.Follow(t.Context()) }()
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if tracker.fresh.Load() == nil {
				return errors.New("the interfaces have not been listed")
			}
			return nil
		})
		const script = `ip link add vpn0 type veth peer name vpn1; ip address add 10.8.0.1/24 dev vpn0
			ip link add br-0123456789ab type bridge; ip address add 172.20.0.1/16 dev br-0123456789ab`
		if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
			t.Skipf("interfaces cannot be added here: %s", out)
		}
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if network, unsure := tracker.Guess(netip.MustParseAddr("172.20.0.2")); !unsure {
				return fmt.Errorf("a client of the new bridge is taken for one of %q", network)
			}
			return nil
		})
		_, unsure := tracker.Guess(netip.MustParseAddr("10.8.0.2"))
		testutil.Equal(t, unsure, false)
	})
}
