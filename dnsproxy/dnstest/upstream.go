// Package dnstest helps to test DNS: an upstream that may misbehave, packets made by hand, and answers as text.
package dnstest

import (
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// Upstream is a resolver that answers from zone text and may misbehave.
type Upstream struct {
	Addr    string
	Queries atomic.Int64
	TCP     atomic.Int64 // those of Queries that came over TCP

	mu      sync.Mutex
	records map[string][]dns.RR                         // "name. TYPE"
	handle  func(w dns.ResponseWriter, r *dns.Msg) bool // true: it has answered, or will not
}

// NewUpstream serves records given as zone lines on UDP and TCP of a free port.
func NewUpstream(t testing.TB, lines ...string) *Upstream {
	t.Helper()
	u := &Upstream{records: map[string][]dns.RR{}}
	u.Set(t, lines...)
	l, p := listen(t)
	u.Addr = l.Addr().String()
	ready := make(chan struct{}, 2)
	up := func() { ready <- struct{}{} }
	us := &dns.Server{PacketConn: p, Handler: u, NotifyStartedFunc: up, MsgAcceptFunc: func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept }}
	ts := &dns.Server{Listener: l, Handler: u, NotifyStartedFunc: up}
	var wg sync.WaitGroup
	wg.Go(func() { _ = us.ActivateAndServe() })
	wg.Go(func() { _ = ts.ActivateAndServe() })
	<-ready
	<-ready
	t.Cleanup(func() { _ = us.Shutdown(); _ = ts.Shutdown(); wg.Wait() })
	return u
}

// listen binds a port that is free for TCP and for UDP: the system looks for one of them only.
func listen(t testing.TB) (net.Listener, net.PacketConn) {
	t.Helper()
	for tries := 1; ; tries++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		testutil.NoError(t, err)
		p, err := net.ListenPacket("udp", l.Addr().String())
		if err == nil {
			return l, p
		}
		_ = l.Close()
		if tries == 100 {
			t.Fatal(err)
		}
	}
}

// Set replaces the records.
func (u *Upstream) Set(t testing.TB, lines ...string) {
	t.Helper()
	u.mu.Lock()
	defer u.mu.Unlock()
	clear(u.records)
	for _, l := range lines {
		rr, err := dns.NewRR(l)
		testutil.NoError(t, err)
		k := strings.ToLower(rr.Header().Name) + " " + dns.TypeToString[rr.Header().Rrtype]
		u.records[k] = append(u.records[k], rr)
	}
}

// Behave lets f handle questions before the records do; nil ends that.
func (u *Upstream) Behave(f func(w dns.ResponseWriter, r *dns.Msg) bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.handle = f
}

// ServeDNS answers a question.
func (u *Upstream) ServeDNS(w dns.ResponseWriter, r *dns.Msg) {
	u.Queries.Add(1)
	if w.LocalAddr().Network() == "tcp" {
		u.TCP.Add(1)
	}
	u.mu.Lock()
	handle := u.handle
	u.mu.Unlock()
	if handle != nil && handle(w, r) {
		return
	}
	_ = w.WriteMsg(u.Answer(r))
}

// Answer is the reply from the records: CNAMEs are followed, a missing name is NXDOMAIN with
// the SOA of "test.".
func (u *Upstream) Answer(r *dns.Msg) *dns.Msg {
	u.mu.Lock()
	defer u.mu.Unlock()
	m := new(dns.Msg)
	m.SetReply(r)
	m.RecursionAvailable, m.Compress = true, true
	name := strings.ToLower(r.Question[0].Name)
	for range 8 {
		m.Answer = append(m.Answer, u.records[name+" "+dns.TypeToString[r.Question[0].Qtype]]...)
		c := u.records[name+" CNAME"]
		if len(c) == 0 || r.Question[0].Qtype == dns.TypeCNAME {
			break
		}
		m.Answer = append(m.Answer, c[0])
		name = strings.ToLower(c[0].(*dns.CNAME).Target)
	}
	if len(m.Answer) == 0 {
		m.Ns = u.records["test. SOA"]
		m.Rcode = dns.RcodeNameError
		for k := range u.records {
			if strings.HasPrefix(k, name+" ") {
				m.Rcode = dns.RcodeSuccess
			}
		}
	}
	return m
}

// Rcode answers every question with that rcode.
func Rcode(code int) func(dns.ResponseWriter, *dns.Msg) bool {
	return func(w dns.ResponseWriter, r *dns.Msg) bool {
		m := new(dns.Msg)
		m.SetRcode(r, code)
		_ = w.WriteMsg(m)
		return true
	}
}

// Silent answers nothing.
func Silent(dns.ResponseWriter, *dns.Msg) bool { return true }
