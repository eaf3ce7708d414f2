package install

import (
	"context"
	"errors"
	"slices"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/tailscale"
)

// chooseForTailscale keeps a first installation to the containers, if going behind tailscaled could lose names. berth then
// forwards to tailscaled, which does not know berth.
func (o *Options) chooseForTailscale(h *hostdns.Host, f *facts) error {
	if !tailscale.InFront(h) {
		return nil
	}
	why, certain := tailscale.Obstacle(context.Background(), h)
	if why == "" {
		return nil
	}
	o.Mode = hostdns.Docker
	o.hostAdvice = "Tailscale manages " + hostdns.ResolvConfPath + ", and " + why + ", so berth serves only containers.\n" +
		"For the host to resolve services too: " + tailscale.Advice(o.Domain)
	if !certain {
		o.hostAdvice += "\nOr, unless the tailnet overrides DNS servers, run: berth host install --mode " + f.Owner + "\n" +
			"Containers then need the tailnet's split domains in dns_config.upstreams, with the server " + hostdns.TailscaleResolver.String()
	}
	if o.NoDocker {
		return errors.New(o.hostAdvice)
	}
	return nil
}

// behindTailscale completes the plan of a host where tailscaled is the first server.
func (p *plan) behindTailscale() error {
	switch {
	case p.o.hostAdvice != "":
		p.note(p.o.hostAdvice)
	case p.o.Mode == hostdns.Docker:
	case hostdns.ByTailscale(p.f.Conf) && slices.Contains(p.f.Conf.Servers, hostdns.TailscaleResolver):
		return errors.New("the only upstream would be Tailscale, which would forward to berth. Run `berth host uninstall`, see that " +
			hostdns.TailscaleBackup + " names your site's DNS servers, restart tailscaled, and install again")
	case tailscale.InFront(p.h):
		p.o.searchedLater = true
		p.aside("Tailscale stays the first server and forwards to berth. Its accept-dns is turned off and on again for that")
		if p.o.Fallback && p.h.TailscaleHasMovedResolvConf() {
			p.o.Fallback = false
			p.note("the former servers do not stay as a fallback, since Tailscale would query them together with berth")
		}
	}
	return nil
}

// checkNoRace returns an error if the host's lookups of services would succeed only by luck. Only the user may give those up.
func checkNoRace(ctx context.Context, h *hostdns.Host, o Options) error {
	if o.Mode == hostdns.Docker || o.unattended {
		return nil
	}
	if fault, fix := tailscale.Race(ctx, h, o.Domain); fault != "" {
		return errors.New(fault + ": " + fix)
	}
	return nil
}
