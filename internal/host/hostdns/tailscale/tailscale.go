// Package tailscale lets berth work behind tailscaled, where that program manages resolv.conf. It forwards to the servers
// that the host has otherwise, so berth must never forward all names to it.
package tailscale

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/resolvconf"
)

// publicDomain has the names of all tailnets. Each tailnet has a route for it.
const publicDomain = "ts.net"

// InFront reports whether the host's programs query tailscaled first, through its own file or through Debian's resolvconf.
// openresolv does not count: it puts berth first, and does not list berth in the records that tailscaled reads.
func InFront(h *hostdns.Host) bool {
	conf := h.EffectiveResolvConf()
	return h.TailscaleHasMovedResolvConf() ||
		slices.Index(conf.Servers, hostdns.TailscaleResolver) == 0 && strings.Contains(conf.Comment, "resolvconf(8)")
}

// Domains returns the domains that tailscaled does not forward to berth. The first search domain is the tailnet's, which under
// Headscale may be any domain.
func Domains(h *hostdns.Host) (domains []string) {
	for i, d := range h.EffectiveResolvConf().Domains() {
		added := h.TailscaleHasMovedResolvConf() && !slices.ContainsFunc(resolvconf.Read(h.Follow(hostdns.TailscaleBackup)).Search,
			func(own string) bool { return strings.EqualFold(strings.TrimSuffix(own, "."), d) })
		if strings.HasSuffix(d, "."+publicDomain) {
			domains = append(domains, d, publicDomain) // a shared node keeps the domain of its own tailnet
		} else if i == 0 && added {
			domains = append(domains, d)
		}
	}
	return domains
}

// Advice says how a host gets berth's names whatever the tailnet's settings are.
func Advice(domain string) string {
	return "on the DNS page of Tailscale's admin console, add a berth host's advertised address as a nameserver restricted to " +
		"the domain " + domain + " (also for use with an exit node, if you have one), and the search domain " + hostdns.SearchDomain(domain)
}

// offMark exists while berth has turned accept-dns off. Tailscale keeps that setting over a reboot.
const offMark = hostdns.CopyDir + "/tailscale-dns-off"

// Reload is Toggle for a tailscaled that is in front.
func Reload(ctx context.Context, h *hostdns.Host) error {
	if !InFront(h) {
		return Finish(ctx, h)
	}
	return Toggle(ctx, h)
}

// Toggle makes tailscaled read the host's servers again, which it does only when its settings change.
func Toggle(ctx context.Context, h *hostdns.Host) error {
	mark := hostfile.Entry{Kind: hostfile.Plain, Mode: hostfile.ModeFile, UID: h.EUID()}
	_ = mark.Put(h.Path(offMark)) // a full disk must not prevent an uninstall
	if err := acceptDNS(ctx, h, false); err != nil {
		return restoreBackup(h, err)
	}
	return turnOn(ctx, h)
}

// Finish ends a Toggle that was interrupted. The caller holds the record's lock.
func Finish(ctx context.Context, h *hostdns.Host) error {
	if !h.Exists(offMark) || !h.Runner().Has("tailscale") {
		return nil
	}
	return turnOn(ctx, h)
}

func turnOn(ctx context.Context, h *hostdns.Host) error {
	if err := acceptDNS(ctx, h, true); err != nil {
		return fmt.Errorf("%w; run that command again, or the tailnet's names do not resolve", err)
	}
	return os.RemoveAll(h.Path(offMark))
}

// acceptDNS changes that setting even if ctx has ended, and waits for its effect.
func acceptDNS(ctx context.Context, h *hostdns.Host, accept bool) error {
	_, err := h.Runner().Run(context.WithoutCancel(ctx), "", "tailscale", "set", fmt.Sprint("--accept-dns=", accept))
	accepts := func() bool { return InFront(h) || h.Exists(hostdns.TailscaleRecord) }
	for end := time.Now().Add(h.SettleTime()); err == nil && accepts() != accept && time.Now().Before(end); {
		time.Sleep(20 * time.Millisecond)
	}
	return err
}

// restoreBackup does what a tailscaled that has died has left undone. One that runs takes the file as its new backup.
func restoreBackup(h *hostdns.Host, cause error) error {
	own, err := hostfile.Read(h.Path(hostdns.TailscaleBackup))
	if err != nil || own.Kind == hostfile.Absent || !h.TailscaleHasMovedResolvConf() {
		return fmt.Errorf("%w; restart tailscaled, so that it reads this host's servers again", cause)
	}
	return own.Put(h.Root + hostdns.ResolvConfPath)
}
