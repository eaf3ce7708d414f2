package dnsproxy

import (
	"context"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

func TestRun_AnswersQueriesInFlightAtItsEnd(t *testing.T) {
	for _, flags := range [][]string{nil, {"tcp"}} {
		ctx, stop := context.WithCancel(t.Context())
		up := dnstest.NewUpstream(t, "www.test. 60 A 192.0.2.1")
		up.Behave(func(dns.ResponseWriter, *dns.Msg) bool {
			stop()
			time.Sleep(2 * lastLimit) // a slow upstream
			return false
		})
		s, err := New(Config{
			Logger: testutil.Logger(t), View: newCatalog().view, Addrs: []string{"127.0.0.1:0"},
			Forward: forward.Config{NoLoopProbe: true, Upstreams: []string{up.Addr}},
		})
		testutil.NoError(t, err)
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		testutil.Equal(t, len(ask(t, s, "www.test", "A", flags...).Answer), 1)
		testutil.NoError(t, <-ended)
	}
}
