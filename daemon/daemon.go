// Package daemon puts one agent together: it makes the parts, joins them, starts and stops them in
// order, and acts on signals and reloads.
package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/agent"
	"berth/daemon/internal/advertised"
	"berth/daemon/internal/agenttoken"
	"berth/daemon/internal/backup"
	"berth/daemon/internal/clitoken"
	"berth/daemon/internal/deregistration"
	"berth/daemon/internal/dnslisten"
	"berth/daemon/internal/dnsview"
	"berth/daemon/internal/early"
	"berth/daemon/internal/eventfilter"
	"berth/daemon/internal/explainer"
	"berth/daemon/internal/gcpace"
	"berth/daemon/internal/hostclaims"
	"berth/daemon/internal/hostreport"
	"berth/daemon/internal/lifecycle"
	"berth/daemon/internal/localsocket"
	"berth/daemon/internal/logoutput"
	"berth/daemon/internal/pidfile"
	"berth/daemon/internal/problemrpc"
	"berth/daemon/internal/reload"
	"berth/daemon/internal/standby"
	"berth/daemon/internal/telemetry"
	"berth/daemon/internal/tlsconfig"
	"berth/daemon/internal/traefikindex"
	"berth/daemon/internal/watch"
	"berth/daemon/internal/withdrawal"
	"berth/daemon/options"
	"berth/dnsproxy"
	"berth/httpapi"
	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/doctor"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/sdnotify"
	"berth/internal/logs"
	"berth/internal/problems"
	"berth/internal/problems/notify"
	"berth/registrator"
	"berth/store"
)

// The seams: what one side offers is what the other declared.
var (
	_ registrator.Sink  = (*agent.Agent)(nil)
	_ agent.Catalog     = (*store.Store)(nil)
	_ httpapi.Store     = (*store.Store)(nil)
	_ httpapi.Agent     = (*agent.Agent)(nil)
	_ httpapi.Explainer = explainer.Explainer{}
	_ httpapi.Logs      = (*logs.Log)(nil)
	_ dnsproxy.View     = (*store.View)(nil)
)

// daemon is one running agent: its parts, in the order in which they start.
type daemon struct {
	cfg *options.Config
	log *slog.Logger
	out *logs.Log

	dns     *dnsproxy.Server
	store   *store.Store
	agent   *agent.Agent
	api     *httpapi.Server
	docker  *registrator.Registrator // nil: containers are not registered
	claims  *hostclaims.Arbiter
	traefik *traefikindex.Index
	watches *watch.Set
	view    *dnsview.Source
	metrics *telemetry.Metrics
	gone    *deregistration.Follower
	tokens  *agenttoken.Tokens
	https   *tlsconfig.HTTPS // nil: no certificate
	rpc     *tlsconfig.RPC   // nil: follows from the gossip key

	monitor  *problems.Monitor
	reporter *hostreport.Reporter
	lost     *problems.LostServices
	peers    *problemrpc.Peers
	notifier *notify.Notifier
	backups  *backup.Scheduler

	withdrawal withdrawal.Host
	dismissal  *store.Dismissal
	enrollment *store.Enrollment
	cliSockets localsocket.CLI
	cliToken   *clitoken.Token // nil without acl.root_cli

	listeners *dnslisten.Listeners

	systemd sdnotify.Socket   // empty unless the unit has Type=notify
	sockets *sdnotify.FDStore // nil unless the unit has a file descriptor store

	restarting atomic.Bool // restartSignal has come
	reloader   *reload.Reloader

	stop func(leave bool) // asks the daemon to end, at most once
	left chan error       // closed when the node has left; before that an error if it could not
}

// Run loads the configuration and runs the agent until ctx ends, a stop signal or request arrives, or a part fails; again from
// the start whenever the host's address has changed or a lone server joins a cluster.
// A signal to reload or restart that comes during a start waits for its end. The
// error is a *config.Error when the configuration is wrong.
func Run(ctx context.Context, sources options.Sources, ui io.Writer) error {
	signals := early.Signals()
	defer signal.Stop(signals)
	raiseBindRight() // before Load, which chooses port 53 only if it can be bound
	for {
		cfg, err := options.Load(sources)
		if err != nil {
			if sdnotify.FromContext(ctx) != "" {
				standby.Yield(hostdns.StandbySocket)
			}
			return err
		}
		if err = runOnce(ctx, cfg, signals, ui); !startsAgain(err) {
			return err
		}
	}
}

// startsAgain reports whether a run has ended only to begin anew.
func startsAgain(err error) bool {
	return errors.Is(err, advertised.ErrMoved) || errors.Is(err, store.ErrRejoin)
}

// runOnce runs the agent as configured. signals brings those that outlast a run.
func runOnce(ctx context.Context, cfg *options.Config, signals <-chan os.Signal, ui io.Writer) (err error) {
	configuredDir := cfg.Node.DataDir
	dirErr := resolveDataDir(cfg)
	useProcessors(cfg)
	if !cfg.Log.JSON { // then the output is JSON only
		fmt.Fprint(ui, banner(cfg))
	}
	out, closeLog, err := logoutput.Open(cfg.Log, ui)
	if err != nil {
		return err
	}
	defer closeLog()
	d := &daemon{cfg: cfg, out: out, log: out.Logger()}
	d.systemd, d.sockets = sdnotify.FromContext(ctx), sdnotify.StoreFromContext(ctx)
	d.listeners = &dnslisten.Listeners{
		Log: d.log, Options: cfg, InUnit: d.systemd != "", FDs: d.sockets,
		StandbySocket: hostdns.StandbySocket, StandbyRules: standbyRules,
	}
	defer func() { d.listeners.Release(startsAgain(err) || err == nil && d.restarting.Load()) }()
	if d.metrics, err = telemetry.Open(cfg.Telemetry, d.log); err != nil {
		return err
	}
	for _, w := range cfg.Warnings {
		d.log.Warn(w)
	}
	if filepath.Clean(configuredDir) == filepath.Dir(hostdns.RecordFile) {
		if err := record.RestoreState(new(hostdns.Host)); err != nil {
			d.log.Warn("the new data directory lacks this host's upstreams: see `berth host doctor`", "err", err)
		}
	}
	if dirErr != nil {
		d.listeners.GuardPort53("")
		d.listeners.ForwardBeforeEnd(ctx, dnsConfig(cfg, d.part("dns")), dirErr, false)
		return dirErr
	}
	datadir.Explain(d.log, configuredDir, cfg.Node.DataDir)
	if err := agenttoken.TakeOver(d.cfg, d.log); err != nil {
		d.log.Error("Consul's agent tokens are not taken over: "+
			"set them with `berth acl set-agent-token`", "err", err)
	}
	d.listeners.GuardPort53(cfg.Node.DataDir)
	if err := d.open(ctx); err != nil {
		d.closeAll()
		d.listeners.ForwardBeforeEnd(ctx, dnsConfig(cfg, d.part("dns")), err, errors.As(err, new(DNSError)))
		return err
	}
	return d.run(ctx, d.parts(), func(ctx context.Context) func() { return d.watchSignals(ctx, signals) })
}

// useProcessors lets a server with a data directory run one thread more than the machine has processors. While a write waits for
// the disk, Go keeps its thread occupied for a moment.
func useProcessors(cfg *options.Config) {
	if cfg.Store.Server && cfg.Node.DataDir != "" && os.Getenv("GOMAXPROCS") == "" {
		addProcessor()
	}
}

// addProcessor acts once, since the agent may start again in the same process.
var addProcessor = sync.OnceFunc(func() { runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1) })

// open makes all parts and binds all listeners; nothing runs yet.
func (d *daemon) open(ctx context.Context) (err error) {
	newID := d.cfg.Store.SetUpByInit && lacksNodeID(d.cfg.Node.DataDir) // before the store saves a node ID
	if err = d.openStore(); disk.Full(err) {
		err = d.awaitRoom(ctx, err)
	}
	if err != nil {
		return err
	}
	d.lost = problems.LoadLostServices(d.cfg.Node.DataDir, newID, d.part("problems"))
	advertised.Save(d.cfg, d.log)
	if err = d.openAgent(); err != nil {
		return err
	}
	if d.cfg.Registrator.Enabled {
		if err = d.openRegistrator(); err != nil {
			return err
		}
	}
	if d.https, err = tlsconfig.NewHTTPS(d.cfg.TLS.HTTPS); err != nil {
		return err
	}
	if d.tokens, err = agenttoken.Load(d.cfg, d.log); err != nil {
		return err
	}
	if err = d.openProblems(); err != nil {
		return err
	}
	rootCLI := d.cfg.ACL.RootCLI && d.cfg.Node.DataDir != ""
	if rootCLI {
		d.cliSockets = localsocket.OpenCLI(d.cfg.Node.DataDir, d.log)
	}
	if d.api, err = httpapi.New(d.apiConfig()); err != nil {
		return err
	}
	d.store.Handle(d.peers.Handler(d.api.InternalHandler()))

	d.enrollment = store.NewEnrollment(d.store, d.cfg.DNS.Zone.Domain)
	d.withdrawal = withdrawal.Host{Log: d.log, Agent: d.agent, DrainTime: d.cfg.Leave.DrainTime}
	d.dismissal = store.NewDismissal(d.store, d.cfg.Leave.DrainTime)
	if rootCLI {
		d.cliToken = clitoken.Load(clitoken.Config{
			Log: d.part("cli"), DataDir: d.cfg.Node.DataDir, Datacenter: d.cfg.Node.Datacenter, Server: d.cfg.Store.Server,
			Issuer: d.enrollment, Cluster: d.store,
		})
	}
	d.store.FilterEvents(func(e *berth.UserEvent) bool { return eventfilter.Matches(e, d.cfg.Node.Name, d.agent.Services()) })
	if err = d.openDNS(); err != nil {
		return err
	}
	d.gone = deregistration.New(d.cfg.Node.Name, d.store, d.agent, d.part("agent"))
	d.store.OnChange(d.gone.Changed)
	d.watches = watch.New(d.api.OwnHandler(), d.part("watch"))
	d.reloader = reload.New(reload.Config{
		Log: d.log, AtStart: d.cfg, Output: d.out, HTTPS: d.https, RPC: d.rpc, Agent: d.agent, Watches: d.watches,
		Before: d.prepareComponents, After: d.prepareLoops,
	})
	d.connectMonitoring()
	return d.openDefinitions()
}

// openDefinitions registers the services, checks and watches of the start.
func (d *daemon) openDefinitions() error {
	if err := d.agent.Replace(berth.SourceConfig, d.cfg.Definitions.Services); err != nil {
		return err
	}
	if err := d.agent.ReplaceChecks(berth.SourceConfig, d.cfg.Definitions.Checks); err != nil {
		return err
	}
	if d.docker != nil {
		d.docker.Restore() // the agent's first report to the catalog and to its peers must cover the containers
	}
	startWatches, err := d.watches.Prepare(d.cfg.Definitions.Watches)
	if err != nil {
		return err
	}
	startWatches()
	return nil
}

func (d *daemon) openAgent() (err error) {
	c := agentConfig(d.cfg, d.part("agent"), d.store)
	c.Catalog, c.ExitCause = comparedCatalog{d.store, d}, d.exitCause
	if c.CheckTLS, err = tlsconfig.ForChecks(d.cfg, d.rpc); err != nil {
		return err
	}
	c.AdmitHosts = func(def *berth.ServiceDefinition) error { return d.claims.Admit(def) }
	c.ReviewHosts = func() { d.claims.Review() }
	if d.agent, err = agent.New(c); err != nil {
		return err
	}
	store.LiveOf(d.store).SpeakFor(d.agent)
	d.claims, err = hostclaims.New(hostclaims.Config{
		Logger: d.part("registrator"), Node: d.cfg.Node.Name, DataDir: d.cfg.Registrator.DataDir,
		Catalog: func() hostclaims.Catalog { return d.store.View() },
		Replace: d.agent.Replace, Definitions: d.agent,
		Domains: store.NewQueries(d.store).Domains, AllowHosts: d.cfg.Registrator.AllowHosts,
	})
	if err == nil {
		d.store.OnChange(d.claims.CatalogChanged)
	}
	return err
}

func (d *daemon) openStore() (err error) {
	c := d.cfg.Store
	c.Logger = d.part("store")
	c.Fatal = func(err error) {
		d.log.Error("ending at once", "err", err)
		d.sockets.Fail()
		os.Exit(1)
	}
	if d.rpc, err = tlsconfig.NewRPC(d.cfg); err != nil {
		return err
	}
	if d.rpc != nil {
		c.TLS = d.rpc
	}
	d.store, err = store.New(c)
	return withRecoveryHint(err, c.DataDir)
}

func (d *daemon) part(name string) *slog.Logger { return d.log.With("part", name) }

// closeAll closes everything that open has opened, after a failed start.
func (d *daemon) closeAll() {
	if d.dns != nil {
		_ = d.dns.Close()
	}
	if d.api != nil {
		_ = d.api.Close()
	}
	d.cliSockets.Close()
	if d.store != nil {
		d.store.Close()
	}
}

// parts lists what runs, in the order of its start.
func (d *daemon) parts() []lifecycle.Part {
	serveCLI := func(ctx context.Context) error { return d.cliSockets.Serve(ctx, d.api, d.cliToken) }
	parts := []lifecycle.Part{
		{Name: "dns", Run: d.runDNS, Limit: 5 * time.Second},
		{Name: "dns rights", Run: d.view.FollowToken, Limit: time.Second},
		{Name: "live view", Run: d.view.FollowLive, Limit: time.Second},
		{Name: "store", Run: d.store.Run, Limit: 12 * time.Second},
		{Name: "agent", Run: d.agent.Run, Limit: 5 * time.Second},
		{Name: "deregistrations", Run: d.gone.Run, Limit: 3 * time.Second},
		{Name: "cli socket", Run: serveCLI, Limit: 2 * time.Second},
		{Name: "http", Run: d.api.Run, Limit: 6 * time.Second},
		{Name: "watches", Run: d.watches.Run, Limit: 3 * time.Second},
		{Name: "state gauges", Run: d.metrics.Run, Limit: 3 * time.Second},
		{Name: "host report", Run: d.reporter.Run, Limit: 3 * time.Second},
		{Name: "report pushes", Run: store.ReportPusher(d.store, d.reporter.Report, d.reporter.Changed).Run, Limit: time.Second},
		{Name: "problems", Run: d.monitor.Run, Limit: 3 * time.Second},
		{Name: "notifications", Run: d.notifier.Run, Limit: 5 * time.Second},
		{Name: "backups", Run: d.backups.Run, Limit: 5 * time.Second},
	}
	if d.cfg.Node.DataDir != "" {
		admin := localsocket.Admin{
			Log: d.log, DataDir: d.cfg.Node.DataDir, ACLReset: d.api.AdminHandler(), Recovery: store.NewRecovery(d.store),
			Enrollment: d.enrollment, Token: d.cliToken, Leave: func() { d.cliToken.MarkLeaving(); d.stop(true) },
		}
		parts = append(parts, lifecycle.Part{Name: "admin socket", Run: admin.Run, Limit: time.Second})
	}
	if socket := healthSocket(); socket != "" {
		routes := localsocket.HealthRoutes(d.api.OwnHandler())
		serve := func(ctx context.Context) error { return localsocket.ServeHealth(ctx, socket, routes, d.log) }
		parts = append(parts, lifecycle.Part{Name: "health socket", Run: serve, Limit: time.Second})
	}
	if file := sdnotify.ReloadSocket(); d.systemd != "" && file != "" {
		serve := func(ctx context.Context) error { return localsocket.ServeUnit(ctx, file, d.reloader.Reload, d.log) }
		parts = append(parts, lifecycle.Part{Name: "unit socket", Run: serve, Limit: time.Second})
	}
	if d.listeners.Link() != nil {
		parts = append(parts, lifecycle.Part{Name: "standby's rules", Run: d.recordRules, Limit: 5 * time.Second})
	}
	if guard := d.listeners.Guard(); guard != nil {
		parts = append(parts, lifecycle.Part{Name: "port 53", Run: guard.Run, Limit: 3 * time.Second})
	}
	if d.cfg.Node.PIDFile != "" {
		keep := func(ctx context.Context) error { return pidfile.Keep(ctx, d.cfg.Node.PIDFile, d.log) }
		parts = append(parts, lifecycle.Part{Name: "pid file", Run: keep, Limit: time.Second})
	}
	if !d.cfg.Checks.NoRemoteExec {
		exec := func(ctx context.Context) error {
			return RemoteExec(ctx, client.InProcess(d.api.OwnHandler()), d.cfg.Node.Name, d.part("exec"))
		}
		parts = append(parts, lifecycle.Part{Name: "remote exec", Run: exec, Limit: 3 * time.Second})
	}
	watchAddress := func(ctx context.Context) error { return advertised.Watch(ctx, d.cfg, d.part("address")) }
	parts = append(parts, lifecycle.Part{Name: "address", Run: watchAddress, Limit: time.Second})
	parts = append(parts, lifecycle.Part{Name: "host dns", Run: d.watchHostDNS, Limit: time.Second})
	parts = append(parts, lifecycle.Part{Name: "gc pace", Run: gcpace.Run, Limit: time.Second})
	parts = append(parts, lifecycle.Part{Name: "memory", Run: returnMemory, Limit: time.Second})
	if d.cfg.Leave.AutoReload {
		parts = append(parts, lifecycle.Part{Name: "auto reload", Run: d.reloader.WatchFiles, Limit: time.Second})
	}
	parts = append(parts, lifecycle.Part{Name: "host claims", Run: d.claims.Run, Limit: 3 * time.Second})
	if d.docker != nil {
		follow := func(ctx context.Context) error { return d.traefik.Run(ctx, d.docker.Refresh) }
		parts = append(parts, lifecycle.Part{Name: "traefik names", Run: follow, Limit: 3 * time.Second})
		parts = append(parts, lifecycle.Part{Name: "registrator", Run: d.docker.Run, Limit: 3 * time.Second})
	}
	return parts
}

// run starts the parts in order and stops them in the opposite order: first the registrator, then the API, the agent's last writes
// to the catalog, the cluster, and DNS last.
func (d *daemon) run(ctx context.Context, parts []lifecycle.Part, watchSignals func(context.Context) (stop func())) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	end := make(chan bool, 1)
	d.stop = func(leave bool) {
		select {
		case end <- leave:
		default:
		}
	}
	d.left = make(chan error, 1)
	stopSignals := watchSignals(ctx)
	defer d.holdShutdown(ctx)()
	s := lifecycle.Start(ctx, parts)
	d.notifyReady(ctx, func() bool { return len(s.Failed) > 0 || len(end) > 0 })
	var failed error
	select {
	case <-ctx.Done():
	case failed = <-s.Failed:
	case mayLeave := <-d.dismissal.Watch(ctx):
		failed = d.goOut(ctx, s, mayLeave)
	case leave := <-end:
		logNotify(d.log, d.systemd.Stopping())
		if leave {
			// systemd would take an agent that it had to kill for a failed one, and start it again.
			logNotify(d.log, d.systemd.Extend(d.cfg.Leave.DrainTime+leaveLimit+stopAllowance))
			d.drainAndLeave(ctx, s)
		}
	}
	err := s.StopAll(d.log)
	stopSignals()
	return outcome(failed, err, failed == nil || len(end) > 0)
}

// outcome is the result of a run. A request to stop wins over a restart that is under way.
func outcome(failed, stopping error, askedToStop bool) error {
	err := cmp.Or(failed, stopping)
	if askedToStop && startsAgain(err) {
		return nil
	}
	return err
}

// apiConfig joins the API with the other parts.
func (d *daemon) apiConfig() httpapi.Config {
	c := httpConfig(d.cfg, d.part("http"), d.store.ID())
	c.Self.PrimaryDatacenter = d.store.PrimaryDatacenter()
	c.Self.DebugConfig = liveDebugConfig{d, debugConfig(d.cfg, c.Self.NodeID)}
	c.Store, c.Agent, c.Tokens, c.Logs = d.store, d.agent, d.tokens, d.out
	c.AgentIndex, c.NodeParts, c.Instances, c.Verifier = d.agent, d.store, d.store, d.store
	if d.docker != nil {
		c.Explainer, c.Projects = d.explainer(), d.docker.ProjectsWith
		c.DockerConnected = func() bool { return d.docker.Stats().DockerUp }
		c.Networks, c.AwaitContainer, c.Bridges = d.docker.Networks, d.docker.AwaitContainer, d.docker.Bridges
	}
	c.AcceptDatacenter, c.DNSDomain, c.Situation = d.store.AcceptDatacenter, d.cfg.DNS.Zone.Domain, d.situation
	c.LostByAccepting, c.HiddenMachine = d.store.LostByAccepting, d.hiddenMachine
	c.Certificates = certificates{store.NewCertificates(d.store), d}
	c.Resolve = func(ctx context.Context, name, recordType string) (berth.Resolution, error) {
		return d.dns.Resolve(ctx, name, recordType) // made after the API
	}
	c.ExplainName = func(ctx context.Context, name, recordType string) (berth.Resolution, error) {
		return d.dns.Explain(ctx, name, recordType)
	}
	c.DNSListeners = func() ([]string, bool) {
		addrs := d.dns.Addrs()
		return addrs, d.listeners.ServesHost() && doctor.UsesAgent(new(hostdns.Host), addrs)
	}
	c.Metrics, c.Measure = d.metrics.JSON(), d.metrics.Request
	if d.metrics.Registry != nil {
		c.Gatherer = d.metrics.Registry
	}
	if d.https != nil {
		c.TLS = d.https.Config()
	}
	c.Reload = func(context.Context) (any, error) { return d.reloader.Reload() }
	remover := store.NewRemover(d.store)
	c.Leave, c.Remover, c.ClientRemover = d.leaveAndWait, remover, remover
	c.Failovers = failoverSource{store.NewQueries(d.store), d}
	c.Domains = store.NewQueries(d.store)
	c.ReadIndex, c.Backup = d.store.ReadIndex, d.backups.Status
	c.Monitor, c.Dismissals, c.Live = d.monitor, d.monitor, store.LiveOf(d.store)
	c.Lookups, c.SendTest = d.reporter.Lookups, d.notifier.SendTest
	c.Findings = d.healthFindings
	return c
}
