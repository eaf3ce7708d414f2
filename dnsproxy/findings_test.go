package dnsproxy

import (
	"fmt"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// The servers start together, so those that must report nothing have had as long as the one that must.
func TestFindings_AllUpstreamsDead(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	serve := func(list ...behaviour) (*Server, *dnstest.Upstream) {
		var ups []*dnstest.Upstream
		for _, b := range list {
			ups = append(ups, dnstest.NewUpstream(t))
			ups[len(ups)-1].Behave(b)
		}
		s := start(t, sample(), upstreams(ups...), func(c *Config) { c.Forward.Timeout = 600 * time.Millisecond })
		result(t, s, "slow.test", "A")
		return s, ups[0]
	}
	gone := dnstest.NewUpstream(t)
	gone.Behave(dnstest.Silent)
	idle := start(t, sample(), upstreams(gone), func(c *Config) { c.Forward.NoLoopProbe = false })
	time.Sleep(time.Second) // so that its silence is the oldest
	slowName, _ := serve(forNames("slow", dnstest.Silent, nil))
	noWayOut, _ := serve(func(_ dns.ResponseWriter, r *dns.Msg) bool { return r.RecursionDesired })
	oneLeft, _ := serve(dnstest.Silent, nil)
	s, u := serve(dnstest.Silent, dnstest.Silent)
	await := func(want int) {
		testutil.Eventually(t, time.Minute, 50*time.Millisecond, func() error {
			for _, healthy := range []*Server{slowName, noWayOut, oneLeft, idle} {
				testutil.Equal(t, len(healthy.Findings()), 0)
			}
			if found := s.Findings(); len(found) != want {
				return fmt.Errorf("findings are %v", found)
			}
			return nil
		})
	}
	await(1)
	testutil.Equal(t, s.Findings()[0].Kind, problems.KindUpstreamsDown)
	u.Behave(nil)
	await(0)
}
