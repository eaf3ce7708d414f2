package dnsproxy

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// The tests named TestTwin compare what a client gets from the upstreams with what it gets through berth.

const insideIP, outsideIP = "10.7.0.1", "192.0.2.1"

// same fails unless berth's response to query has the rcode and records of u's.
func same(t *testing.T, s *Server, u *dnstest.Upstream, network string, query *dns.Msg) {
	t.Helper()
	exchange := func(addr string) []string {
		m, _, err := (&dns.Client{Net: network, Timeout: time.Minute}).Exchange(query, addr)
		testutil.NoError(t, err)
		return dnstest.Show(m)
	}
	testutil.Equal(t, exchange(s.Addrs()[0]), exchange(u.Addr))
}

// resultFor is result for a client at another address.
func resultFor(t *testing.T, s *Server, client, name, typ string) string {
	t.Helper()
	query, err := dnstest.Message(name, typ).Pack()
	testutil.NoError(t, err)
	src := netip.AddrPortFrom(netip.MustParseAddr(client), 4000)
	var m dns.Msg
	testutil.NoError(t, m.Unpack(s.answerTCP(context.Background(), src, query, s.stats.reader())))
	if len(m.Answer) == 0 {
		return dns.RcodeToString[m.Rcode]
	}
	return dns.Field(m.Answer[len(m.Answer)-1], 1)
}

// resolvConf serves the upstreams on port 53, so it needs testutil.Offline. It returns the option for a
// resolv.conf that has them in order, after lines. Each test takes a subnet of its own.
func resolvConf(t *testing.T, subnet int, lines string, list ...*dnstest.Upstream) func(*Config) {
	t.Helper()
	for i, u := range list {
		ip := fmt.Sprintf("127.0.%d.%d", subnet, i+1)
		conn, err := net.ListenPacket("udp", ip+":53")
		testutil.NoError(t, err)
		ready := make(chan struct{})
		server := &dns.Server{PacketConn: conn, Handler: u, NotifyStartedFunc: func() { close(ready) }}
		go func() { _ = server.ActivateAndServe() }()
		<-ready
		t.Cleanup(func() { _ = server.Shutdown() })
		lines += "\nnameserver " + ip
	}
	file := filepath.Join(t.TempDir(), "resolv.conf")
	testutil.NoError(t, os.WriteFile(file, []byte(lines+"\n"), 0o600))
	return func(c *Config) { c.Forward.ResolvConf = file }
}

type behaviour = func(dns.ResponseWriter, *dns.Msg) bool

// answerAll gives each name an address, after a delay.
func answerAll(ip string, delay time.Duration) behaviour {
	return func(w dns.ResponseWriter, r *dns.Msg) bool {
		time.Sleep(delay)
		m := new(dns.Msg).SetReply(r)
		header := dns.RR_Header{Name: r.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 300}
		m.Answer = []dns.RR{&dns.A{Hdr: header, A: net.ParseIP(ip)}}
		_ = w.WriteMsg(m)
		return true
	}
}

// forNames has special handle the names that contain a text, and usual the others. usual may be nil.
func forNames(text string, special, usual behaviour) behaviour {
	return func(w dns.ResponseWriter, r *dns.Msg) bool {
		if strings.Contains(strings.ToLower(r.Question[0].Name), text) {
			return special(w, r)
		}
		return usual != nil && usual(w, r)
	}
}

func eventuallyResolves(t *testing.T, s *Server, name, typ, want string) {
	t.Helper()
	testutil.Eventually(t, 30*time.Second, 20*time.Millisecond, func() error {
		if got := result(t, s, name, typ); got != want {
			return fmt.Errorf("%s is %s", name, got)
		}
		return nil
	})
}
