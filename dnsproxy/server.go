package dnsproxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/lookups"

	"golang.org/x/sync/errgroup"
)

// Server answers DNS on the addresses of its Config.
type Server struct {
	log       *slog.Logger
	resolver  *resolve.Resolver
	view      func() View
	responses response.Table
	forwarder *forward.Forwarder
	stats     stats
	inProcess *counters // of Resolve
	queryLog  queryLog
	lookups   lookups.Table
	networks  func(netip.Addr) string // see Config.Networks
	newcomers Newcomers
	ownLinks  []ownLink // see Config.Links

	listeners listeners
	tcpTimes  tcpTimes
	slots     slots
	conns     connTable
	limiter   *limiter
	readers   atomic.Int64   // goroutines that read a UDP socket or accept connections
	later     sync.WaitGroup // questions answered on their own goroutine

	reload    sync.Mutex                   // held while settings are replaced
	config    atomic.Pointer[Config]       // as of the last reload
	filesRead string                       // fingerprint of the files that were read last
	access    atomic.Pointer[AccessConfig] // with the default of Allow
	hostsErr  atomic.Pointer[error]        // of the last reading of the hosts files
	links     hostLinks
	looped    atomic.Pointer[loopedQuery] // the last one

	fromResolvConf []string // with Config.Dnsmasq: the upstreams that were read last; reload guards it
}

// New checks the configuration and binds all addresses; it starts nothing.
func New(cfg Config) (*Server, error) {
	if err := cfg.fill(); err != nil {
		return nil, err
	}
	s := &Server{log: cfg.Logger, view: cfg.View, limiter: newLimiter(cfg.Access.RRLPerSecond), tcpTimes: defaultTCPTimes, networks: cfg.Networks}
	s.newcomers = cfg.Newcomers
	for _, link := range cfg.Links {
		s.ownLinks = append(s.ownLinks, ownLink{link, link.String()})
	}
	s.config.Store(&cfg)
	s.inProcess = s.stats.reader()
	s.listeners.log, s.listeners.store = s.log, cfg.Sockets
	if cfg.Guard != nil {
		s.listeners.filter, s.listeners.refilter = cfg.Guard.Filter, cfg.Guard.Changed()
	}
	if c := cfg.Dnsmasq; c != nil && c.Listen.Port != 0 {
		listen := c.Listen // a copy, so that a reload frees the rest
		s.listeners.dynamic = func() []string { return listen.Addrs(dnsmasq.HostAddrs()) }
	}
	s.slots.init(cfg.Limits.Concurrent, cfg.Limits.PerClient)
	s.conns.init(cfg.Limits)
	s.queryLog.init(&cfg)
	s.lookups.Switch(!cfg.NoLookups, time.Now())
	s.filesRead = s.sourcesStamp() // before they are read
	static, err := s.loadStatic(&cfg)
	if err != nil {
		return nil, fmt.Errorf("dns hosts files: %w", err)
	}
	s.forwarder, err = forward.New(forward.Options{
		Log: s.log, Cache: cfg.Cache, Concurrent: cfg.Limits.Concurrent, Waiters: cfg.Limits.Waiters,
		Route: func(q *wire.Query) (forward.Route, bool) { return s.resolver.Route(q) },
	})
	if err != nil {
		return nil, err
	}
	s.resolver = resolve.New(resolve.Config{
		Logger: s.log, Datacenter: cfg.Datacenter, View: func() resolve.View { return s.view() }, Remote: cfg.Remote,
		Forwarder: s.forwarder, Failovers: cfg.Failovers, Renamed: func() { s.CatalogChanged([]berth.Change{{All: true}}) },
		Domains: cfg.Domains, DomainsKnown: cfg.DomainsKnown, AllowHosts: cfg.AllowHosts, FormerHosts: cfg.FormerHosts,
		FormerLabelHosts: cfg.FormerLabelHosts, Bridges: cfg.Bridges, ProjectOf: cfg.ProjectOf,
	})
	if err := s.listeners.listen(cfg.Addrs, cfg.OptionalAddrs); err != nil {
		return nil, err
	}
	s.configure(&cfg, static)
	return s, nil
}

// Addrs are the bound addresses, with the ports that were chosen for port 0.
func (s *Server) Addrs() []string {
	var out []string
	for _, b := range s.listeners.list() {
		out = append(out, b.Addr.String())
	}
	return out
}

// Close unbinds a server that was never run.
func (s *Server) Close() error { return s.listeners.close() }

// Run answers until ctx ends, then finishes the queries in flight.
func (s *Server) Run(ctx context.Context) error {
	if s.listeners.isClosed() {
		return berth.ErrClosed
	}
	s.CatalogChanged([]berth.Change{{All: true}})                // a restarted agent has the catalog of its last run, without a change
	base, stop := context.WithCancel(context.WithoutCancel(ctx)) // queries in flight outlast ctx
	defer stop()
	g, gctx := errgroup.WithContext(base)
	g.Go(func() error { return s.forwarder.Run(gctx) })
	g.Go(func() error { return s.watchFiles(gctx) })
	g.Go(func() error { return s.followBridges(gctx) })
	g.Go(func() error { return s.resolver.Run(gctx) })
	g.Go(func() error { return s.queryLog.run(gctx) })
	for _, b := range s.listeners.list() {
		s.serve(gctx, g, b)
	}
	g.Go(func() error {
		return s.listeners.follow(gctx, func(added []*socket.Binding) {
			for _, b := range added {
				s.log.Info("dns address bound", "addr", b.Addr)
				s.serve(gctx, g, b)
			}
			s.filesChanged() // an upstream may have been one of these addresses
		})
	})
	g.Go(func() error {
		select {
		case <-ctx.Done():
			s.drain()
		case <-gctx.Done():
			s.listeners.stopReading()
		}
		stop()
		return nil
	})
	err := g.Wait()
	s.later.Wait()
	s.forwarder.Wait()
	err = errors.Join(err, s.Close())
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// serve starts the readers of one bound address in g.
func (s *Server) serve(ctx context.Context, g *errgroup.Group, b *socket.Binding) {
	s.readers.Add(int64(len(b.Readers)))
	for _, r := range b.Readers {
		g.Go(func() error {
			defer s.readers.Add(-1)
			s.serveUDP(ctx, r)
			return nil
		})
	}
	if b.Acceptor != nil {
		s.readers.Add(1)
		g.Go(func() error { return s.serveTCP(ctx, b.Acceptor) })
	}
}

// Purge drops the forwarded answers for a domain and all names below it, and counts them; "" is all names.
func (s *Server) Purge(domain string) int {
	name, ok := wire.PackName(domain)
	if !ok {
		return 0
	}
	return s.forwarder.Purge(name)
}

// closedErr tells whether an error only says that a socket was closed.
func closedErr(err error) bool { return errors.Is(err, net.ErrClosed) }
