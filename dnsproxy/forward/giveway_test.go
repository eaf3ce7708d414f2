package forward

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

func TestGiveWay_ADomainLoopEndsWhenTheUpstreamIsMended(t *testing.T) {
	router := dnstest.NewUpstream(t, "www.my.test. 60 A 192.0.2.1")
	f := start(t, upstreams(router))
	f.ShareDomains([]string{"my.test"})
	fromRouter := func(name string) *wire.Query {
		packed, _ := wire.PackName(name)
		q := wire.NewQuery(packed, dns.TypeA)
		q.Src, q.Limit = netip.MustParseAddrPort("127.0.0.9:5353"), dns.MaxMsgSize
		return q
	}
	probeUntil := func(want string) {
		t.Helper()
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			f.findDomainLoops(t.Context())
			if got, _ := f.DomainLoop(Route{Rule: Default}, fromRouter("www.my.test.")); got != want {
				return fmt.Errorf("the domain with a loop is %q, want %q", got, want)
			}
			return nil
		})
	}
	router.Behave(func(_ dns.ResponseWriter, r *dns.Msg) bool {
		f.CameBack(fromRouter(dns.CanonicalName(r.Question[0].Name)))
		return false
	})
	probeUntil("my.test")
	testutil.Equal(t, f.looping(), true) // so Run probes again

	router.Behave(func(dns.ResponseWriter, *dns.Msg) bool { return false })
	probeUntil("")
	var reply dns.Msg
	testutil.NoError(t, reply.Unpack(f.Reply(t.Context(), Route{Rule: Default}, fromRouter("www.my.test."), nil)))
	testutil.Equal(t, len(reply.Answer), 1)
}
