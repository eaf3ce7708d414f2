package portcheck

import (
	"context"
	"net/netip"
	"slices"

	"berth/daemon/options"
	"berth/internal/host/firewall"
	"berth/internal/host/runner"
	"berth/internal/host/sockets"
	"berth/internal/netaddr"
)

// ExposedOn returns a public address on which the agent would listen, although it advertises only a private one.
func ExposedOn(cfg *options.Config) (_ netip.Addr, exposed bool) {
	a, all := cfg.Addrs, sockets.HostAddrs()
	i := slices.IndexFunc(all, netaddr.IsPublic)
	if i < 0 || !CanBindAdvertised(cfg) || !netaddr.IsPrivate(a.Advertise) {
		return netip.Addr{}, false
	}
	return all[i], true
}

// CanBindAdvertised reports whether the agent listens on all addresses, and other agents use only one of them.
func CanBindAdvertised(cfg *options.Config) bool {
	a := cfg.Addrs
	return a.Bind.IsUnspecified() && a.AdvertiseWAN == a.Advertise && sockets.IsHost(a.Advertise)
}

// NoteExposure names a public address on which the agent listens without need.
func (k Checker) NoteExposure(cfg *options.Config) {
	if public, exposed := ExposedOn(cfg); exposed {
		k.Say("Note: the agent also listens on the public address %s. To listen only on %s, run this command "+
			"with -advertise %[2]s.", public, cfg.Addrs.Advertise)
	}
}

// NoteFirewall is for ports that no other host has tried.
func (k Checker) NoteFirewall(ctx context.Context, cfg *options.Config) {
	if rules := k.firewallRules(ctx, cfg); rules != "" {
		k.Say("This host has a firewall. Unless it admits other agents already, run\n%s", rules)
	}
}

// firewallRules returns the commands that open the agent's ports on this host, or "" if it has no firewall.
func (k Checker) firewallRules(ctx context.Context, cfg *options.Config) string {
	var rule firewall.Rule
	if iface, _ := cfg.AdvertisedOn(); iface != "" { // behind NAT, packets arrive for another address
		rule.Interface, rule.To = iface, cfg.Addrs.Advertise
	}
	var rules []firewall.Rule
	for _, p := range listeners(cfg) {
		rule.Protocol, rule.Port = p.network, p.number
		rules = append(rules, rule)
	}
	run := func(argv ...string) (string, error) { return runner.Finish(ctx, k.Programs, argv...) }
	return firewall.Find(run).Allow(rules...)
}
