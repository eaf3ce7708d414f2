//go:build e2e

package e2e

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// soundResponse is what a validating resolver says. The first label of the name chooses the data.
func soundResponse(q *dns.Msg) *dns.Msg {
	name := q.Question[0].Name
	kind, zone, _ := strings.Cut(strings.ToLower(name), ".")
	do := q.IsEdns0() != nil && q.IsEdns0().Do()
	rrset := func(owner, rrtype, data string) []dns.RR {
		rr, _ := dns.NewRR(fmt.Sprintf("%s 60 %s %s", owner, rrtype, data))
		if !do {
			return []dns.RR{rr}
		}
		sig, _ := dns.NewRR(fmt.Sprintf("%s 60 RRSIG %s 8 2 60 20600101000000 20200101000000 1 %s %s",
			owner, rrtype, zone, strings.Repeat("AAAA", 80)))
		return []dns.RR{rr, sig}
	}
	m := new(dns.Msg).SetReply(q)
	m.RecursionAvailable, m.Compress = true, true
	m.AuthenticatedData = (do || q.AuthenticatedData) && !q.CheckingDisabled && kind != "unsigned"
	switch kind {
	case "nxdomain":
		m.Rcode = dns.RcodeNameError
		fallthrough
	case "nodata":
		m.Ns = rrset(zone, "SOA", "ns.example. root.example. 1 60 60 60 60")
	default:
		m.Answer = rrset(name, "A", "192.0.2.1")
	}
	if do && (len(m.Ns) > 0 || kind == "wildcard") {
		m.Ns = append(m.Ns, rrset("a."+zone, "NSEC", "z."+zone+" A")...)
	}
	if q.IsEdns0() != nil {
		m.SetEdns0(1232, do)
	}
	return m
}

// withFault makes an upstream that answers soundResponse, except for the named fault.
func withFault(fault string) func(dns.ResponseWriter, *dns.Msg) bool {
	var seen sync.Map
	return func(w dns.ResponseWriter, q *dns.Msg) bool {
		const tc = 2
		// Retransmissions get nothing, so a forwarder has to act on the first response.
		if _, again := seen.LoadOrStore(fmt.Sprintf("%T %[1]v %v", w.RemoteAddr(), q), true); again {
			return true
		}
		udp, edns := w.LocalAddr().Network() == "udp", q.IsEdns0() != nil
		m := soundResponse(q)
		if udp && edns {
			m.Truncate(int(q.IsEdns0().UDPSize()))
		}
		out, _ := m.Pack()
		header := func(flags, rcode byte) []byte {
			return append([]byte{out[0], out[1], out[2] | flags, 0x80 | rcode}, make([]byte, 8)...)
		}
		switch {
		case fault == "cut-record" && udp:
			out = out[:len(out)-13]
			out[2] |= tc
		case fault == "bare-tc" && udp:
			out = header(tc, 0)
		case fault == "bare-formerr" && edns:
			out = header(0, dns.RcodeFormatError)
		case fault == "bare-notimp" && edns:
			out = header(0, dns.RcodeNotImplemented)
		case fault == "echoed-formerr" && edns:
			q.Response, q.Rcode = true, dns.RcodeFormatError
			out, _ = q.Pack()
		case fault == "bare-refused":
			out = header(0, dns.RcodeRefused)
		case fault == "bare-nxdomain-first" && udp:
			_, _ = w.Write(header(0, dns.RcodeNameError))
		case fault == "no-tcp" && udp:
			m.Answer, m.Truncated = nil, true
			out, _ = m.Pack()
		case fault == "partial" && udp:
			out[2] |= tc
		case fault == "no-tcp", fault == "partial":
			_ = w.Close()
			return true
		}
		_, _ = w.Write(out)
		return true
	}
}

// stubResult asks as a stub resolver does, over TCP after TC, and sums up what it saw. query is
// the first label of the name, and flags.
func stubResult(port int, zone, query string, limit time.Duration) string {
	label, flags, _ := strings.Cut(query, " ")
	q := new(dns.Msg).SetQuestion(label+"."+zone+".", dns.TypeA)
	q.SetEdns0(512, strings.Contains(flags, "+do"))
	q.AuthenticatedData = strings.Contains(flags, "+ad")
	q.CheckingDisabled = strings.Contains(flags, "+cd")
	client, server, result := dns.Client{Timeout: limit}, fmt.Sprint("127.0.0.1:", port), ""
	m, _, err := client.Exchange(q, server)
	if m != nil && m.Truncated {
		client.Net, result = "tcp", "TC "
		m, _, err = client.Exchange(q, server)
	}
	if err != nil {
		return result + "no response"
	}
	result += fmt.Sprintf("%s %d/%d", dns.RcodeToString[m.Rcode], len(m.Answer), len(m.Ns))
	if m.AuthenticatedData {
		result += " AD"
	}
	return result
}

// Each case has a zone and upstreams of its own, as forwarders remember what a server cannot do.
// With -v the test prints the results of all three forwarders.
func TestDNS_TransportBesideDnsmasqAndUnbound(t *testing.T) {
	testutil.Long(t)
	const found, both = "NOERROR 1/0", "dnsmasq unbound"
	cases := []struct {
		faults  string // of the upstreams, in order
		queries string
		want    string // rcode, records in ANSWER/AUTHORITY
		agree   string // the peers that must have the same result
	}{
		{"none", "nxdomain +do,nxdomain +do", "TC NXDOMAIN 0/4 AD,TC NXDOMAIN 0/4 AD", both},
		{"none", "nodata,nodata +do", "NOERROR 0/1,TC NOERROR 0/4 AD", both},
		{"none", "wildcard +do,wildcard", "TC NOERROR 2/2 AD," + found, both},
		{"none", "a +ad,a", found + " AD," + found, "dnsmasq"},
		{"none", "a,a +ad,a +do", found + "," + found + " AD,NOERROR 2/0 AD", "dnsmasq"},
		{"none", "a +ad +cd,a +ad,unsigned +ad", found + "," + found + " AD," + found, "dnsmasq"},
		{"cut-record", "a", found, "unbound"},
		{"bare-tc", "a", found, "unbound"},
		{"bare-formerr", "a,b", found + "," + found, "unbound"},
		{"bare-notimp", "a", found, "unbound"},
		{"echoed-formerr", "a", found, "unbound"},
		{"bare-refused", "a", "SERVFAIL 0/0", "unbound"},
		{"bare-refused none", "a", found, "unbound"},
		{"bare-nxdomain-first", "a", found, "dnsmasq"},
		{"no-tcp", "a", "SERVFAIL 0/0", ""},
		{"no-tcp none", "a", found, ""},
		{"partial none", "a", found, ""},
	}
	s := newDNSSite(t)
	zone := func(i int) string { return fmt.Sprintf("case%d.example", i) }
	// With this timeout, waiting for a better response shows as none at all.
	berthConf := "dns_config:\n  resolv_conf: ''\n  recursor_timeout: 1m\n" +
		"  recursor_strategy: sequential\n  upstreams:\n"
	unboundConf := ""
	dnsmasqArgs := []string{"--proxy-dnssec", "--cache-size=0"} // its cache does not keep AD
	for i, c := range cases {
		berthConf += fmt.Sprintf("  - domain: %s\n    servers:\n", zone(i))
		unboundConf += fmt.Sprintf("forward-zone:\n  name: %s\n", zone(i))
		for fault := range strings.FieldsSeq(c.faults) {
			u := dnstest.NewUpstream(t)
			u.Behave(withFault(fault))
			host, port, _ := net.SplitHostPort(u.Addr)
			berthConf += fmt.Sprintf("    - %s#%s\n", host, port)
			unboundConf += fmt.Sprintf("  forward-addr: %s@%s\n", host, port)
			dnsmasqArgs = append(dnsmasqArgs, fmt.Sprintf("--server=/%s/%s#%s", zone(i), host, port))
		}
	}
	unboundConf += "forward-zone:\n  name: .\n  forward-addr: " + // and never the root servers
		strings.Replace(dnstest.NewUpstream(t).Addr, ":", "@", 1) + "\n"
	file := writeFile(t, filepath.Join(s.dir, "berth.yaml"), berthConf)
	ports := map[string]int{
		"berth":   startAgent(t, "", "-dev", "-config-file", file).dns,
		"dnsmasq": s.dnsmasq(dnsmasqArgs...),
		"unbound": s.unbound(unboundConf),
	}
	var wg sync.WaitGroup
	for i, c := range cases {
		for name, port := range ports {
			wg.Go(func() {
				checked, limit := strings.Contains("berth "+c.agree, name), 500*time.Millisecond
				if checked {
					limit = 20 * time.Second
				}
				var results []string
				for query := range strings.SplitSeq(c.queries, ",") {
					results = append(results, stubResult(port, zone(i), query, limit))
				}
				got, want := strings.Join(results, ","), c.want
				if name == "unbound" { // it sets AD only after its own validation
					want = strings.ReplaceAll(want, " AD", "")
				}
				t.Logf("%-20s %-30s %-8s %s", c.faults, c.queries, name, got)
				if checked && got != want {
					t.Errorf("%s, faults %q, queries %q: got %s, want %s", name, c.faults, c.queries, got, want)
				}
			})
		}
	}
	wg.Wait()
}

// "#" also starts a comment in each format of configuration files.
func TestDNS_UpstreamWithHashPort(t *testing.T) {
	testutil.Long(t)
	s := newDNSSite(t)
	server := fmt.Sprint("::1#", s.dnsmasq("-a", "::1", "--host-record=www.corp.example,192.0.2.1"))
	file := func(name, format string) []string {
		text := fmt.Sprintf(format, server)
		return []string{"-config-file", writeFile(t, filepath.Join(s.dir, name), text)}
	}
	for name, args := range map[string][]string{
		"flag":     {"-recursor", server},
		"source":   {"-recursor", server + "@::1"},
		"variable": nil,
		"json":     file("a.json", `{"recursors": [%q]} # comment`),
		"hcl":      file("a.hcl", `recursors = [%q] # comment`),
		"domain":   file("a.yaml", `dns_config: {upstreams: [{domain: corp.example, servers: [%q]}]}`),
	} {
		t.Run(name, func(t *testing.T) {
			common := []string{"agent", "-dev", "-config", "dns_config: {resolv_conf: ''}"}
			a := newAgent(t, "", append(common, args...)...)
			if args == nil {
				a.Env = append(a.Env, "BERTH_RECURSORS="+server)
			}
			a.start()
			a.waitLeader()
			testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
				return a.resolves("www.corp.example", dns.TypeA)
			})
		})
	}
}
