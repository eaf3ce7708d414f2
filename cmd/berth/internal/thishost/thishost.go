// Package thishost connects package hostdns to a command's terminal and agent.
package thishost

import (
	"cmp"
	"context"
	"net/netip"
	"os/signal"
	"syscall"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/doctor"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

// PrintAdvice takes the place of the advice to run `berth host install`, which needs Linux.
const PrintAdvice = "`berth host install --mode print` shows how a Mac resolves berth's names"

// agentTimeout bounds the requests for this host's instances.
const agentTimeout = 20 * time.Second

// Open returns this machine, and a context that ends when the user interrupts the command or closes the
// terminal.
func Open(e *cli.Env) (h *hostdns.Host, ctx context.Context, stop func()) {
	ctx, stop = signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	h = &hostdns.Host{Out: plain.NewWriter(e.Stdout), Ask: func(q string) bool { return e.Ask(ctx, q) }}
	if e.Agent != nil {
		h.Reload = func(ctx context.Context) error {
			_, err := e.Agent.Agent().Reload(ctx)
			return err
		}
		h.Warnings = func(ctx context.Context) []string {
			health, _ := e.Agent.Health().Process(ctx, problems.KindPort53) // no agent: no warnings
			return health.Warnings
		}
		h.Recursors = func(ctx context.Context) []string {
			self, _ := e.Agent.Agent().Self(ctx) // no agent or no token: the files tell
			return self.DebugConfig.DNSRecursors
		}
		h.Domain = func(ctx context.Context) string {
			self, _ := e.Agent.Agent().Self(ctx) // no agent or no token: it does not tell
			return self.DebugConfig.DNSDomain
		}
		h.DefaultAddrs = func(ctx context.Context) []string {
			ctx, cancel := context.WithTimeout(ctx, agentTimeout)
			defer cancel()
			self, _ := e.Agent.Agent().Self(ctx) // no agent or no token: nothing to wait for
			return self.DebugConfig.DNSOptionalAddrs
		}
		h.AddedDomains = func(ctx context.Context) []string {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			list, _ := addedDomains(ctx, e.Agent) // what cannot be read is not examined
			return list
		}
		h.Instances = func(ctx context.Context) (netip.Addr, []netip.AddrPort) { return localInstances(ctx, e) }
	}
	return h, ctx, stop
}

// localInstances is hostdns.Host.Instances.
func localInstances(ctx context.Context, e *cli.Env) (advertised netip.Addr, instances []netip.AddrPort) {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	self, _ := e.Agent.Agent().Self(ctx) // it is empty without an agent or a token
	advertised, _ = netip.ParseAddr(self.Member.Addr)
	services, _ := e.Agent.Agent().Services(ctx) // then none is probed
	for _, s := range services {
		if ip, err := netip.ParseAddr(cmp.Or(s.Address, advertised.String())); err == nil && s.Port != 0 {
			instances = append(instances, netip.AddrPortFrom(ip, uint16(s.Port)))
		}
	}
	return advertised, instances
}

// WarnOfHook asks for the step that replaces an unsafe hook. Names resolve all the same, so no exit status changes.
func WarnOfHook(e *cli.Env) {
	if hook := doctor.UnsafeHook(new(hostdns.Host)); hook != "" {
		e.Errorf("Warning: one step is left on this host. Run `berth host install` as root: %s.", hook)
	}
}
