package bridgeprobe

import (
	"context"
	"net/netip"
	"slices"

	"berth/internal/host/firewall"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/sockets"
)

// ExamineOutput finds the addresses of berth that an output filter closes to the host itself. Containers on the host's
// network, and Docker's resolver, query from there too.
func ExamineOutput(ctx context.Context, h *hostdns.Host, domain string, addrs ...netip.AddrPort) (findings []hostdns.Finding) {
	found := findFirewalls(ctx, h)
	for _, at := range slices.Compact(addrs) {
		commands := found.Allow(
			firewall.Rule{Direction: firewall.Out, Interface: "lo", To: at.Addr(), Port: at.Port()},
			firewall.Rule{Direction: firewall.Reply, Interface: "lo", To: at.Addr(), Port: at.Port()})
		if commands != "" && listens(h, at) && isFiltered(ctx, at, domain) && ctx.Err() == nil {
			findings = append(findings, hostdns.Finding{Level: hostdns.Bad,
				Text: "a firewall blocks this host's own DNS queries to " + at.String(),
				Fix:  "allow them and their responses as output:\n" + commands})
		}
	}
	return findings
}

// listens reports whether berth has a TCP socket at an address that this host has.
func listens(h *hostdns.Host, at netip.AddrPort) bool {
	return sockets.IsHost(at.Addr()) && slices.ContainsFunc(sockets.Listening(h.Root, at.Port()), func(s sockets.Socket) bool {
		return s.Network == "tcp" && probe.Answers(s, at) && slices.ContainsFunc(s.Owners, h.IsBerth)
	})
}

// isFiltered distinguishes a filter from a frozen agent, whose handshakes the kernel completes, and which responds by neither
// protocol.
func isFiltered(ctx context.Context, at netip.AddrPort, domain string) bool {
	responds := func(network string) bool {
		_, err := probe.Ask(ctx, network, at, hostdns.LocalName(domain))
		return err == nil
	}
	handshake, cancel := context.WithTimeout(ctx, 2*probeTimeout)
	defer cancel()
	return connect(handshake, at) != nil || responds("tcp") && !responds("udp")
}

// withOutput adds what the host has to send for the incoming packets of rules. A request to a published port needs more than
// a response, because docker-proxy connects to the container.
func withOutput(rules []firewall.Rule) []firewall.Rule {
	all := slices.Clone(rules)
	for _, r := range rules {
		if r.Direction = firewall.Reply; r.Port == 0 {
			r = firewall.Rule{Direction: firewall.Out, Interface: r.Interface}
		}
		all = append(all, r)
	}
	return all
}
