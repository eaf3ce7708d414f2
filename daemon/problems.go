package daemon

import (
	"berth/daemon/internal/backup"
	"berth/daemon/internal/hostreport"
	"berth/daemon/internal/problemrpc"
	"berth/daemon/internal/telemetry"
	"berth/daemon/internal/tlsconfig"
	"berth/internal/datadir"
	"berth/internal/problems"
	"berth/internal/problems/notify"
	"berth/store"
)

// openProblems makes the list of problems, and the parts that feed it or act on it.
func (d *daemon) openProblems() (err error) {
	node := d.cfg.Node.Name
	d.reporter = &hostreport.Reporter{Options: d.cfg, Store: reported{d.store}, Agent: d.agent, Listeners: d.listeners, Lost: d.lost}
	if d.reporter.Dismissals, err = problems.LoadDismissals(d.cfg.Node.DataDir, d.part("problems")); err != nil {
		return err
	}
	d.peers = &problemrpc.Peers{Node: node, Cluster: d.store, Reporter: d.reporter}
	d.monitor = problems.NewMonitor(d.cfg.Node.Datacenter, node, monitored{d.store, d}, d.peers, store.NewQueries(d.store))
	d.reporter.Warnings = d.monitor.Dismissed
	d.store.AnnounceOnlyPassing(d.cfg.DNS.Zone.OnlyPassing)
	d.store.OnChange(d.monitor.CatalogChanged)
	d.backups = backup.New(node, d.cfg.Backup, newBackupSource(d.store, d.cfg.Node.Datacenter, d.peers.InTouch), d.part("backup"))
	ledger := datadir.Notified.In(d.cfg.Node.DataDir).Path
	d.notifier, err = notify.New(node, ledger, d.cfg.Notify, d.peers, d.part("notify"))
	d.peers.Monitor, d.peers.Notifier = d.monitor, d.notifier
	return err
}

// connectMonitoring gives the metrics and the reporter the parts that are made after them.
func (d *daemon) connectMonitoring() {
	certificates := tlsconfig.Loaded{HTTPS: d.https, RPC: d.rpc}
	d.metrics.Watch(telemetry.Parts{
		Datacenter: d.cfg.Node.Datacenter, Node: d.cfg.Node.Name, Version: d.cfg.Version,
		Store: d.store, Agent: d.agent, DNS: d.dns, Docker: d.docker, Monitor: d.monitor, Backups: d.backups,
		Expiries: certificates.Expiries,
	})
	r := d.reporter
	r.DNS, r.Backups, r.Reloader = d.dns, d.backups, d.reloader
	r.Sources = []problems.Source{d.store, d.agent, d.api, d.dns, d.notifier, certificates}
	if d.docker != nil {
		r.Docker, r.Explainer, r.Sources = d.docker, d.explainer(), append(r.Sources, d.docker)
	}
}

// healthFindings are those that `berth health` shows.
func (d *daemon) healthFindings() []problems.Finding {
	own := d.monitor.Dismissed().FilterFindings(d.cfg.Node.Name, d.reporter.Findings())
	return append(own, d.store.ClusterFindings()...)
}
