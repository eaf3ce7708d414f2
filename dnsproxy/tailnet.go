package dnsproxy

import (
	"net/netip"
	"slices"

	"berth/dnsproxy/internal/resolved"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/tailscale"
)

var (
	tailscaleServer = netip.AddrPortFrom(hostdns.TailscaleResolver, 53).String()
	// tailscaleServers are the addresses of tailscaled's resolver in both families.
	tailscaleServers = []string{tailscaleServer, "[fd7a:115c:a1e0::53]:53"}
	tailnetAddrs     = netip.MustParsePrefix("100.64.0.0/10")
)

// behindTailscale reports whether tailscaled forwards to this server, which reads its upstreams from the file.
func behindTailscale(file string) bool {
	return file == hostdns.UpstreamsFile && tailscale.InFront(new(hostdns.Host))
}

// tailnetLinks routes the tailnet's names to tailscaled, for the containers that query berth directly.
func tailnetLinks(file string) []resolved.Link {
	if !behindTailscale(file) {
		return nil
	}
	domains := tailscale.Domains(new(hostdns.Host))
	if len(domains) == 0 {
		return nil
	}
	return []resolved.Link{{Servers: []string{tailscaleServer}, Domains: domains, Subnets: []netip.Prefix{tailnetAddrs}}}
}

// withoutTailscale drops a tailscaled that would send the queries back. resolvconf lists it among the other servers.
func withoutTailscale(file string, upstreams []string) []string {
	return slices.DeleteFunc(upstreams, func(u string) bool { return slices.Contains(tailscaleServers, u) && behindTailscale(file) })
}
