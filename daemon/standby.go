package daemon

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/daemon/internal/standby"
	"berth/daemon/options"
	"berth/dnsproxy"
	"berth/internal/datadir"
	"berth/internal/host/hostdns"
	"berth/internal/host/sdnotify"
	"berth/internal/logs"
	"berth/internal/signal"
)

// standbyRules are beside the record of the installation, whatever the data directory is.
var standbyRules = datadir.Standby.In(filepath.Dir(hostdns.RecordFile))

// RunStandby forwards outside names at addrs whenever this host's agent does not answer there, until ctx ends or the
// program is replaced. `berth host install` makes a unit of it.
func RunStandby(ctx context.Context, addrs []string, log io.Writer) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	return standby.Run(ctx, standby.Config{
		Log: logs.New(log, slog.LevelInfo, false).Logger(), Socket: hostdns.StandbySocket, Rules: standbyRules,
		Addrs: addrs, Program: program,
	})
}

// hasPort53 reports whether the agent may listen on that port.
func hasPort53(c *options.Config) bool {
	on53 := func(addr string) bool { return strings.HasSuffix(addr, ":53") }
	return slices.ContainsFunc(slices.Concat(c.Addrs.DNS, c.Addrs.DNSOptional), on53) ||
		c.DNS.Dnsmasq != nil && c.DNS.Dnsmasq.Listen.Port == 53
}

// hasStandby reports whether the host's standby, if there is one, stands in for this agent. It keeps answering beside one that
// has lost port 53, and beside a second agent.
func (d *daemon) hasStandby() bool {
	return hasPort53(d.cfg) && (d.systemd != "" || d.cfg.Node.DataDir == filepath.Dir(hostdns.RecordFile))
}

// socketStore returns what keeps the DNS sockets open between agents, or nil. The first call takes them from the standby.
func (d *daemon) socketStore() dnsproxy.SocketStore {
	if d.standby == nil && d.hasStandby() {
		d.standby = standby.Open(hostdns.StandbySocket, cmp.Or(d.sockets, new(sdnotify.FDStore)), d.part("dns"))
	}
	switch {
	case d.standby != nil:
		return d.standby
	case d.sockets != nil:
		return d.sockets
	}
	return nil
}

// serveDNS runs a server in the standby's place.
func (d *daemon) serveDNS(ctx context.Context, server *dnsproxy.Server) error {
	if d.standby != nil {
		defer signal.Start(context.WithoutCancel(ctx), d.standby.Run)()
	}
	return server.Run(ctx)
}

// leaveToStandby ends a run. restart reports whether another is about to begin.
func (d *daemon) leaveToStandby(restart bool) {
	if d.standby == nil {
		return
	}
	d.standby.Close(restart)
	if d.sockets == nil { // the store was only this run's
		for _, addr := range d.standby.Names() {
			_ = d.standby.Remove(addr) // nobody is notified, so it cannot fail
		}
	}
	d.standby = nil
}

// recordRules saves what the standby needs, until ctx ends.
func (d *daemon) recordRules(ctx context.Context) error {
	r := standby.Recorder{Log: d.part("dns"), File: standbyRules, Link: d.standby, Reloaded: d.reloaded, Reserved: d.dns.ReservedHosts}
	r.Rules = func() standby.Rules {
		c := d.applied.Load()
		files := standby.DnsmasqRules{Paths: c.Dnsmasq.Paths, Port: cmp.Or(c.Ports.DNS, 8600), Recursors: len(c.DNS.Forward.Upstreams) > 0}
		return standby.NewRules(dnsConfig(c, nil), files)
	}
	r.Catalog = func() (dnsproxy.View, uint64, func() []string) {
		all := d.store.View()
		return d.view.Readable(), all.Index(), func() []string { return slices.Collect(maps.Keys(all.ServiceTags())) }
	}
	return r.Run(ctx)
}
