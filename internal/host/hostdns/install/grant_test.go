package install

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestGrant_WaitsForAnAgentThatWantsTheAddress(t *testing.T) {
	at := netip.MustParseAddrPort("127.0.0.1:53")
	for name, defaults := range map[string][]string{"busy": {at.String()}, "configured without it": nil} {
		b := hosttest.New(t)
		b.Port, b.DefaultAddrs = 53, func(context.Context) []string { return defaults }
		b.Write("/proc/net/udp", hosttest.ProcNet("0100007F:2198 07 11"))
		synctest.Test(t, func(t *testing.T) {
			defer time.AfterFunc(30*time.Second, func() { b.Write("/proc/net/tcp", hosttest.ProcNet("0100007F:0035 0A 12")) }).Stop()
			p := &plan{h: b.Host, o: Options{Address: at}}
			_, err := p.grant(t.Context())
			testutil.NoError(t, err)
			if len(p.handedOver) != len(defaults) {
				t.Errorf("%s: the agent has %v after the wait", name, p.handedOver)
			}
		})
	}
}
