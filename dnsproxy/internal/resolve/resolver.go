// Package resolve decides which source responds to a DNS query, and builds the responses that berth makes itself.
//
// sources.go has the sources in their order. Resolver.Resolve asks them and returns a Plan without blocking, and
// Resolver.Await carries out what needs other hosts.
package resolve

import (
	"context"
	"iter"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/failoverdc"
	"berth/dnsproxy/internal/recent"
	"berth/dnsproxy/internal/response"
	"berth/internal/choice"
	"berth/internal/domains"

	"golang.org/x/sync/errgroup"
)

// View is a consistent snapshot of the catalog in local memory, as dnsproxy.View describes it. No method blocks.
type View interface {
	Synced() bool
	Service(name string) []*berth.HealthEntry
	Node(name string) (*berth.Node, bool)
	Servers() []*berth.Node
	Addr(ip netip.Addr) []berth.Name
	Named(name string) []string
	Hosts() iter.Seq[string]
	Lag() time.Duration
}

// Remote asks other datacenters, as dnsproxy.Remote describes it.
type Remote interface {
	Service(ctx context.Context, dc, name string) ([]*berth.HealthEntry, error)
	Node(ctx context.Context, dc, name string) (*berth.Node, error)
	Query(ctx context.Context, dc, name string, source netip.Addr) (*berth.QueryResult, error)
}

// Config is what a Resolver needs beside its Settings. dnsproxy.Config describes the fields that it has too.
type Config struct {
	Logger     *slog.Logger
	Datacenter string
	View       func() View
	Remote     Remote
	Forwarder  *forward.Forwarder
	Failovers  func() map[string][]string
	Renamed    func() // is called when a failover datacenter has other host names

	Domains                                   func() []domains.Domain
	DomainsKnown                              func() bool
	AllowHosts, FormerHosts, FormerLabelHosts []string

	Bridges   func() *berth.Bridges
	ProjectOf func(client netip.Addr, name string) (project string, byDocker bool)
}

// Resolver decides which source responds to a query. It has no socket, and stores no response.
type Resolver struct {
	log       *slog.Logger
	view      func() View
	bridges   func() *berth.Bridges
	projectOf func(netip.Addr, string) (string, bool)
	forwarder *forward.Forwarder // for the targets of aliases, and for inquiries
	set       atomic.Pointer[Settings]
	sources   []source // some of them resolve further names, so they cannot refer to the package's list

	versions  response.Versions
	remotes   remotes
	queries   queryServices
	failovers *failoverdc.Follower
	failed    atomic.Pointer[choice.Hosts] // see SetHosts
	suspect   atomic.Pointer[choice.Hosts] // likewise
	hosts     hostZones
	pools     pools
}

// New returns a Resolver that needs Configure before its first query.
func New(cfg Config) *Resolver {
	z := &Resolver{log: cfg.Logger, view: cfg.View, bridges: cfg.Bridges, projectOf: cfg.ProjectOf, forwarder: cfg.Forwarder}
	z.sources = sources
	z.hosts.hostDomains = hostDomains{source: cfg.Domains, known: cfg.DomainsKnown, allowed: cfg.AllowHosts}
	z.hosts.readDomains(z.forwarder)
	for _, name := range cfg.FormerHosts { // their services are not known
		z.hosts.recent.Hold(name, recent.Claim{Service: name, Label: slices.Contains(cfg.FormerLabelHosts, name)})
	}
	remote := z.queries.watch(cfg.Remote, cfg.Datacenter)
	z.remotes = remotes{ask: remote, asked: make(chan struct{}, 1), m: map[remoteKey]*remoteName{}}
	z.failovers = failoverdc.New(failoverdc.Config{Remote: remote, Wanted: cfg.Failovers, Healthy: z.healthyElsewhere, Renamed: cfg.Renamed})
	return z
}

// Configure replaces the settings, which makes all stored responses stale. The first call also makes the host names
// of a lastKnown view known, since no change of the catalog will.
func (z *Resolver) Configure(set *Settings) {
	if z.set.Swap(set) != nil {
		return
	}
	if _, ok := z.view().(lastKnown); ok {
		z.hosts.changed([]berth.Change{{All: true}}, z.view, z.failovers.Hosts, z.checkRules())
	}
}

// Settings returns the settings, which include the bridges. When those have changed, so may any address in an answer.
func (z *Resolver) Settings() *Settings {
	set := z.set.Load()
	if z.bridges == nil {
		return set
	}
	bridges := z.bridges()
	if bridges == set.Bridges {
		return set
	}
	next := *set
	next.Bridges = bridges
	z.set.CompareAndSwap(set, &next) // after a reload in between, the next query does this again
	return &next
}

// Run keeps the names of other datacenters fresh until ctx ends.
func (z *Resolver) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return z.remotes.run(ctx) })
	g.Go(func() error { return z.failovers.Run(ctx) })
	return g.Wait()
}

// FailoverRefusal says which failover datacenter refuses this agent, or is nil.
func (z *Resolver) FailoverRefusal() error { return z.failovers.Refusal() }

// CatalogChanged advances the versions of the changed services and nodes. It never blocks.
func (z *Resolver) CatalogChanged(changes []berth.Change) {
	if slices.ContainsFunc(changes, func(c berth.Change) bool { return c.All || c.Domains }) {
		z.hosts.readDomains(z.forwarder)
	}
	z.hosts.changed(changes, z.view, z.failovers.Hosts, z.checkRules())
	if z.failovers.Update() {
		z.versions.Changed([]berth.Change{{All: true}})
	}
	z.versions.Changed(changes)
}
