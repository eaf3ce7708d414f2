package gossip

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// lineHook calls a function with each line of a log.
type lineHook func(string)

func (f lineHook) Write(b []byte) (int, error) {
	f(string(b))
	return len(b), nil
}

func TestSuspect_WithoutUDPSurvivesOneMissedProbe(t *testing.T) {
	t.Parallel()
	const suspicion = 6 * time.Second
	var stalls, failed atomic.Bool
	timing := func(c *Config) {
		c.Timing = Timing{ProbeInterval: 300 * time.Millisecond, ProbeTimeout: 20 * time.Millisecond}
		c.Timing.SuspicionMult = int(suspicion / c.Timing.ProbeInterval)
	}
	prober := newPool(t, "prober", timing, func(c *Config) {
		c.Logger = slog.New(slog.NewTextHandler(lineHook(func(line string) {
			if strings.Contains(line, "Suspect stalls has failed") {
				stalls.Store(false)
			}
		}), nil))
		c.OnMembers = func(changed []berth.Member) {
			for _, m := range changed {
				failed.CompareAndSwap(false, m.Status == berth.MemberFailed)
			}
		}
	})
	other := newPool(t, "stalls", timing)
	prober.net.shun = func(from net.Addr) bool { return from.Network() == "udp" }
	other.net.shun = func(from net.Addr) bool { return from.Network() == "udp" || stalls.Load() }
	running(t, prober)
	_, err := running(t, other).Join(t.Context(), []string{fmt.Sprintf("127.0.0.1:%d", prober.Port())})
	testutil.NoError(t, err)
	testutil.Eventually(t, 20*time.Second, 10*time.Millisecond, func() error {
		if prober.FailedUDPProbes()["stalls"] == 0 {
			return fmt.Errorf("no probe over TCP yet")
		}
		return nil
	})

	stalls.Store(true)
	testutil.Eventually(t, 20*time.Second, 10*time.Millisecond, func() error {
		if stalls.Load() {
			return fmt.Errorf("no suspicion yet")
		}
		return nil
	})
	time.Sleep(suspicion + time.Second) // nothing must happen when it runs out
	if failed.Load() {
		t.Error("the member has failed, though it answers over TCP")
	}
}
