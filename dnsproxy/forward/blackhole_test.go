package forward

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// removeTimeouts makes any wait for a silent upstream last an hour, so a response proves that there was no wait.
func removeTimeouts(f *Forwarder) {
	cfg, cache := f.routes.Load().cfg, *f.cache.cfg.Load()
	cfg.Timeout, cache.StaleAfter = time.Hour, time.Hour
	f.Configure(cfg, cache)
}

// awaitProbes returns when the forwarder has begun to probe its silent upstreams.
func awaitProbes(t testing.TB, f *Forwarder) {
	t.Helper()
	testutil.Eventually(t, 5*time.Second, 5*time.Millisecond, func() error {
		if !f.routes.Load().group(Default).reported.Load() {
			return errors.New("no probe yet")
		}
		return nil
	})
}

// awaitRecovery returns when the forwarder has noticed the return of an upstream.
func awaitRecovery(t testing.TB, f *Forwarder) {
	t.Helper()
	testutil.Eventually(t, 5*time.Second, 5*time.Millisecond, func() error {
		if f.cache.recovered.Load() == 0 {
			return errors.New("the return is not noticed")
		}
		return nil
	})
}

// BenchmarkForwarder_Recovery measures how long the return of an upstream goes unnoticed: the aim is below 1 s.
func BenchmarkForwarder_Recovery(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		u := dnstest.NewUpstream(b)
		u.Behave(dnstest.Silent)
		f := start(b, upstreams(u))
		ask(b, f, "www.test", "A")
		awaitProbes(b, f)
		u.Behave(nil)
		b.StartTimer()
		awaitRecovery(b, f)
	}
}

// TestForwarder_BlackHole silences the only upstream: cached names do not wait for it, other names fail, and a query
// that is waiting gets its response when the upstream returns.
func TestForwarder_BlackHole(t *testing.T) {
	t.Parallel()
	u := dnstest.NewUpstream(t, testSOA, "www.test. 300 A 192.0.2.1", "old.test. 2 A 192.0.2.2", "new.test. 300 A 192.0.2.3", "last.test. 300 A 192.0.2.4")
	s := start(t, upstreams(u))
	Case{"www.test", "A", wwwOne}.check(t, s)
	Case{"old.test", "A", "NOERROR\nan old.test. 2 A 192.0.2.2"}.check(t, s)
	u.Behave(dnstest.Silent)
	forwarded := s.Stats().Forwarded
	var clients sync.WaitGroup
	clients.Go(func() {
		m := ask(t, s, "new.test", "A", "edns=1232")
		if m.Rcode != dns.RcodeServerFailure {
			t.Errorf("got %v", m)
		}
	})
	for range 20 {
		Case{"www.test", "A", wwwOne}.check(t, s)
	}
	clients.Wait()
	testutil.Equal(t, s.Stats().Forwarded, forwarded+1)
	removeTimeouts(s)
	Case{"old.test", "A", "NOERROR\nan old.test. 30 A 192.0.2.2"}.check(t, s)

	clients.Go(func() { // this query is sent while no upstream responds
		Case{"last.test", "A", "NOERROR\nan last.test. 300 A 192.0.2.4"}.check(t, s)
	})
	sent := u.Queries.Load()
	testutil.Eventually(t, 5*time.Second, 5*time.Millisecond, func() error {
		if n := u.Queries.Load() - sent; n < 6 { // its attempts, and probes
			return fmt.Errorf("%d datagrams", n)
		}
		return nil
	})
	awaitProbes(t, s)
	u.Behave(nil)
	clients.Wait()
	awaitRecovery(t, s)
	Case{"new.test", "A", "NOERROR\nan new.test. 300 A 192.0.2.3"}.check(t, s)
}

// TestForwarder_ShortOutage: a question that was sent while the upstream was away is sent again, and answered.
func TestForwarder_ShortOutage(t *testing.T) {
	t.Parallel()
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	s := start(t, upstreams(u), func(c *setup) { c.Forward.Timeout = 30 * time.Second })
	u.Behave(dnstest.Silent)
	var client sync.WaitGroup
	client.Go(func() {
		Case{"www.test", "A", wwwOne}.check(t, s)
	})
	testutil.Eventually(t, 10*time.Second, 5*time.Millisecond, func() error {
		if n := u.Queries.Load(); n < 4 { // all attempts, and one that was sent again
			return fmt.Errorf("%d datagrams", n)
		}
		return nil
	})
	u.Behave(nil)
	client.Wait()
}

// TestForwarder_ReturnEndsRememberedFailures: the return of an upstream ends a failure that is remembered for 4 s, and a
// refresh that has to wait for 30 s.
func TestForwarder_ReturnEndsRememberedFailures(t *testing.T) {
	t.Parallel()
	u := dnstest.NewUpstream(t, testSOA, "www.test. 300 A 192.0.2.1", "old.test. 2 A 192.0.2.2")
	s := start(t, upstreams(u), func(c *setup) { c.Forward.Timeout = 300 * time.Millisecond })
	Case{"old.test", "A", "NOERROR\nan old.test. 2 A 192.0.2.2"}.check(t, s)
	u.Behave(dnstest.Silent)
	for range 3 {
		testutil.Equal(t, ask(t, s, "www.test", "A").Rcode, dns.RcodeServerFailure)
		age(s, 5*time.Second)
	}
	testutil.Equal(t, ask(t, s, "www.test", "A").Rcode, dns.RcodeServerFailure)
	Case{"old.test", "A", "NOERROR\nan old.test. 30 A 192.0.2.2"}.check(t, s)
	awaitProbes(t, s)
	u.Behave(nil)
	awaitRecovery(t, s)
	Case{"www.test", "A", wwwOne}.check(t, s)
	Case{"old.test", "A", "NOERROR\nan old.test. 2 A 192.0.2.2"}.check(t, s)
}

// TestForwarder_SlowUpstreamDelaysStaleOnce: only the first client waits for a dead upstream.
func TestForwarder_SlowUpstreamDelaysStaleOnce(t *testing.T) {
	t.Parallel()
	u := dnstest.NewUpstream(t, "www.test. 2 A 192.0.2.1")
	s := start(t, upstreams(u), func(c *setup) {
		c.Forward.Timeout, c.Cache.StaleAfter = 2*time.Second, 1500*time.Millisecond
	})
	Case{"www.test", "A", "NOERROR\nan www.test. 2 A 192.0.2.1"}.check(t, s)
	age(s, 10*time.Second)
	u.Behave(dnstest.Silent)
	Case{"www.test", "A", wwwStale}.check(t, s)
	testutil.Eventually(t, 5*time.Second, 5*time.Millisecond, func() error {
		if up := s.Stats().Upstreams[0]; up.Failures == 0 {
			return fmt.Errorf("not given up yet")
		}
		return nil
	})
	removeTimeouts(s)
	for range 10 {
		Case{"www.test", "A", wwwStale}.check(t, s)
	}
}

// TestForwarder_TimeLimitBelowPatience: a question ends at its time limit, also when the upstream may take longer.
func TestForwarder_TimeLimitBelowPatience(t *testing.T) {
	u := dnstest.NewUpstream(t)
	u.Behave(dnstest.Silent)
	f := start(t, upstreams(u), func(c *setup) { c.Forward.Policy, c.Forward.Timeout = PolicySequential, 50*time.Millisecond })
	testutil.Equal(t, ask(t, f, "www.test", "A").Rcode, dns.RcodeServerFailure)
	testutil.Equal(t, f.Stats().Upstreams[0].Sent, uint64(1)) // the end of its patience would start a second attempt
}

func TestForwarder_ForgetsTheFailureOfAFormerUpstream(t *testing.T) {
	former, next := dnstest.NewUpstream(t), dnstest.NewUpstream(t, "www.test. 60 A 9.9.9.9")
	f := start(t, upstreams(former))
	former.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		if strings.EqualFold(r.Question[0].Name, "www.test.") {
			cfg := f.routes.Load().cfg
			cfg.Upstreams = []string{next.Addr}
			f.Configure(cfg, *f.cache.cfg.Load())
		}
		return dnstest.Rcode(dns.RcodeServerFailure)(w, r)
	})
	testutil.Equal(t, ask(t, f, "www.test", "A").Rcode, dns.RcodeServerFailure)
	testutil.Equal(t, len(ask(t, f, "www.test", "A").Answer), 1)
}
