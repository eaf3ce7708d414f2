// Package dnslisten binds the sockets of the agent's DNS server, and keeps the host's lookups working around a start.
//
// It takes sockets from systemd and from the standby, which is the process that forwards outside names while no agent
// runs, and hands them back. It leaves port 53 to a program that has held it, and runs a forwarding server while the agent
// cannot start. The only file that it writes is dnsport's list of those programs.
package dnslisten

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"berth/daemon/internal/dnsport"
	"berth/daemon/internal/standby"
	"berth/daemon/options"
	"berth/dnsproxy"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/sdnotify"
	"berth/internal/host/sockets"
	"berth/internal/problems"
	"berth/internal/signal"
)

var (
	port53Denied = problems.Finding{
		Kind:   problems.KindPort53,
		Remedy: "Grant that, or set `ports: {dns: 8600}` if that port is enough. Then restart berth.",
		Why:    "berth may not bind port 53, and answers DNS only on port 8600: " + sockets.LowPortRemedy,
	}
	port53Failed = problems.Finding{
		Kind: problems.KindPort53, Remedy: "Its log has the cause and the remedy.",
		Why: "berth could not bind port 53 of 127.0.0.1",
	}
)

// Listeners serves one run of an agent. Only Findings and ServesHost may be called concurrently.
type Listeners struct {
	Log           *slog.Logger
	Options       *options.Config
	InUnit        bool              // the agent runs as a unit with Type=notify
	FDs           *sdnotify.FDStore // nil unless the unit has a file descriptor store
	StandbySocket string
	StandbyRules  datadir.File

	guard *dnsport.Guard
	link  *standby.Link
}

// Guard returns the guard of the default listeners on port 53, which the caller runs, or nil if there are none.
func (l *Listeners) Guard() *dnsport.Guard { return l.guard }

// Link returns the connection to the standby, which need not be running. It is nil before Listen, and unless HasStandby.
func (l *Listeners) Link() *standby.Link { return l.link }

// GuardPort53 prepares the default listeners on port 53. A configured port needs no guard.
// Call it before Listen. dir is where berth may write, if anywhere.
func (l *Listeners) GuardPort53(dir string) {
	if l.Options.Addrs.DNSDenied {
		l.Log.With("part", "dns").Warn(port53Denied.String())
	}
	if len(l.Options.Addrs.DNSOptional) == 0 {
		return
	}
	l.guard = dnsport.New(dnsport.Config{
		Log: l.Log.With("part", "dns"), Dir: dir, Granted: func(ip netip.Addr) bool { return record.Granted(new(hostdns.Host), ip) },
		OnBridge: func(ip netip.Addr) bool { // also while the bridge is down
			return ip != l.Options.Addrs.Advertise || options.InterfaceHas("docker0", ip)
		},
	})
}

// Listen makes a DNS server that leaves port 53 to the program that has held it.
func (l *Listeners) Listen(c dnsproxy.Config) (*dnsproxy.Server, error) {
	c.Sockets = l.socketStore()
	if hasPort53(l.Options) { // the addresses exist only if `berth host install` has added them
		c.OptionalAddrs = append(slices.Clone(c.OptionalAddrs), hostdns.OwnAddr.String()+"/32:53", hostdns.LinkAddr.String()+"/32:53")
	}
	if l.guard != nil {
		c.Guard = l.guard
		// By name too: the bridge has another address after a change of Docker's bip.
		c.OptionalAddrs = append(slices.Clone(c.OptionalAddrs), "docker0:53")
	}
	return dnsproxy.New(c)
}

// Findings explains why the bound addresses lack the default ones on port 53.
func (l *Listeners) Findings(bound []string) []problems.Finding {
	if l.Options.Addrs.DNSDenied {
		return []problems.Finding{port53Denied}
	}
	if l.guard == nil {
		return nil
	}
	left := l.guard.Findings()
	if len(left) == 0 && !slices.Contains(bound, "127.0.0.1:53") {
		return []problems.Finding{port53Failed}
	}
	return left
}

// hasPort53 reports whether the agent may listen on that port.
func hasPort53(c *options.Config) bool {
	on53 := func(addr string) bool { return strings.HasSuffix(addr, ":53") }
	return slices.ContainsFunc(slices.Concat(c.Addrs.DNS, c.Addrs.DNSOptional), on53) ||
		c.DNS.Dnsmasq != nil && c.DNS.Dnsmasq.Listen.Port == 53
}

// HasStandby reports whether the host's standby, if there is one, stands in for this agent. The standby does not yield to an
// agent without port 53, or to a second agent on the host.
func (l *Listeners) HasStandby() bool {
	return hasPort53(l.Options) && (l.InUnit || l.Options.Node.DataDir == filepath.Dir(hostdns.RecordFile))
}

// socketStore returns what keeps the DNS sockets open between agents, or nil. The first call takes them from the standby.
func (l *Listeners) socketStore() dnsproxy.SocketStore {
	if l.link == nil && l.HasStandby() {
		l.link = standby.Open(l.StandbySocket, cmp.Or(l.FDs, new(sdnotify.FDStore)), l.Log.With("part", "dns"))
	}
	switch {
	case l.link != nil:
		return l.link
	case l.FDs != nil:
		return l.FDs
	}
	return nil
}

// Serve runs a server, to which the standby, if there is one, yields meanwhile.
func (l *Listeners) Serve(ctx context.Context, server *dnsproxy.Server) error {
	if l.link != nil {
		defer signal.Start(context.WithoutCancel(ctx), l.link.Run)()
	}
	return server.Run(ctx)
}

// Release hands the sockets back to the standby. restart reports whether another run is about to begin.
func (l *Listeners) Release(restart bool) {
	if l.link == nil {
		return
	}
	l.link.Close(restart)
	if l.FDs == nil { // the store was only this run's
		for _, addr := range l.link.Names() {
			_ = l.link.Remove(addr) // nobody is notified, so it cannot fail
		}
	}
	l.link = nil
}

// Forward runs DNS without the catalog until stop is called: names are forwarded and hosts files answered.
func (l *Listeners) Forward(ctx context.Context, c dnsproxy.Config) (stop func() error, err error) {
	standby.WithoutCatalog(&c, l.StandbyRules)
	dns, err := l.Listen(c)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- l.Serve(ctx, dns) }()
	return func() error { cancel(); return <-ended }, nil
}

// failedHold is how long an agent that cannot start forwards names before it ends.
const failedHold = 5 * time.Second

// ForwardBeforeEnd forwards names for a moment after a failed start, if this host and its containers ask only berth:
// systemd starts the agent again and again, and most names resolve meanwhile. A standby does that without gaps.
// bindFailed reports whether the start has failed on the DNS sockets themselves.
func (l *Listeners) ForwardBeforeEnd(ctx context.Context, c dnsproxy.Config, why error, bindFailed bool) {
	l.Release(false)
	if l.HasStandby() && standby.Yield(l.StandbySocket) {
		l.Log.Error("the agent cannot start: the standby forwards outside names", "err", why)
		_ = backoff.Sleep(ctx, failedHold)
		return
	}
	if _, err := os.Stat(hostdns.RecordFile); err != nil || bindFailed {
		return
	}
	stop, err := l.Forward(ctx, c)
	if err != nil {
		return
	}
	l.Log.Error("the agent cannot start: names are forwarded for a moment, then it ends", "err", why)
	_ = backoff.Sleep(ctx, failedHold)
	_ = stop()
}

// ServesHost reports whether `berth host install` has meant this agent, and not a second one on other ports.
func (l *Listeners) ServesHost() bool {
	return l.guard != nil || l.Options.Node.DataDir == filepath.Dir(hostdns.RecordFile)
}
