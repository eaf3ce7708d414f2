package main

import (
	"net"
	"strings"
	"time"

	"github.com/miekg/dns"
)

var serviceIPs = []string{"100.100.100.100", "fd7a:115c:a1e0::53"}

// extraRecord has names of the site below it, which tailscaled forwards.
const extraRecord = "bl.example.net."

// hosts are a machine of the tailnet, one that another tailnet shares, and the extra record.
var hosts = map[string]string{"nas." + tailnet + ".": "100.64.0.7", "db.tail5678.ts.net.": "100.64.0.8", extraRecord: "100.64.0.9"}

// listen serves on a high port, to which the unit redirects port 53 of the IPv4 address. The real tailscaled takes
// queries from its tunnel, so it has no socket on port 53 either.
func (d *Daemon) listen() {
	address := net.JoinHostPort(serviceIPs[0], "10053")
	udp, err := net.ListenPacket("udp", address)
	must(err)
	tcp, err := net.Listen("tcp", address)
	must(err)
	go func() { must(dns.ActivateAndServe(nil, udp, d)) }()
	go func() { must(dns.ActivateAndServe(tcp, nil, d)) }()
}

// ServeDNS knows the hosts, and forwards other names outside ts.net.
func (d *Daemon) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	response := new(dns.Msg).SetReply(query)
	q := query.Question[0]
	switch address := hosts[strings.ToLower(q.Name)]; {
	case address == "" && !dns.IsSubDomain("ts.net.", q.Name):
		response = d.forward(w.LocalAddr().Network(), query)
	case address == "":
		response.Rcode = dns.RcodeNameError
	case q.Qtype == dns.TypeA:
		header := dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}
		response.Answer = []dns.RR{&dns.A{Hdr: header, A: net.ParseIP(address)}}
	}
	response.RecursionAvailable, response.Compress = true, true
	_ = w.WriteMsg(response) // the client repeats its query
}

// inFlight keeps a forwarding loop from exhausting the machine.
var inFlight = make(chan struct{}, 256)

// forward queries all upstreams at once, and returns the first response that is neither SERVFAIL nor REFUSED.
func (d *Daemon) forward(network string, query *dns.Msg) *dns.Msg {
	failure := new(dns.Msg).SetRcode(query, dns.RcodeServerFailure)
	select {
	case inFlight <- struct{}{}:
		defer func() { <-inFlight }()
	default:
		return failure
	}
	d.mu.Lock()
	upstreams := d.upstreams
	d.mu.Unlock()
	responses := make(chan *dns.Msg, len(upstreams))
	for _, ip := range upstreams {
		go func() {
			client := dns.Client{Net: network, Timeout: 5 * time.Second}
			response, _, err := client.Exchange(query.Copy(), net.JoinHostPort(ip, "53"))
			if err != nil {
				response = failure
			}
			responses <- response
		}()
	}
	for range upstreams {
		if r := <-responses; r.Rcode != dns.RcodeServerFailure && r.Rcode != dns.RcodeRefused {
			return r
		}
	}
	return failure
}
