package install

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestGiveWay_TheWaitForAnAgentThatNeverBindsEnds(t *testing.T) {
	at := netip.MustParseAddrPort("127.0.0.1:53")
	for ctrlC, want := range map[time.Duration]time.Duration{time.Hour: time.Minute, 20 * time.Second: 20 * time.Second} {
		b := hosttest.New(t)
		b.Port, b.DefaultAddrs = 53, func(context.Context) []string { return []string{at.String()} }
		b.Write("/proc/net/udp", hosttest.ProcNet("0100007F:2198 07 11"))
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), ctrlC)
			defer cancel()
			began := time.Now()
			revoke, err := (&plan{h: b.Host, o: Options{Address: at}}).grant(ctx)
			testutil.NoError(t, err)
			testutil.Equal(t, time.Since(began), want)
			hosttest.Contains(t, b.Said(), "Waiting for the agent to listen at 127.0.0.1:53")
			revoke()
			testutil.Equal(t, b.Exists(hostdns.GrantFile), false)
		})
	}
}
