package install

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/tailscale"
	"berth/internal/host/resolvconf"
)

// chooseForTailscale keeps a first installation to the containers, if going behind tailscaled could lose names. berth then
// forwards to tailscaled, which does not know berth.
func (o *Options) chooseForTailscale(h *hostdns.Host, f *facts) error {
	if !h.TailscaleHasMovedResolvConf() {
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
	case p.o.Mode == hostdns.ResolvConf && p.h.Exists(hostdns.TailscaleRecord):
		p.o.searchedLater = true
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

// togglesTailscale reports whether c takes berth out of the records that a running tailscaled forwards to.
func togglesTailscale(h *hostdns.Host, c record.Change) bool {
	return c.Step == record.AddResolvconfRecord && h.Exists(hostdns.TailscaleRecord) && !strings.Contains(c.Stdin, "nameserver")
}

// predatesTailscale reports whether the installation r gives a tailscaled that has come since other servers beside berth.
func predatesTailscale(h *hostdns.Host, r *record.Record) bool {
	if r.Mode == hostdns.ResolvConf {
		return h.Exists(hostdns.TailscaleRecord) && !r.Wrote(hostdns.ResolvconfHead)
	}
	written := resolvconf.Parse(r.Change(hostdns.ResolvConfPath).After.Data)
	return len(slices.DeleteFunc(written.Servers, r.IsBerth)) > 0 && h.TailscaleHasMovedResolvConf()
}

// ErrHeldBehind means that Reconcile has done everything except to move berth in front of Tailscale.
var ErrHeldBehind = errors.New("lookups of services can fail while berth is behind Tailscale")

// servedThroughTailscale names the containers that lose services once tailscaled stops forwarding to berth. r may be nil.
func servedThroughTailscale(h *hostdns.Host, r *record.Record) string {
	if r == nil || r.Mode != hostdns.ResolvConf || !predatesTailscale(h, r) {
		return ""
	}
	e, err := probe.InspectEngine(context.Background(), h)
	live, _ := filepath.Glob(h.Path("/run/docker/runtime-*/moby/*")) // with live-restore they outlast dockerd
	if err != nil && (len(live) > 0 || !probe.DockerStarted(h).IsZero()) {
		return "possibly all, since `docker inspect` fails"
	}
	return probe.ContainerNames(slices.DeleteFunc(e.Running(), func(c probe.Container) bool {
		return !probe.QueriesTailscale(h, c) || c.IsAgent()
	}))
}
