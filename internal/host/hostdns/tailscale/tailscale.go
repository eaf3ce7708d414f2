// Package tailscale lets berth work behind tailscaled, where that program manages resolv.conf. It forwards to the servers
// that the host has otherwise, so berth must never forward all names to it.
package tailscale

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/resolvconf"
)

// publicDomain has the names of all tailnets. Each tailnet has a route for it.
const publicDomain = "ts.net"

// InFront reports whether the host's programs query tailscaled first, through its own file or through resolvconf.
func InFront(h *hostdns.Host) bool {
	conf := h.EffectiveResolvConf()
	return h.TailscaleHasMovedResolvConf() ||
		slices.Index(conf.Servers, hostdns.TailscaleResolver) == 0 && strings.Contains(conf.Comment, "resolvconf")
}

// Domains returns the search domains that tailscaled answers itself. It lists the tailnet's first, which under Headscale
// may be any domain.
func Domains(h *hostdns.Host) (domains []string) {
	for i, d := range h.EffectiveResolvConf().Domains() {
		added := h.TailscaleHasMovedResolvConf() && !slices.ContainsFunc(resolvconf.Read(h.Follow(hostdns.TailscaleBackup)).Search,
			func(own string) bool { return strings.EqualFold(strings.TrimSuffix(own, "."), d) })
		if i == 0 && added || strings.HasSuffix(d, "."+publicDomain) {
			domains = append(domains, d)
		}
	}
	return domains
}

// Obstacle says why a name could be lost with berth behind tailscaled, or is "".
func Obstacle(ctx context.Context, h *hostdns.Host) string {
	var status struct {
		Resolvers      []json.RawMessage
		SplitDNSRoutes map[string][]json.RawMessage
	}
	out, err := h.Runner().Run(ctx, "", "tailscale", "dns", "status", "--json")
	switch {
	case err != nil || json.Unmarshal([]byte(out), &status) != nil:
		return "`tailscale dns status --json` does not show its settings"
	case len(status.Resolvers) > 0:
		return "the tailnet overrides this host's DNS servers"
	}
	for _, domain := range slices.Sorted(maps.Keys(status.SplitDNSRoutes)) {
		if name := strings.TrimSuffix(domain, "."); name != publicDomain && len(status.SplitDNSRoutes[domain]) > 0 {
			return "the tailnet has its own servers for " + name
		}
	}
	return ""
}

// Advice says how a host gets berth's names whatever the tailnet's settings are.
func Advice(domain string) string {
	return "on the DNS page of Tailscale's admin console, add a berth host's advertised address as a nameserver restricted to " +
		"the domain " + domain + ", and the search domain " + hostdns.SearchDomain(domain)
}

// Reload makes a tailscaled that is in front read the host's servers again, which it does only when its settings change.
func Reload(ctx context.Context, h *hostdns.Host) error {
	if !InFront(h) {
		return nil
	}
	ctx = context.WithoutCancel(ctx) // the setting must not stay off
	set := func(accept bool) error {
		_, err := h.Runner().Run(ctx, "", "tailscale", "set", fmt.Sprint("--accept-dns=", accept))
		for end := time.Now().Add(h.SettleTime()); err == nil && InFront(h) != accept && time.Now().Before(end); {
			time.Sleep(20 * time.Millisecond)
		}
		return err
	}
	if err := set(false); err != nil {
		return restoreBackup(h, err)
	}
	if err := set(true); err != nil {
		return fmt.Errorf("%w; run that command again, or the tailnet's names do not resolve", err)
	}
	return nil
}

// restoreBackup does what a tailscaled that has died has left undone. One that runs takes the file as its new backup.
func restoreBackup(h *hostdns.Host, cause error) error {
	own, err := hostfile.Read(h.Path(hostdns.TailscaleBackup))
	if err != nil || own.Kind == hostfile.Absent || !h.TailscaleHasMovedResolvConf() {
		return fmt.Errorf("%w; restart tailscaled, so that it reads this host's servers again", cause)
	}
	return own.Put(h.Root + hostdns.ResolvConfPath)
}
