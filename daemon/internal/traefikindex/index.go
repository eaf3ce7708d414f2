// Package traefikindex follows which of Traefik's middlewares and services the catalog defines.
package traefikindex

import (
	"context"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/dropin/traefik"
	"berth/internal/signal"
)

// reviewPause bounds the work for a catalog that changes all the time.
const reviewPause = 200 * time.Millisecond

// Catalog is a snapshot of the agent's catalog.
type Catalog interface {
	Synced() bool
	Index() uint64
	ServiceTags() map[string][]string
}

// Index looks names up in the catalog, and notices when a result is out of date. It reads nothing
// until the first lookup, and on most hosts there is none.
type Index struct {
	catalog func() Catalog
	wake    chan struct{}

	mu      sync.Mutex // guards the rest
	index   uint64     // of the catalog that defined is from
	defined map[string]bool
	given   map[result]bool
}

type result struct {
	name           string
	defined, known bool
}

// New takes a function that never blocks.
func New(catalog func() Catalog) *Index {
	return &Index{catalog: catalog, wake: make(chan struct{}, 1), given: map[result]bool{}}
}

// Defines reports whether the catalog defines a traefik.Name. That is not known before the first sync.
func (x *Index) Defines(name string) (defined, known bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	r := x.lookUp(x.catalog(), name)
	if x.given[r] = true; !r.known {
		signal.Wake(x.wake)
	}
	return r.defined, r.known
}

func (x *Index) lookUp(c Catalog, name string) result {
	if !c.Synced() {
		return result{name: name}
	}
	if x.defined == nil || x.index != c.Index() {
		x.index, x.defined = c.Index(), traefik.DefinedIn(c.ServiceTags())
	}
	return result{name, x.defined[name], true}
}

// CatalogChanged takes the store's changes. It never blocks.
func (x *Index) CatalogChanged(changes []berth.Change) {
	if slices.ContainsFunc(changes, func(c berth.Change) bool { return c.All || c.Service != "" }) {
		signal.Wake(x.wake)
	}
}

// Run calls refresh when a result of Defines has changed. refresh must cause all lookups to be repeated.
func (x *Index) Run(ctx context.Context, refresh func()) error {
	for backoff.Sleep(ctx, reviewPause) == nil {
		select {
		case <-ctx.Done():
		case <-x.wake:
			if x.outdated() {
				refresh()
			}
		}
	}
	return nil
}

func (x *Index) outdated() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	c := x.catalog()
	for r := range x.given {
		switch now := x.lookUp(c, r.name); {
		case !now.known:
			signal.Wake(x.wake) // no change announces the end of the sync
		case now != r:
			clear(x.given)
			return true
		}
	}
	return false
}
