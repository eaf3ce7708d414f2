// Package forward answers questions from upstream resolvers, with a cache.
//
// Cached answers from the cache and never blocks; Reply asks the upstreams that a Route names. Run refreshes answers in use,
// and looks for forwarding loops and for silent upstreams that are back.
package forward

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/logs"

	"github.com/miekg/dns"

	"berth/internal/signal"
)

// Times of serving stale answers (RFC 8767) and of remembering failures (RFC 9520).
const (
	staleRetry   = 30 * time.Second // pause after a refresh that failed
	failureTTL   = 1                // seconds, doubled while it lasts
	failureLimit = 5
)

// Forwarder sends questions to upstreams and keeps the answers.
type Forwarder struct {
	log       *slog.Logger
	route     func(*wire.Query) (Route, bool)
	cache     *cache
	routes    atomic.Pointer[routes]
	shared    atomic.Pointer[[]*sharedDomain]
	lines     *socket.Lines
	flights   flights
	probes    probes
	refreshes chan *refresh
	silent    chan struct{}  // gets a value when an upstream did not answer
	lastAsked atomic.Int64   // clock of the cache at the last forwarded question
	exchanges sync.WaitGroup // questions under way, and all goroutines but that of Run
	rebindLog logs.Every
	counts
}

// counts are what Stats shows.
type counts struct{ forwarded, stale, failed, cut atomic.Uint64 }

// Options are for New. The upstreams come by Configure.
type Options struct {
	Log        *slog.Logger
	Cache      CacheConfig
	Concurrent int // most questions under way
	Waiters    int // most clients that wait for the same answer
	// Route tells where a question goes; false: it is not forwarded. It is asked before a cached answer is
	// refreshed, since the name may be answered here by now.
	Route func(*wire.Query) (Route, bool)
}

// Default is the Rule of the default upstreams.
const Default = -1

// Route says which upstreams are asked.
type Route struct {
	Rule   int  // index in Config.Domains, or Default
	Exists bool // the name has records of other types here: NXDOMAIN of an upstream becomes NODATA
	// Wait, if above 0, is how long Reply waits for upstreams. A later answer is still cached.
	Wait time.Duration
	// Filter, if set, checks and rewrites the addresses of the answer.
	Filter *dnsmasq.Filter
}

// refresh is a cached answer that is asked for again before it expires.
type refresh struct {
	e *entry
	q *wire.Query
}

// New makes a forwarder without upstreams; Configure names them.
func New(o Options) (*Forwarder, error) {
	lines, err := socket.NewLines()
	if err != nil {
		return nil, err
	}
	f := &Forwarder{
		lines: lines,
		log:   o.Log, route: o.Route, cache: newCache(o.Cache),
		flights:   flights{maxWaiters: o.Waiters, limit: 2 * o.Concurrent, m: map[flightKey]*flight{}, byGroup: map[int]int{}},
		probes:    probes{wake: make(chan struct{}, 1), turns: make(chan struct{}, maxProbes), sent: map[string]*upstream{}},
		refreshes: make(chan *refresh, 64), silent: make(chan struct{}, 1),
	}
	f.cache.refresh = f.wantRefresh
	f.routes.Store(&routes{def: &group{}})
	return f, nil
}

// Configure replaces upstreams and settings, and tells whether the default upstreams have changed.
func (f *Forwarder) Configure(cfg Config, cache CacheConfig) (changed bool) {
	old := f.routes.Load()
	next := newRoutes(cfg, old)
	f.cache.cfg.Store(&cache)
	f.routes.Store(next)
	signal.Wake(f.probes.wake)
	return !slices.Equal(old.def.ups, next.def.ups)
}

// Upstreams are the addresses of the default upstreams.
func (f *Forwarder) Upstreams() []string { return f.routes.Load().def.text() }

// Silent reports whether all upstreams of a route have stopped responding. Run probes them until one is back.
func (f *Forwarder) Silent(r Route) bool { return f.routes.Load().group(r.Rule).silent() }

// Cached is the reply to q from an answer that has not expired, or nil. It allocates nothing.
func (f *Forwarder) Cached(q *wire.Query, out []byte, now time.Time) []byte {
	return f.cache.answer(q, out, now)
}

// Purge drops the answers for a wire name and all names below it, and counts them.
func (f *Forwarder) Purge(name []byte) int { return f.cache.purge(name) }

var (
	// errAnswered ends the attempts that came second.
	errAnswered = errors.New("another upstream has answered")

	errAbandoned = errors.New("another query needs the slot")
	errUpstreams = errors.New("no upstream answered")
	errNoneLeft  = errors.New("there is no upstream to ask")
	errBusy      = errors.New("too many questions wait")
)

// Reply answers q from upstreams, or with expired data when they fail or are slow. It blocks.
func (f *Forwarder) Reply(ctx context.Context, r Route, q *wire.Query, out []byte) []byte {
	f.forwarded.Add(1)
	now := time.Now()
	old := f.cache.stale(q, now)
	if old != nil && f.cache.resting(old, now) {
		return f.replyStale(old, q, out)
	}
	wait := r.Wait
	if old != nil && wait == 0 {
		wait = f.cache.cfg.Load().StaleAfter
	}
	if wait > 0 && f.routes.Load().group(r.Rule).silent() { // waiting is useless
		wait = time.Millisecond
		if old == nil { // an upstream that drops only some names gets its chance
			wait = r.Wait / 10
		}
	}
	e, err := f.lookup(ctx, r, q, wait)
	if err == nil {
		return f.replyFresh(e, q, out)
	}
	if old != nil {
		return f.replyStale(old, q, out)
	}
	return f.replyFailure(err, q, out)
}

// Stale is the reply to q from expired data, or nil. It asks no upstream.
func (f *Forwarder) Stale(q *wire.Query, out []byte) []byte {
	if old := f.cache.stale(q, time.Now()); old != nil {
		return f.replyStale(old, q, out)
	}
	return nil
}

// Abandon stops waiting for the upstreams' answer to q. Its clients get what they would after a timeout.
func (f *Forwarder) Abandon(r Route, q *wire.Query) {
	f.flights.abandon(q, f.groupFor(r, q))
}

func (f *Forwarder) replyFailure(err error, q *wire.Query, out []byte) []byte {
	f.failed.Add(1)
	return q.Fail(out, dns.RcodeServerFailure, failureCode(err))
}

// failureCode is the extended error that tells a client why there is no answer.
func failureCode(err error) uint16 {
	switch {
	case errors.Is(err, errNoneLeft):
		return dns.ExtendedErrorCodeNotReady
	case errors.Is(err, errRcode):
		return dns.ExtendedErrorCodeNoReachableAuthority
	case errors.Is(err, errBusy):
		return dns.ExtendedErrorCodeOther
	}
	return dns.ExtendedErrorCodeNetworkError
}

func (f *Forwarder) replyStale(e *entry, q *wire.Query, out []byte) []byte {
	f.counts.stale.Add(1)
	e.used.Store(f.cache.clock(time.Now()))
	e.hits.Add(1)
	reply, _ := e.write(q, out, 0, true)
	return reply
}

func (f *Forwarder) replyFresh(e *entry, q *wire.Query, out []byte) []byte {
	reply, cut := e.write(q, out, 0, false)
	if cut {
		f.cut.Add(1)
	} else if e.cutOff && !q.TCP {
		reply[2] |= wire.FlagTC >> 8
	}
	return reply
}

// Record is one resource record: the name that it belongs to, and type, class, TTL, length and data.
type Record struct{ Owner, Body []byte }

// Records is the ANSWER section for q from the cache or from upstreams. With an error come records that have
// expired, if there are any. It blocks.
func (f *Forwarder) Records(ctx context.Context, r Route, q *wire.Query) ([]Record, error) {
	now := time.Now()
	e, age := f.cache.fresh(q, now)
	var err error
	if e == nil {
		if e, err = f.lookup(ctx, r, q, 0); err != nil {
			e = f.cache.stale(q, now)
		}
	}
	switch {
	case e == nil:
		return nil, err
	case e.rcode == dns.RcodeServerFailure:
		return nil, errUpstreams
	}
	return e.records(q, age), err
}

// CachedRecords is the ANSWER section for q if the cache has it.
func (f *Forwarder) CachedRecords(q *wire.Query) []Record {
	e, age := f.cache.fresh(q, time.Now())
	if e == nil {
		return nil
	}
	return e.records(q, age)
}

// Run keeps upstreams and cache in order until ctx ends.
func (f *Forwarder) Run(ctx context.Context) error {
	f.exchanges.Go(func() { _ = f.lines.Run(ctx) })
	sweep := time.NewTicker(time.Minute)
	defer sweep.Stop()
	probe := time.NewTimer(0)
	defer probe.Stop()
	var revive <-chan time.Time // nil while no upstream is silent
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-sweep.C:
			f.cache.sweep(now)
		case <-f.silent:
			if revive == nil {
				revive = time.After(reviveEvery)
			}
		case now := <-revive:
			revive = f.revive(ctx, now)
		case r := <-f.refreshes:
			f.exchanges.Go(func() { f.refreshNow(ctx, r) })
		case <-f.probes.wake:
			probe.Reset(0)
		case <-probe.C:
			if f.routes.Load().cfg.NoLoopProbe {
				continue
			}
			f.exchanges.Go(func() { f.findLoops(ctx) })
			if f.looping() {
				probe.Reset(probeAgain)
			}
		}
	}
}

// Wait returns when all exchanges with upstreams have ended. Call it after Run, when no question can come any more.
func (f *Forwarder) Wait() { f.exchanges.Wait() }

// wantRefresh has e refreshed in the background; it runs in the read loop.
func (f *Forwarder) wantRefresh(e *entry, q *wire.Query) {
	select {
	case f.refreshes <- &refresh{e, q.Clone()}:
	default:
		e.refreshing.Store(false)
	}
}

func (f *Forwarder) refreshNow(ctx context.Context, r *refresh) {
	defer r.e.refreshing.Store(false)
	if route, ok := f.route(r.q); ok {
		_, _ = f.lookup(ctx, route, r.q, 0)
	}
}
