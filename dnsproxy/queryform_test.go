package dnsproxy

import (
	"fmt"
	"strings"
	"testing"

	"berth/dnsproxy/dnstest"

	"github.com/miekg/dns"
)

func isUDP(w dns.ResponseWriter) bool { return w.LocalAddr().Network() == "udp" }

// Each upstream fails for some form of a query, but not for that of the client.
func TestTwin_UpstreamsThatDislikeAForm(t *testing.T) {
	t.Parallel()
	type dislike = func(dns.ResponseWriter, *dns.Msg) bool
	edns := func(_ dns.ResponseWriter, r *dns.Msg) bool { return r.IsEdns0() != nil }
	capitals := func(_ dns.ResponseWriter, r *dns.Msg) bool {
		return r.Question[0].Name != strings.ToLower(r.Question[0].Name)
	}
	dislikes := map[string]dislike{
		"EDNS": edns, "capitals": capitals,
		"AD":  func(_ dns.ResponseWriter, r *dns.Msg) bool { return r.AuthenticatedData },
		"UDP": func(w dns.ResponseWriter, _ *dns.Msg) bool { return isUDP(w) },
	}
	for _, c := range []string{
		"EDNS drop", "EDNS FORMERR", "EDNS NOTIMP", "EDNS SERVFAIL", "EDNS REFUSED", "AD drop", "AD FORMERR",
		"capitals drop", "capitals NXDOMAIN", "capitals SERVFAIL", "UDP drop", "UDP REFUSED",
	} {
		t.Run(c, func(t *testing.T) {
			t.Parallel()
			what, reaction := strings.Fields(c)[0], behaviour(dnstest.Silent)
			if code, ok := dns.StringToRcode[strings.Fields(c)[1]]; ok {
				reaction = dnstest.Rcode(code)
			}
			u := dnstest.NewUpstream(t, testSOA, "www.long-name.test. 300 A 192.0.2.1")
			u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool { return dislikes[what](w, r) && reaction(w, r) })
			s, network := start(t, sample(), upstreams(u)), "udp"
			if what == "UDP" {
				network = "tcp"
			}
			same(t, s, u, network, dnstest.Message("www.long-name.test", "A"))
			if network == "udp" {
				same(t, s, u, network, dnstest.Message("none.long-name.test", "A"))
			}
		})
	}
}

func TestTwin_UpstreamThatMindsTheCase(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA)
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		name := r.Question[0].Name
		return (name == "Printer.test." || name == "nas.test.") && answerAll(insideIP, 0)(w, r)
	})
	s := start(t, sample(), upstreams(u))
	for _, name := range []string{"Printer.test", "NAS.test", "nas.test"} {
		same(t, s, u, "udp", dnstest.Message(name, "A"))
	}
}

func TestTwin_LargeResponseWithoutTCP(t *testing.T) {
	var lines []string
	for i := range 120 {
		lines = append(lines, fmt.Sprintf("www.test. 300 A 192.0.2.%d", i+1))
	}
	u := dnstest.NewUpstream(t, lines...)
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		if !isUDP(w) {
			return w.Close() == nil
		}
		m := u.Answer(r)
		m.Truncate(int(r.IsEdns0().UDPSize()))
		return w.WriteMsg(m) == nil
	})
	same(t, start(t, sample(), upstreams(u)), u, "udp", dnstest.Message("www.test", "A", "edns=4096"))
}
