package explaincmd

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/miekg/dns"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/lookups"
	"berth/internal/text/plain"
)

var resolveSpecs = []cli.Spec{{
	Name: "resolve", Args: "NAME [TYPE]", Synopsis: "Query an agent's DNS",
	Help: "Prints one record per line. TYPE is A, AAAA, SRV, TXT, PTR, ANY ...; the default is A and AAAA, or PTR when\n" +
		"NAME is an address. The exit status is 1 when the name does not exist. With -node, it queries that node's agent.",
	New: func() cli.Action { return new(resolveCommand) },
}}

type resolveCommand struct {
	addr    string
	node    string
	tcp     bool
	timeout time.Duration
}

func (c *resolveCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	f.StringVar(&c.addr, "dns-addr", "", "DNS server to query, host:port; BERTH_DNS_ADDR, then the agent's own, then 127.0.0.1:8600")
	f.StringVar(&c.node, "node", "", "node whose agent to query")
	f.BoolVar(&c.tcp, "tcp", false, "query over TCP")
	f.DurationVar(&c.timeout, "timeout", 5*time.Second, "query timeout")
}

// defaultDNSAddr is the default address of an agent's DNS.
const defaultDNSAddr = "127.0.0.1:8600"

func (c *resolveCommand) Run(e *cli.Env, args []string) int {
	if len(args) < 1 || len(args) > 2 {
		return e.Errorf("Error: resolve needs a NAME and at most one TYPE")
	}
	name, types, err := question(args)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	if c.node != "" && (c.addr != "" || c.tcp) {
		return e.Errorf("Error: -node asks through the agent: leave out -dns-addr and -tcp")
	}
	addr, ask := c.node, c.askNode
	if c.node == "" {
		addr, ask = c.server(e), c.askServer
	}
	var records []berth.DNSRecord
	missing := false
	for _, t := range types {
		ctx, cancel := context.WithTimeout(e.Ctx, c.timeout)
		r, err := ask(ctx, e, addr, name, t)
		cancel()
		if err != nil {
			return e.Errorf("Error: DNS at %s: %v", addr, err)
		}
		switch r.Status {
		case "NOERROR":
		case "NXDOMAIN":
			missing = true
			continue
		default:
			return e.Errorf("Error: DNS at %s answers %s for %s", addr, r.Status, name)
		}
		for _, a := range r.Answers {
			records = append(records, a)
			e.Text(fmt.Sprintf("%s\t%d\t%s\t%s", a.Name, a.TTL, a.Type, a.Data)) // as dig prints records
		}
	}
	e.Result(records)
	switch {
	case len(records) == 0 && missing: // a resolver that filters AAAA gives NODATA for any name
		defer inventory.SuggestService(e, serviceIn(name))
		return e.Errorf("%s does not exist", name)
	case len(records) == 0:
		names := plain.Each(types, func(t uint16) string { return dns.TypeToString[t] })
		return e.Nothing(fmt.Sprintf("%s has no record of type %s", name, strings.Join(names, " or ")))
	}
	return 0
}

// serviceLabel finds the service in web., _web._tcp.DOMAIN, [TAG.]web.service.DOMAIN and web.short.DOMAIN.
var serviceLabel = regexp.MustCompile(`^([^.]+)\.$|^_([^.]+)\._|([^.]+)\.(?:service|` + berth.SearchLabel + `)\.`)

// serviceIn returns the service that a DNS name asks for, or "".
func serviceIn(name string) string {
	if parts := serviceLabel.FindStringSubmatch(strings.ToLower(name)); parts != nil {
		return cmp.Or(parts[1:]...)
	}
	return ""
}

// question returns the name and the record types to ask for.
func question(args []string) (string, []uint16, error) {
	name := args[0]
	ip, ipErr := netip.ParseAddr(name)
	types := []uint16{dns.TypeA, dns.TypeAAAA}
	if len(args) == 2 {
		t, ok := dns.StringToType[strings.ToUpper(args[1])]
		if !ok {
			return "", nil, fmt.Errorf("%q is not a DNS record type", args[1])
		}
		types = []uint16{t}
	}
	if ipErr == nil && (len(args) == 1 || types[0] == dns.TypePTR) {
		name, err := dns.ReverseAddr(ip.String())
		return name, []uint16{dns.TypePTR}, err
	}
	if _, ok := dns.IsDomainName(name); !ok || name == "" {
		return "", nil, fmt.Errorf("%q is not a domain name", name)
	}
	return dns.Fqdn(name), types, nil
}

// askNode has the agent of a node answer one question.
func (c *resolveCommand) askNode(ctx context.Context, e *cli.Env, node, name string, t uint16) (r berth.Resolution, err error) {
	return e.Agent.Agent().Resolve(ctx, node, name, dns.TypeToString[t])
}

// askServer asks the DNS server at an address.
func (c *resolveCommand) askServer(ctx context.Context, _ *cli.Env, addr, name string, t uint16) (r berth.Resolution, err error) {
	m, err := c.exchange(ctx, addr, name, t)
	if err != nil {
		return r, err
	}
	r.Status = dns.RcodeToString[m.Rcode]
	for _, rr := range m.Answer {
		h := rr.Header()
		r.Answers = append(r.Answers, berth.DNSRecord{Name: h.Name, Type: dns.TypeToString[h.Rrtype], TTL: h.Ttl, Data: strings.TrimPrefix(rr.String(), h.String())})
	}
	return r, nil
}

// exchange sends one question, and repeats it over TCP when the answer is truncated.
func (c *resolveCommand) exchange(ctx context.Context, addr, name string, t uint16) (*dns.Msg, error) {
	m := new(dns.Msg)
	m.SetQuestion(name, t)
	m.SetEdns0(1232, false)
	m.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_LOCAL{Code: lookups.ProbeOption}}
	network := "udp"
	if c.tcp {
		network = "tcp"
	}
	for {
		client := &dns.Client{Net: network, Timeout: c.timeout, UDPSize: 1232}
		r, _, err := client.ExchangeContext(ctx, m, addr)
		if err != nil {
			return nil, err
		}
		if !r.Truncated || network == "tcp" {
			return r, nil
		}
		network = "tcp"
	}
}

// server returns the DNS server to ask: from the flag, the environment, the agent, or the default.
func (c *resolveCommand) server(e *cli.Env) string {
	addr := cmp.Or(c.addr, e.Getenv(client.Both("DNS_ADDR")...))
	if addr == "" {
		addr = cmp.Or(c.agentDNS(e), defaultDNSAddr)
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		addr = net.JoinHostPort(strings.Trim(addr, "[]"), "53")
	}
	return addr
}

// agentDNS asks the agent for the address of its DNS; "" when it has none.
func (c *resolveCommand) agentDNS(e *cli.Env) string {
	ctx, cancel := context.WithTimeout(e.Ctx, 2*time.Second)
	defer cancel()
	self, err := e.Agent.Agent().Self(ctx)
	if err != nil {
		return ""
	}
	for _, a := range self.DebugConfig.DNSAddrs {
		_, addr, ok := strings.Cut(a, "://")
		if !ok {
			addr = a
		}
		host, port, err := net.SplitHostPort(addr)
		if err != nil {
			continue
		}
		if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
			host = "127.0.0.1"
			if ip.Is6() {
				host = "::1"
			}
		}
		return net.JoinHostPort(host, port)
	}
	return ""
}
