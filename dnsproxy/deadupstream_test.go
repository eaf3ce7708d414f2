package dnsproxy

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/testkit/testutil"
)

// flood sends queries for new names until the test ends, at about 100 a second. It returns when
// the number given has been sent.
func flood(t *testing.T, s *Server, client, domain string, first int) {
	conn, err := (&net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(client)}}).Dial("udp", s.Addrs()[0])
	testutil.NoError(t, err)
	var n atomic.Int64
	send := func() {
		query, _ := dnstest.Message(fmt.Sprintf("n%d.%s.%s", n.Add(1), client, domain), "A").Pack()
		_, _ = conn.Write(query)
	}
	for range first {
		send()
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ; t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			send()
		}
	}()
	t.Cleanup(func() { <-done; _ = conn.Close() })
}

func awaitShedding(t *testing.T, s *Server) {
	t.Helper()
	testutil.Eventually(t, 30*time.Second, 5*time.Millisecond, func() error {
		if st := s.Stats(); st.Shed+st.Failed == 0 {
			return fmt.Errorf("no limit is reached with %d queries", st.InFlight)
		}
		return nil
	})
}

func TestTwin_DeadUpstreamCostsOnlyItsOwnNames(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	for name, floods := range map[string][][2]string{
		"one client":   {{"127.0.0.1", "a.vpn"}},
		"many clients": {{"127.0.0.2", "a.vpn"}, {"127.0.0.3", "a.vpn"}, {"127.0.0.4", "a.vpn"}},
		"many domains": {{"127.0.0.2", "a.vpn"}, {"127.0.0.3", "b.vpn"}, {"127.0.0.4", "c.vpn"}},
	} {
		t.Run(name, func(t *testing.T) {
			good, dead := dnstest.NewUpstream(t), dnstest.NewUpstream(t)
			good.Behave(answerAll(outsideIP, 0))
			dead.Behave(dnstest.Silent)
			s := start(t, sample(), upstreams(good), func(c *Config) {
				c.Limits.Concurrent, c.Limits.PerClient = 40, 20
				for _, domain := range []string{"a.vpn", "b.vpn", "c.vpn"} {
					c.Forward.Domains = append(c.Forward.Domains, forward.DomainConfig{Domain: domain, Servers: []string{dead.Addr}})
				}
			})
			for _, f := range floods {
				flood(t, s, f[0], f[1], 30)
			}
			awaitShedding(t, s)
			for i := range 20 {
				testutil.Equal(t, result(t, s, fmt.Sprintf("n%d.test", i), "A", []string{"udp", "tcp"}[i%2]), outsideIP)
			}
		})
	}
}

// The dead server may be behind the default upstream, as with systemd-resolved or a company's forwarder.
func TestTwin_DeadDomainBehindTheDefaultUpstream(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	u := dnstest.NewUpstream(t)
	u.Behave(forNames(".vpn.", dnstest.Silent, answerAll(outsideIP, 0)))
	s := start(t, sample(), upstreams(u), func(c *Config) { c.Forward.Timeout = time.Hour })
	flood(t, s, "127.0.0.1", "a.vpn", 0)
	awaitShedding(t, s)
	for i := range 20 {
		testutil.Equal(t, result(t, s, fmt.Sprintf("n%d.test", i), "A", []string{"udp", "tcp"}[i%2]), outsideIP)
		time.Sleep(20 * time.Millisecond) // the flood takes the slot that was freed
	}
}

func TestTwin_StaleNamesNeedNoSlot(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	u := dnstest.NewUpstream(t, "old.test. 1 A 192.0.2.1")
	s := start(t, sample(), upstreams(u), func(c *Config) { c.Limits.PerClient = 5 })
	result(t, s, "old.test", "A")
	u.Behave(dnstest.Silent)
	time.Sleep(time.Second) // its TTL
	flood(t, s, "127.0.0.1", "test", 10)
	awaitShedding(t, s)
	for _, network := range []string{"udp", "tcp"} {
		testutil.Equal(t, result(t, s, "old.test", "A", network), "192.0.2.1")
		testutil.Equal(t, result(t, s, "nas", "A", network), "NXDOMAIN")
	}
}
