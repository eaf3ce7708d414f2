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

	"berth/daemon/internal/standby"
	"berth/dnsproxy"
	"berth/internal/datadir"
	"berth/internal/host/hostdns"
	"berth/internal/logs"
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

// recordRules saves what the standby needs, until ctx ends.
func (d *daemon) recordRules(ctx context.Context) error {
	r := standby.Recorder{
		Log: d.part("dns"), File: standbyRules, Link: d.listeners.Link(),
		Reloaded: d.reloader.Succeeded(), Reserved: d.dns.ReservedHosts,
	}
	r.Rules = func() standby.Rules {
		c := d.reloader.Applied()
		files := standby.DnsmasqRules{Paths: c.Dnsmasq.Paths, Port: cmp.Or(c.Ports.DNS, 8600), Recursors: len(c.DNS.Forward.Upstreams) > 0}
		return standby.NewRules(dnsConfig(c, nil), files)
	}
	r.Catalog = func() (dnsproxy.View, uint64, func() []string) {
		all := d.store.View()
		return d.view.Readable(), all.Index(), func() []string { return slices.Collect(maps.Keys(all.ServiceTags())) }
	}
	return r.Run(ctx)
}
