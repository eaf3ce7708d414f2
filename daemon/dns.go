package daemon

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"berth/daemon/internal/dnsview"
	"berth/daemon/internal/standby"
	"berth/dnsproxy"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/watcher"
	"berth/internal/host/sockets"
	"berth/internal/logs"
	"berth/internal/signal"
	"berth/store"

	"github.com/hashicorp/go-metrics"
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
		Reloaded: d.reloader.Succeeded(), Hosts: d.dns.TakenHosts,
		Domains: d.view.Domains, DomainsChanged: d.view.DomainsChanged(),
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

// catalogWait is how long queries wait in their sockets for the stored catalog. It is well below
// the 5 s after which resolvers give up.
const catalogWait = 2 * time.Second

// peersWait is the part of that for a leader, or else the other hosts, to correct the stored catalog.
const peersWait = time.Second

// runDNS answers queries from the moment at which the stored catalog can be used. Earlier ones
// would get SERVFAIL.
func (d *daemon) runDNS(ctx context.Context) error {
	d.awaitCatalog(ctx)
	return d.listeners.Serve(ctx, d.dns)
}

func (d *daemon) awaitCatalog(ctx context.Context) {
	began := time.Now()
	wait, cancel := context.WithTimeout(ctx, catalogWait)
	defer cancel()
	signal.Await(wait, d.view.Known())
	// The age of a stored catalog is unknown until a leader is heard of.
	tooOld := func() bool {
		v, limit := d.store.View(), d.cfg.DNS.Zone.MaxStale
		return d.sockets != nil && v.Synced() && limit > 0 && v.Lag() > limit
	}
	// It may also lack what other hosts have done during an outage.
	uninformed := func() bool { return time.Since(began) < peersWait && !store.LiveOf(d.store).Informed() }
	for (tooOld() || uninformed()) && backoff.Sleep(wait, 5*time.Millisecond) == nil {
	}
}

func (d *daemon) openDNS() (err error) {
	dns := dnsConfig(d.cfg, d.part("dns"))
	d.view = dnsview.New(dnsview.Config{
		Logger: d.part("dns"), Node: d.cfg.Node.Name, Datacenter: d.cfg.Node.Datacenter, Policy: d.cfg.ACL.DNS,
		Store: d.store, Tokens: d.tokens, TranslateWAN: d.cfg.HTTP.TranslateWANAddrs,
		AsAgent: d.api.OwnHandler(), AsUser: d.api.InternalHandler(),
	})
	dns.View, dns.Remote, dns.Networks = d.view.Readable, d.view.Remote(), d.docker.Networks
	dns.Bridges, dns.ProjectOf, dns.Links = d.docker.Bridges, d.docker.ProjectOf, sockets.ContainerLinks()
	dns.Newcomers = d.docker
	dns.Failovers = store.NewQueries(d.store).Failovers
	dns.Domains, dns.DomainsKnown = d.view.Domains, store.NewQueries(d.store).Known
	dns.AllowHosts = d.cfg.Registrator.AllowHosts
	if d.listeners.HasStandby() {
		dns.FormerHosts, dns.FormerLabelHosts = standby.SavedHosts(standbyRules)
	}
	if d.dns, err = d.listeners.Listen(dns); err != nil {
		return dnsFailure(err)
	}
	d.view.Attach(d.dns)
	d.store.OnChange(d.view.CatalogChanged)
	return nil
}

// DNSError says that a configured DNS address cannot be bound. It has its own exit status, because an agent without DNS is of no
// use to its host.
type DNSError struct{ error }

// Unwrap is the cause.
func (e DNSError) Unwrap() error { return e.error }

// dnsFailure makes a DNSError of the errors of binding.
func dnsFailure(err error) error {
	for _, no := range []syscall.Errno{syscall.EADDRINUSE, syscall.EADDRNOTAVAIL, syscall.EACCES} {
		if errors.Is(err, no) {
			return DNSError{err}
		}
	}
	return err
}

// watchHostDNS warns when another program replaces the resolver settings that `berth host install` made, and restores
// them if dns_config.reassert says so.
func (d *daemon) watchHostDNS(ctx context.Context) error {
	log := d.part("host dns")
	watcher.ReportHijacks(ctx, hostdns.RecordFile, func(h watcher.Hijack) {
		metrics.IncrCounter([]string{"resolvconf_hijacked"}, 1)
		log := log.With("path", h.Path, "by", h.By)
		if d.cfg.HostDNS.Reassert {
			err := h.Reassert()
			if err == nil {
				log.Warn("another program replaced the host's resolver settings, they were set again")
				return
			}
			log = log.With("reassert", err)
		}
		log.Warn("another program has replaced the host's resolver settings, names of services may not resolve here; " +
			"run `berth host doctor` to see why and `berth host install` to set them again")
	})
	return nil
}
