package dnsproxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/host/hostdns"
	"berth/internal/lookups"

	"github.com/miekg/dns"
	"golang.org/x/sync/errgroup"
)

// Server answers DNS on the addresses of its Config.
type Server struct {
	log       *slog.Logger
	zones     *zones
	view      func() View
	answers   response.Table
	forwarder *forward.Forwarder
	stats     stats
	inProcess *counters // of Resolve
	queryLog  queryLog
	lookups   lookups.Table
	networks  func(netip.Addr) string // see Config.Networks
	ownLinks  []ownLink               // see Config.Links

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
		Route: func(q *wire.Query) (forward.Route, bool) { return s.zones.route(q) },
	})
	if err != nil {
		return nil, err
	}
	s.zones = newResolver(resolverConfig{
		Logger: s.log, Datacenter: cfg.Datacenter, View: func() catalogView { return s.view() }, Remote: cfg.Remote,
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
	g.Go(func() error { return s.zones.Run(gctx) })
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

// respond makes the reply to a packet in out; nil means that the client gets none. If later is set, the answer needs other
// hosts: the caller then calls respondLater with this plan.
func (s *Server) respond(q *wire.Query, raw, out []byte, c *counters) (reply []byte, later *plan) {
	c.queries.Add(1)
	if q.TCP {
		c.tcp.Add(1)
	}
	what, rcode := q.Parse(raw)
	if what == wire.Drop || !validSource(q.Src) {
		c.dropped.Add(1)
		return nil, nil
	}
	set, now := s.zones.current(), time.Now()
	q.Loopback, q.Networks = q.Src.Addr().IsLoopback() || q.Src.Addr() == hostdns.OwnAddr || q.Src.Addr() == hostdns.LinkAddr, ""
	q.OnHost = q.Loopback || set.isOwn(q.Src.Addr())
	if s.networks != nil && !q.Loopback {
		q.Networks = s.networks(q.Src.Addr())
	}
	if q.Networks == "" && set.Bridges == nil {
		q.Networks = s.sharedLink(q.Src.Addr())
	}
	q.Limit = maxReply(q)
	switch {
	case !s.admits(q.Src.Addr()):
		return s.limited(q, s.refuse(q, out, c), out, now, c), nil
	case what == wire.Valid:
		rcode = unsupported(q)
	}
	if rcode != dns.RcodeSuccess {
		c.rcode(rcode)
		return s.limited(q, q.Fail(out, rcode, wire.NoEDE), out, now, c), nil
	}
	if q.Trailing {
		c.trailing.Add(1)
	}
	q.SetHash()
	q.OwnProject = s.zones.meansOwnProject(set, q)
	reply, from, later := s.local(q, set, out, now, c)
	if later != nil {
		return nil, later
	}
	s.queryLog.note(q, reply, from, now)
	return s.limited(q, reply, out, now, c), nil
}

// local responds from memory: with a stored response, from the forwarder's cache, or as the resolver decides. With later,
// other hosts have to be asked.
func (s *Server) local(q *wire.Query, set *settings, out []byte, now time.Time, c *counters) (reply []byte, from string, later *plan) {
	if a := s.answers.Find(q); a != nil && a.Fresh(&set.Settings, now) {
		c.zoneHits.Add(1)
		return s.send(q, a, out, now, c), "zone", nil
	}
	cacheFirst := !s.zones.MayClaim(set, q)
	if cacheFirst {
		if reply := s.forwarder.Cached(q, out, now); reply != nil {
			s.noteForwarded(q, reply, now, c)
			return c.cacheHit(reply), "cache", nil
		}
	}
	p := s.zones.Resolve(set, q)
	if a := p.Response(); a != nil {
		s.markLookup(q, a)
		s.answers.Keep(q, a, now)
		c.zoneMisses.Add(1)
		return s.send(q, a, out, now, c), "zone", nil
	}
	if f := p.Forwarding(); f != nil && !cacheFirst {
		s.markLookup(q, f.Fallback)
		if reply := s.cachedReply(q, f, out, now, c); reply != nil {
			return c.cacheHit(reply), "cache", nil
		}
	}
	return nil, "", new(p) // only a plan for later needs memory of its own
}

// cachedReply returns the reply to a forwarded query if no upstream has to be asked, or else nil.
func (s *Server) cachedReply(q *wire.Query, f *forwarding, out []byte, now time.Time, c *counters) []byte {
	if f.Reply != nil {
		s.noteForwarded(q, f.Reply, now, c)
		return append(out, f.Reply...)
	}
	reply := s.forwarder.Cached(q, out, now)
	if reply == nil {
		return nil
	}
	s.noteForwarded(q, reply, now, c)
	return s.noteFallback(q, f, s.orFallback(q, f, reply, out), now, c)
}

// cacheHit counts and returns a reply from the forwarder's cache.
func (c *counters) cacheHit(reply []byte) []byte {
	c.cacheHits.Add(1)
	c.reply(reply)
	return reply
}

// unsupported is the rcode for a well-formed query that is not answered, or 0.
func unsupported(q *wire.Query) uint16 {
	switch {
	case q.EDNS && q.Version != 0:
		return dns.RcodeBadVers
	case q.Class != dns.ClassINET && q.Class != dns.ClassANY: // Java's JNDI queries in class ANY
		return dns.RcodeRefused
	case q.Type == dns.TypeAXFR, q.Type == dns.TypeIXFR:
		return dns.RcodeRefused
	}
	return dns.RcodeSuccess
}

// send writes a as the reply to q and counts it. nil is no reply.
func (s *Server) send(q *wire.Query, a *response.Response, out []byte, now time.Time, c *counters) []byte {
	if a.Rcode == dns.RcodeServerFailure && !q.TCP && s.zones.leftToRetry() {
		return nil
	}
	reply, cut := a.Write(q, out, uint32(now.Unix()))
	if cut {
		c.truncated.Add(1)
		if q.TCP && s.stats.cutLog.Allow(now, time.Minute) {
			s.log.Warn("answer is too large even for TCP, cut", "name", wire.NameText(q.Name()), "records", a.Count())
		}
	}
	c.rcode(a.Rcode)
	s.noteLookup(q, a, now, c)
	return reply
}

// respondLater answers a query that needs other hosts, and completes its plan. It blocks until there is a reply.
func (s *Server) respondLater(ctx context.Context, q *wire.Query, p *plan, out []byte, c *counters) []byte {
	began := time.Now()
	if p.Forwarding() == nil {
		if *p = s.zones.Await(ctx, q, *p); p.Forwarding() != nil {
			s.markLookup(q, p.Forwarding().Fallback)
		}
	}
	switch f := p.Forwarding(); {
	case f == nil:
	case f.Reply != nil:
		s.fromUpstream(q, f.Reply, began, c)
		return append(out, f.Reply...)
	default:
		reply := s.orFallback(q, f, s.forwarder.Reply(ctx, f.Route, q, out), out)
		s.fromUpstream(q, reply, began, c)
		return s.noteFallback(q, f, reply, began, c)
	}
	a := p.Response()
	s.markLookup(q, a)
	s.answers.Keep(q, a, time.Now()) // last_known needs the table
	reply := s.send(q, a, out, time.Now(), c)
	s.stats.elsewhere.add(time.Since(began))
	s.queryLog.note(q, reply, "elsewhere", began)
	return reply
}

// orFallback replaces an upstream's failure by the local answer, if there is one. It replaces
// NXDOMAIN too, which clients would cache for long although a service may get the name at any time,
// and NODATA if the local answer has records.
func (s *Server) orFallback(q *wire.Query, f *forwarding, reply, out []byte) []byte {
	rcode := reply[3] & 0xf
	hasData := wire.Get16(reply, answerCount) > 0 || wire.Get16(reply, 2)&wire.FlagTC != 0
	if f.Fallback == nil || (rcode == dns.RcodeSuccess && (hasData || f.Fallback.Count() == 0)) {
		return reply
	}
	now := time.Now()
	if rcode == dns.RcodeNameError { // routers send no SOA, without which the forwarder keeps nothing
		s.answers.Keep(q, f.Fallback, now)
	}
	reply, _ = f.Fallback.Write(q, out[:0], uint32(now.Unix()))
	return reply
}

// fromUpstream counts a reply of the forwarder.
func (s *Server) fromUpstream(q *wire.Query, reply []byte, began time.Time, c *counters) {
	c.reply(reply)
	if isFailure(reply) {
		s.noteLoop(q, began)
	}
	s.noteForwarded(q, reply, began, c)
	s.stats.upstream.add(time.Since(began))
	s.queryLog.note(q, reply, "upstream", began)
}

// guard turns a panic while answering into SERVFAIL: one bad packet must not end the process.
func (s *Server) guard(q *wire.Query, out []byte, reply *[]byte, c *counters) {
	p := recover()
	if p == nil {
		return
	}
	c.panics.Add(1)
	if s.stats.panicLog.Allow(time.Now(), time.Minute) {
		s.log.Error("answering a question failed", "panic", p, "name", wire.NameText(q.Name()), "stack", string(debug.Stack()))
	}
	*reply = q.Fail(out[:0], dns.RcodeServerFailure, wire.NoEDE)
}

// closedErr tells whether an error only says that a socket was closed.
func closedErr(err error) bool { return errors.Is(err, net.ErrClosed) }
