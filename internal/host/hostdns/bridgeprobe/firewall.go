package bridgeprobe

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/firewall"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/problems"
)

func programs(ctx context.Context, h *hostdns.Host) firewall.Run {
	return func(argv ...string) (string, error) { return h.Runner().Run(ctx, "", argv...) }
}

func findFirewalls(ctx context.Context, h *hostdns.Host) firewall.Set {
	if h.EUID() != 0 || h.Root != "" {
		return nil
	}
	return firewall.Find(programs(ctx, h))
}

// forwarding gives the rules that Docker's nftables backend needs beside iptables. The finding is a note, since the
// administrator may have narrower ones.
func forwarding(ctx context.Context, h *hostdns.Host) []hostdns.Finding {
	commands := firewall.ForwardForDocker(programs(ctx, h))
	if commands == "" {
		return nil
	}
	return []hostdns.Finding{{Level: hostdns.Warn, Kind: problems.KindFirewall, Note: true,
		Text: "Docker uses nftables, so the policy DROP of iptables' chain FORWARD may block all requests to and from containers",
		Fix:  "let them pass; Docker still admits only the published ports:\n" + commands}}
}

// blockage is one kind of packet that does not arrive.
type blockage struct {
	networks []string
	rules    []firewall.Rule
}

func (b *blockage) add(from bridge, to netip.Addr, port uint16) {
	if !slices.Contains(b.networks, from.label) {
		b.networks = append(b.networks, from.label)
	}
	b.rules = append(b.rules, firewall.Rule{Interface: from.name, Subnet: from.gatewayFor(to).Masked(), To: to, Port: port})
}

func (b *blockage) clients() string { return "containers on " + strings.Join(b.networks, " and ") }

// remedy gives the rules for the firewalls that were found. what is the packets' destination in words.
func (b *blockage) remedy(found firewall.Set, what string) string {
	commands := found.Allow(withOutput(b.rules)...)
	if commands == "" {
		return "allow input from Docker's bridges to " + what + "; no rules of ufw, firewalld, nftables or iptables were found"
	}
	return "allow them to reach " + what + ":\n" + commands
}

// Report has the findings about DNS queries, and about requests to this host's services.
type Report struct{ queries, Requests []hostdns.Finding }

func (r *Report) All() []hostdns.Finding { return slices.Concat(r.queries, r.Requests) }

func (r *Report) NoDNS() bool { return slices.ContainsFunc(r.queries, hostdns.Finding.IsBad) }

func (p bridgeProbe) report(results []bridgeResult) *Report {
	dns, found := p.dns, p.firewalls
	var queries, requests []hostdns.Finding
	var answered, dropped, refused, closed blockage
	var unreached []string
	for _, r := range results {
		outcome := &answered
		switch {
		case r.untested != nil:
			queries = append(queries, untested(r.label, r.untested))
			continue
		case r.dnsDropped:
			outcome = &dropped
		case r.dnsRefused:
			outcome = &refused
		}
		outcome.add(r.bridge, dns.Addr(), dns.Port())
		if r.hostClosed.IsValid() {
			closed.add(r.bridge, r.hostClosed, 0)
		}
		for _, at := range r.unreached {
			closed.add(r.bridge, at.Addr(), 0)
			unreached = append(unreached, at.String())
		}
	}
	if answered.rules != nil {
		queries = append(queries, hostdns.Finding{Level: hostdns.Fine, Text: fmt.Sprintf("%s reach berth at %s", answered.clients(), dns)})
	}
	if dropped.rules != nil {
		queries = append(queries, hostdns.Finding{Level: hostdns.Bad, Kind: problems.KindFirewallDNS,
			Text: "a firewall blocks the DNS queries of " + dropped.clients(),
			Fix:  dropped.remedy(found, dns.String()+", by UDP and TCP")})
	}
	if refused.rules != nil {
		queries = append(queries, hostdns.Finding{Level: hostdns.Bad, Kind: problems.KindFirewallDNS,
			Text: "berth refuses the queries of " + refused.clients(),
			Fix:  "add their subnets, such as " + refused.rules[0].Subnet.String() + ", to dns_config.allow_from"})
	}
	if closed.rules != nil {
		// Docker hands such connections to docker-proxy, so they are input too, unlike those from other hosts.
		f := hostdns.Finding{Level: hostdns.Warn, Kind: problems.KindFirewall, Note: true, // the administrator may have opened only some ports
			Text: "a firewall may keep " + closed.clients() + " from the services of this host",
			Fix:  closed.remedy(found, closed.rules[0].To.String()+" on all ports, or at least on the published ones")}
		if slices.Sort(unreached); unreached != nil {
			f.Level, f.Note = hostdns.Bad, false
			f.Text = fmt.Sprintf("a firewall keeps %s from this host's services at %s",
				closed.clients(), strings.Join(slices.Compact(unreached), ", "))
		}
		requests = append(requests, f)
	}
	return &Report{queries, requests}
}

// proxiedPorts gives the rules for instances at an IPv6 address whose containers have none. docker-proxy accepts their
// connections, which are input even from other hosts. The finding is a note, since only another host can test that.
func (p bridgeProbe) proxiedPorts(bridges []bridge) []hostdns.Finding {
	var rules []firewall.Rule
	for _, at := range p.instances {
		proxied := func(b bridge) bool { return !b.gateway6.IsValid() && slices.Contains(b.published, at.Port()) }
		if at.Addr().Is6() && slices.ContainsFunc(bridges, proxied) {
			rules = append(rules, firewall.Rule{To: at.Addr(), Port: at.Port()})
		}
	}
	commands := p.firewalls.Allow(rules...)
	if commands == "" {
		return nil
	}
	return []hostdns.Finding{{Level: hostdns.Warn, Kind: problems.KindFirewall, Note: true,
		Text: "a firewall may keep other hosts from the published ports of Docker networks without IPv6",
		Fix:  "unless `berth explain` on another host connects, open them; these rules admit any source:\n" + commands}}
}

func untested(where string, why error) hostdns.Finding {
	return hostdns.Finding{Level: hostdns.Warn, Note: true,
		Text: fmt.Sprintf("no query was sent from %s, which a firewall may block: %v", where, why)}
}

// Examine finds out whether containers, also those of future networks, reach berth at dns and this host's services.
func Examine(ctx context.Context, h *hostdns.Host, dns netip.AddrPort, domain string) *Report {
	via := netip.AddrPortFrom(h.StandIn(dns.Addr()), dns.Port())
	if !probe.IsProbed(via.Addr()) {
		return new(Report)
	}
	found := findFirewalls(ctx, h)
	report, err := probeBridges(ctx, h, bridgeProbe{dns: dns, via: via, domain: domain, firewalls: found, future: len(found) > 0 && !h.OnlyLook})
	if err != nil {
		return &Report{queries: []hostdns.Finding{untested("Docker's networks", err)}}
	}
	return report
}
