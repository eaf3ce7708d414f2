package linkprobe

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

func TestLinks_ProbeOnlyASilentServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var links Links
		var probes atomic.Int32
		defer signal.Start(t.Context(), func(ctx context.Context) {
			links.Run(ctx, func(ctx context.Context, addr string) error {
				if probes.Add(1); addr == "cut" {
					<-ctx.Done()
				}
				return ctx.Err()
			})
		})()

		testutil.Equal(t, links.Reachable("up"), true)
		for range 10 {
			time.Sleep(linkValidFor / 2)
			links.Record("up", true)
			testutil.Equal(t, links.Reachable("up"), true)
		}
		testutil.Equal(t, probes.Load(), int32(1))

		began := time.Now()
		testutil.Equal(t, links.Reachable("cut"), false)
		testutil.Equal(t, links.Reachable("cut"), false)
		testutil.Equal(t, time.Since(began), probeWait) // only the first request has waited
	})
}
