package dnsproxy

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"berth/dnsproxy/internal/resolved"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/tailscale"
)

var (
	tailscaleServer = netip.AddrPortFrom(hostdns.TailscaleResolver, 53).String()
	tailnetAddrs    = netip.MustParsePrefix("100.64.0.0/10")
)

// behindTailscale reports whether tailscaled forwards to this server, which reads its upstreams from the file.
func behindTailscale(h *hostdns.Host, file string) bool {
	return file == hostdns.UpstreamsFile && tailscale.InFront(h)
}

// tailnet caches what only Tailscale's CLI tells.
type tailnet struct {
	host       hostdns.Host // the zero value is this machine
	extraNames []string
	expires    time.Time
}

// links routes the tailnet's names to tailscaled, for the containers that query berth directly.
func (t *tailnet) links(file string) []resolved.Link {
	if !behindTailscale(&t.host, file) {
		t.expires = time.Time{}
		return nil
	}
	if time.Now().After(t.expires) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if names, ok := tailscale.ExtraNames(ctx, &t.host); ok {
			t.extraNames = names
		}
		t.expires = time.Now().Add(30 * time.Second)
	}
	domains := tailscale.Domains(&t.host)
	link := resolved.Link{Servers: []string{tailscaleServer}, Domains: domains, Names: t.extraNames}
	if len(domains) > 0 { // without MagicDNS, tailscaled would send reverse names back
		link.Subnets = []netip.Prefix{tailnetAddrs}
	}
	return []resolved.Link{link}
}

// withoutTailscale drops a tailscaled that would send the queries back. The resolvconf hook of a release up to 0.5.0 lists
// it among the other servers. It is listed alone while berth is going in front of it.
func withoutTailscale(file string, upstreams []string) []string {
	others := slices.DeleteFunc(slices.Clone(upstreams), func(u string) bool {
		at, err := netip.ParseAddrPort(u)
		return err == nil && slices.Contains(hostdns.TailscaleResolvers, at.Addr()) && behindTailscale(new(hostdns.Host), file)
	})
	if len(others) == 0 && !new(hostdns.Host).TailscaleHasMovedResolvConf() {
		return upstreams
	}
	return others
}
