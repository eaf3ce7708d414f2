package hostinit

import (
	"context"
	"net/netip"
	"slices"

	"berth/daemon/options"
	"berth/internal/datadir/lastaddr"
	"berth/internal/host/firewall"
	"berth/internal/host/runner"
	"berth/internal/host/sockets"
	"berth/internal/netaddr"
)

// exposedOn returns a public address on which the agent would listen, although it advertises only a private one.
func exposedOn(cfg *options.Config) (_ netip.Addr, exposed bool) {
	a, all := cfg.Addrs, sockets.HostAddrs()
	i := slices.IndexFunc(all, netaddr.IsPublic)
	if i < 0 || !canBindAdvertised(cfg) || !netaddr.IsPrivate(a.Advertise) {
		return netip.Addr{}, false
	}
	return all[i], true
}

// canBindAdvertised reports whether the agent listens on all addresses, and other agents use only one of them.
func canBindAdvertised(cfg *options.Config) bool {
	a := cfg.Addrs
	return a.Bind.IsUnspecified() && a.AdvertiseWAN == a.Advertise && sockets.IsHost(a.Advertise)
}

// shouldBind reports whether the agent is to listen only on its advertised address. That pins the address, so it needs the
// user's choice, or a VPN's address, which DHCP does not change. A repeated run without -advertise closes no port.
func (h *host) shouldBind(cfg *options.Config) bool {
	iface, _ := cfg.AdvertisedOn() // unknown: not a tunnel
	if lastaddr.IsTunnel(iface) {
		return canBindAdvertised(cfg) && (h.Advertise != "" || h.file == "")
	}
	_, exposed := exposedOn(cfg)
	return exposed && h.Advertise != ""
}

func (h *host) noteExposure(cfg *options.Config) {
	if public, exposed := exposedOn(cfg); exposed {
		h.say("Note: the agent also listens on the public address %s. To listen only on %s, run this command "+
			"with -advertise %[2]s.", public, cfg.Addrs.Advertise)
	}
}

// noteFirewall is for ports that no other host has tried.
func (h *host) noteFirewall(ctx context.Context, cfg *options.Config) {
	if rules := firewallRules(ctx, cfg); rules != "" {
		h.say("This host has a firewall. Unless it admits other agents already, run\n%s", rules)
	}
}

// firewallRules returns the commands that open the agent's ports on this host, or "" if it has no firewall.
func firewallRules(ctx context.Context, cfg *options.Config) string {
	var rule firewall.Rule
	if iface, _ := cfg.AdvertisedOn(); iface != "" { // behind NAT, packets arrive for another address
		rule.Interface, rule.To = iface, cfg.Addrs.Advertise
	}
	var rules []firewall.Rule
	for _, p := range listeners(cfg) {
		rule.Protocol, rule.Port = p.network, p.number
		rules = append(rules, rule)
	}
	run := func(argv ...string) (string, error) { return runner.Finish(ctx, programs, argv...) }
	return firewall.Find(run).Allow(rules...)
}
