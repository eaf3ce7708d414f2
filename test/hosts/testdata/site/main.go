// Site is a company's resolver, 30 ms away. Its arguments are the addresses that have the reverse name
// host.corp.example. Without arguments it is a near public resolver, which has only example.com.
// No record may be cached, so that each lookup takes the whole way.
package main

import (
	"flag"
	"fmt"
	"log"
	"maps"
	"strings"
	"time"

	"github.com/miekg/dns"
)

const chainLength = 17

var (
	records        = map[string]string{"example.com.": "A 192.0.2.80"}
	distance, slow time.Duration
)

func main() {
	branch := flag.Bool("branch", false, "be the resolver of another office, which has none of the company's names")
	flag.Parse()
	if *branch {
		records["wiki.branch.example."] = "A 10.8.0.1"
	} else if flag.NArg() > 0 {
		becomeCompany(flag.Args())
	}
	go func() { log.Fatal(dns.ListenAndServe(":53", "tcp", dns.HandlerFunc(respond))) }()
	log.Fatal(dns.ListenAndServe(":53", "udp", dns.HandlerFunc(respond)))
}

func becomeCompany(hosts []string) {
	distance, slow = 30*time.Millisecond, 1500*time.Millisecond
	maps.Copy(records, map[string]string{
		"wiki.corp.example.":        "A 10.7.0.1",
		"1.0.7.10.in-addr.arpa.":    "PTR wiki.corp.example.",
		"printer.":                  "A 10.7.0.4",
		"slow.corp.example.":        "A 10.7.0.2",
		"*.corp.example.":           "A 10.7.0.99",
		"2.0.0.127.bl.example.net.": "A 127.0.0.2",
	})
	for i := range chainLength {
		records[fmt.Sprintf("c%d.corp.example.", i)] = fmt.Sprintf("CNAME c%d.corp.example.", i+1)
	}
	records[fmt.Sprintf("c%d.corp.example.", chainLength)] = "A 10.7.0.3"
	for _, ip := range hosts {
		name, _ := dns.ReverseAddr(ip)
		records[name] = "PTR host.corp.example."
	}
}

func respond(w dns.ResponseWriter, query *dns.Msg) {
	m := new(dns.Msg).SetReply(query)
	m.RecursionAvailable, m.Compress = true, true
	if query.IsEdns0() != nil {
		m.SetEdns0(1232, false)
	}
	q := query.Question[0]
	time.Sleep(distance)
	if strings.EqualFold(q.Name, "slow.corp.example.") {
		time.Sleep(slow - distance)
	}
	for name := q.Name; name != ""; {
		data, ok := records[strings.ToLower(name)]
		if !ok && dns.IsSubDomain("corp.example.", name) {
			data, ok = records["*.corp.example."]
		}
		if !ok {
			m.Rcode = dns.RcodeNameError
			break
		}
		rr, _ := dns.NewRR(name + " 0 " + data)
		name = ""
		if alias, ok := rr.(*dns.CNAME); ok {
			name = alias.Target
		}
		if name != "" || rr.Header().Rrtype == q.Qtype {
			m.Answer = append(m.Answer, rr)
		}
	}
	_ = w.WriteMsg(m)
}
