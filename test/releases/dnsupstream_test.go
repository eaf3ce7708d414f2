//go:build releases

package releases

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"berth/internal/testkit/testutil"
)

// No configured TTL may be within maxCountdown below those of the upstreams, or between 0 and addedDomainTTL.
const (
	upstreamTTL         = 3000
	upstreamNegativeTTL = 800
	maxCountdown        = 600
	addedDomainTTL      = 30 // berth's limit for forwarded records below an added domain
)

// upstream is the DNS server at 127.0.53.N. All its records have that number, so a response shows its route.
type upstream int

func serveUpstreams(t *testing.T) {
	for u := upstream(1); u <= 5; u++ {
		address := fmt.Sprintf("127.0.53.%d:53", u)
		packets, err := net.ListenPacket("udp", address)
		testutil.NoError(t, err)
		listener, err := net.Listen("tcp", address)
		testutil.NoError(t, err)
		for _, s := range []*dns.Server{{PacketConn: packets, Handler: u}, {Listener: listener, Handler: u}} {
			go func() { _ = s.ActivateAndServe() }() // it ends with an error when its socket is closed
		}
		t.Cleanup(func() {
			_ = packets.Close()
			_ = listener.Close()
		})
	}
}

// ServeDNS has records of most types for every name, unless the name says otherwise.
func (u upstream) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	m := new(dns.Msg).SetReply(query)
	m.RecursionAvailable, m.Compress = true, true
	if query.IsEdns0() != nil {
		m.SetEdns0(1232, false)
	}
	name, qtype := query.Question[0].Name, query.Question[0].Qtype
	for target := aliasTarget(name); target != ""; target = aliasTarget(name) {
		m.Answer = append(m.Answer, upstreamRecord(name, "CNAME "+target))
		if name = target; qtype == dns.TypeCNAME {
			_ = w.WriteMsg(m) // a lost response shows as a difference
			return
		}
	}
	lower, data := strings.ToLower(name), u.data(name, qtype)
	switch {
	case strings.Contains(lower, "fails"):
		m.Rcode, m.Answer = dns.RcodeServerFailure, nil
	case strings.Contains(lower, "none"), strings.HasPrefix(lower, "99."):
		m.Rcode, m.Ns = dns.RcodeNameError, u.authority(lower)
	case data == "":
		m.Ns = u.authority(lower)
	default:
		m.Answer = append(m.Answer, upstreamRecord(name, data))
	}
	_ = w.WriteMsg(m)
}

// aliasTarget returns the target of the upstreams' CNAME at a name, or "". to--NAME is an alias of NAME.
func aliasTarget(name string) string {
	name = strings.ToLower(name)
	if target, ok := strings.CutPrefix(name, "to--"); ok {
		return target
	}
	if strings.Contains(name, "-cname.") {
		return "cdn.example.net."
	}
	return ""
}

// data returns the type and data of a name's record, or "".
func (u upstream) data(name string, qtype uint16) string {
	name = strings.ToLower(name)
	switch {
	case strings.HasPrefix(name, "98."), strings.Contains(name, "-v6.") && qtype != dns.TypeAAAA:
		return ""
	case strings.HasPrefix(name, "rebind.") && qtype == dns.TypeA:
		return fmt.Sprint("A 127.0.9.", u)
	}
	format := map[uint16]string{
		dns.TypeA: "A 198.18.0.%d", dns.TypeAAAA: "AAAA 2001:2::%d", dns.TypeTXT: "TXT upstream%d",
		dns.TypeMX: "MX 1 upstream%d.example.net.", dns.TypeSRV: "SRV 1 1 1 upstream%d.example.net.",
		dns.TypePTR: "PTR upstream%d.example.net.", dns.TypeHTTPS: "HTTPS 1 upstream%d.example.net.",
		dns.TypeANY: "TXT any%d",
	}[qtype]
	if format == "" {
		return ""
	}
	return fmt.Sprintf(format, u)
}

// authority returns the SOA of a zone that consists of a name's last two labels.
func (u upstream) authority(name string) []dns.RR {
	labels := dns.SplitDomainName(name)
	zone := strings.Join(labels[max(0, len(labels)-2):], ".") + "."
	return []dns.RR{&dns.SOA{
		Hdr: dns.RR_Header{Name: zone, Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: upstreamNegativeTTL},
		Ns:  fmt.Sprintf("upstream%d.example.net.", u), Mbox: "root.example.net.", Minttl: upstreamNegativeTTL,
	}}
}

func upstreamRecord(name, data string) dns.RR {
	rr, err := dns.NewRR(fmt.Sprint(name, " ", upstreamTTL, " ", data))
	if err != nil {
		panic(err)
	}
	return rr
}
