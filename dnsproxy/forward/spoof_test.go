package forward

import (
	"fmt"
	"net"
	"testing"

	"berth/dnsproxy/dnstest"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// A counter has many values too, so the test counts the distinct steps from one query to the next.
func TestForwarder_PortAndIDAreUnpredictable(t *testing.T) {
	const queries = 200
	type sent struct{ port, id int }
	seen := make(chan sent, 10*queries)
	u := dnstest.NewUpstream(t)
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		seen <- sent{w.RemoteAddr().(*net.UDPAddr).Port, int(r.Id)}
		return false
	})
	f := start(t, upstreams(u))
	ports, ids := map[int]bool{}, map[int]bool{}
	var last sent
	for range queries {
		ask(t, f, "never-cached-without-soa.test", "A")
		s := <-seen
		ports[s.port-last.port], ids[s.id-last.id] = true, true
		last = s
	}
	if min(len(ports), len(ids)) < queries*9/10 {
		t.Errorf("%d steps between ports, %d between IDs", len(ports), len(ids))
	}
}

func TestForwarder_IgnoresOtherSenders(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	_, port, _ := net.SplitHostPort(u.Addr)
	var others []net.PacketConn
	for _, addr := range []string{"127.0.0.1:0", "127.0.0.2:" + port} {
		c, err := net.ListenPacket("udp", addr)
		testutil.NoError(t, err)
		defer func() { _ = c.Close() }()
		others = append(others, c)
	}
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		m := new(dns.Msg).SetReply(r)
		rr, _ := dns.NewRR(fmt.Sprint(r.Question[0].Name, " 300 A 203.0.113.66"))
		m.Answer = []dns.RR{rr}
		forged, _ := m.Pack()
		for _, c := range others {
			_, _ = c.WriteTo(forged, w.RemoteAddr())
		}
		return false // the true response comes last
	})
	f := start(t, upstreams(u))
	for range 3 { // with new and with reused sockets
		Case{"www.test", "A", wwwOne}.check(t, f)
		purge(f, "test")
	}
}
