// Package hostclaims keeps a host name with the service, or the host, that had it first.
//
// DNS gives a contested name to the oldest instance in the catalog, but a restarted container is a
// new instance. So the agent of a later claimant keeps that claim out of the catalog. All agents
// then agree, whatever their version, and the owner may return on any host. When the owner stays
// away for longer than Grace, the claimant borrows the name until the owner returns.
package hostclaims

import (
	"context"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/domains"
	"berth/internal/signal"
)

// Grace is how long a contested name waits for its owner.
const Grace = time.Minute

// maxChanged is the number of changed names from which all are decided again.
const maxChanged = 1024

// Catalog is the agent's view of the catalog.
type Catalog interface {
	Synced() bool
	Claimants(name string) []*berth.ServiceInstance // the oldest first
	Instance(node, id string) *berth.ServiceInstance
}

// Config is what an Arbiter needs.
type Config struct {
	Logger  *slog.Logger
	Node    string
	DataDir string // "" keeps nothing on disk
	Catalog func() Catalog
	Replace func(source string, defs []berth.ServiceDefinition) error // the agent's

	Definitions Definitions
	Domains     func() (list []domains.Domain, known bool)
	AllowHosts  []string // registrator.allow_hosts
}

// Arbiter stands between the registrator and the agent, and removes the names that other services
// own from the containers' definitions. It also decides the names of the agent's other Definitions.
type Arbiter struct {
	cfg     Config
	changed *signal.Queue[string] // names that an instance got or lost since the last decision; wakes Run
	settled atomic.Bool           // the Definitions were decided by the present domains and catalog, except for those names
	saved   []byte                // the content of the file; belongs to Run

	mu        sync.Mutex // guards what follows
	started   bool       // the registrator has called Replace
	desired   []berth.ServiceDefinition
	published []berth.ServiceDefinition
	conflicts map[claim]*conflict
}

// New returns an Arbiter that knows the conflicts of the agent's last run.
func New(cfg Config) (*Arbiter, error) {
	a := &Arbiter{cfg: cfg, changed: signal.NewQueue[string](maxChanged), conflicts: map[claim]*conflict{}}
	if err := a.load(); err != nil {
		return nil, err
	}
	a.saved = a.encode()
	return a, nil
}

// Replace implements registrator.Sink.
func (a *Arbiter) Replace(source string, desired []berth.ServiceDefinition) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.started, a.desired = true, desired
	hadConflicts := len(a.conflicts) > 0
	a.published = a.decide(time.Now())
	if hadConflicts || len(a.conflicts) > 0 {
		a.changed.Put()
	}
	return a.cfg.Replace(source, a.published)
}

// CatalogChanged takes the store's changes. It never blocks.
func (a *Arbiter) CatalogChanged(changes []berth.Change) {
	for _, c := range changes {
		switch {
		case c.All, c.Domains:
			a.settled.Store(false)
			a.changed.Put()
		case c.Host != "":
			a.changed.Put(c.Host)
		case strings.Contains(c.Service, "."): // it may be that of a proxied name, whose paths have changed
			a.changed.Put()
		}
	}
}

// Owner returns the other service that owns a name which service claims on this host, or "".
// borrowed reports whether service has the name while the owner is away.
func (a *Arbiter) Owner(name, service string) (owner string, borrowed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if c := a.conflicts[newClaim(name, service)]; c != nil && c.Owner != c.Service {
		return c.Owner, c.Borrowed
	}
	return "", false
}

// Run follows the catalog and saves the conflicts until ctx ends.
func (a *Arbiter) Run(ctx context.Context) error {
	for {
		var poll <-chan time.Time
		if a.review() {
			poll = time.After(time.Second)
		}
		a.save()
		select {
		case <-ctx.Done():
			a.save()
			return nil
		case <-a.changed.Wake():
		case <-poll:
		}
	}
}

// Review decides at once, after a change of the Definitions.
func (a *Arbiter) Review() {
	a.review()
	a.changed.Put()
}

// review decides again, and reports whether a name waits for an absent owner, or for the domains.
func (a *Arbiter) review() (waiting bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if next := a.decide(time.Now()); a.started && !reflect.DeepEqual(next, a.published) {
		a.published = next
		if err := a.cfg.Replace(berth.SourceDocker, next); err != nil {
			a.cfg.Logger.Warn("updating the containers' host names failed", "err", err)
		}
	}
	waiting = !a.settled.Load() // no change of the catalog says that the domains have become known
	for _, c := range a.conflicts {
		waiting = waiting || !c.Borrowed && !c.ownerLeft.IsZero()
	}
	return waiting
}
