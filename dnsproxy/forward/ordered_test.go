package forward

import (
	"errors"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// silence makes u ignore all queries, as it has done for the time given.
func silence(f *Forwarder, u *dnstest.Upstream, since time.Duration) {
	u.Behave(dnstest.Silent)
	for _, known := range f.routes.Load().upstreams() {
		if known.addr.String() == u.Addr {
			known.heard.Store(0)
			known.silentSince.Store(0)
			known.unanswered(rootQuery, time.Now().Add(-since))
		}
	}
	f.silent <- struct{}{}
}

func keepOrder(c *setup) { c.Forward.KeepOrder, c.Forward.Timeout = true, time.Hour }

func TestOrdered_StandInsAreCachedOnlyWhileTheFirstIsDead(t *testing.T) {
	t.Parallel()
	first, second := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1"), dnstest.NewUpstream(t, testSOA)
	f := start(t, upstreams(first, second), keepOrder)
	denied := func() { testutil.Equal(t, ask(t, f, "www.test", "A").Rcode, dns.RcodeNameError) }
	silence(f, first, 0)
	denied()
	testutil.Equal(t, f.Stats().CacheEntries, 0)

	silence(f, first, deadAfter)
	denied()
	denied()
	testutil.Equal(t, second.Queries.Load(), int64(2))

	first.Behave(nil)
	testutil.Eventually(t, 30*time.Second, 10*time.Millisecond, func() error {
		if f.routes.Load().def.ups[0].silent() {
			return errors.New("the return is not noticed")
		}
		return nil
	})
	Case{"www.test", "A", wwwOne}.check(t, f)
}

func TestOrdered_LinksHaveOrdersOfTheirOwn(t *testing.T) {
	t.Parallel()
	lan := dnstest.NewUpstream(t, testSOA, "lan.test. 300 A 192.0.2.2")
	backup := dnstest.NewUpstream(t, "www.test. 300 A 203.0.113.66")
	vpn := dnstest.NewUpstream(t, testSOA, "www.test. 300 A 192.0.2.1")
	f := start(t, upstreams(lan, backup, vpn), keepOrder, func(c *setup) {
		c.Forward.SiteLinks = map[string]int{lan.Addr: 1, backup.Addr: 1, vpn.Addr: 2}
	})
	Case{"www.test", "A", wwwOne}.check(t, f)
	Case{"lan.test", "A", "NOERROR\nan lan.test. 300 A 192.0.2.2"}.check(t, f)
	testutil.Equal(t, ask(t, f, "none.test", "A").Rcode, dns.RcodeNameError)
	silence(f, vpn, 0)
	testutil.Equal(t, ask(t, f, "other.test", "A").Rcode, dns.RcodeNameError)
	silence(f, lan, 0)
	Case{"new.test", "A", "NXDOMAIN"}.check(t, f)
}

func TestUpstream_ASlowNameIsNoSilence(t *testing.T) {
	var u upstream
	sent := time.Now()
	u.responded(sent.Add(time.Second))
	u.unanswered(rootQuery, sent)
	testutil.Equal(t, u.silent(), false)
	u.unanswered(rootQuery, sent.Add(2*time.Second))
	testutil.Equal(t, u.silent(), true)
}
