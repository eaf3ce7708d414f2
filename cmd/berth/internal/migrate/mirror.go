// Package migrate keeps the catalogs of a Consul and a berth cluster equal while hosts move from one
// to the other. It uses only their public HTTP APIs, and keeps its state in the catalogs: see
// DESIGN.md.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/signal"
)

const (
	minPause   = 20 * time.Millisecond // between passes
	retryPause = time.Second
	idlePause  = 10 * time.Second // gossip wakes no blocking query

	// nameLinger is how long a name stays reserved after it has left an agent's member list. The
	// leader may learn that later, and then deregisters the node once more.
	nameLinger = 5 * time.Second
)

// Config configures a mirror.
type Config struct {
	Consul, Berth *client.Client
	ToConsul      bool              // also mirror berth's nodes to Consul
	Log           func(line string) // gets progress, and each error once
}

type mirror struct {
	Config
	clusters
	gossiped map[string]map[string]time.Time // by cluster and node: since when it is gone, if it is
	logged   map[string]bool                 // the lines of the last pass
	failing  bool
	holding  bool // a hold may end by the clock alone
}

// Run mirrors until ctx ends, and leaves its copies in place. It fails only if it cannot read both
// clusters at the start. Later it keeps the copies as they are until it can read again.
func Run(ctx context.Context, cfg Config) error {
	m := newMirror(cfg)
	if err := m.berth.checkBerth(ctx); err != nil {
		return err
	}
	if _, _, err := m.read(ctx); err != nil {
		return err
	}
	wake := make(chan struct{}, 1)
	changed := func() {
		signal.Wake(wake)
	}
	var watchers sync.WaitGroup
	defer watchers.Wait()
	watchers.Go(func() { m.consul.watch(ctx, changed) })
	watchers.Go(func() { m.berth.watch(ctx, changed) })
	for ctx.Err() == nil {
		began := time.Now()
		lines, errs := m.pass(ctx, began)
		if ctx.Err() != nil {
			break
		}
		m.report(lines, errs)
		// A pass reads both catalogs in full. The pause leaves the servers half of the time.
		_ = backoff.Sleep(ctx, min(max(time.Since(began), minPause), idlePause))
		pause := idlePause
		if len(errs) > 0 || m.holding {
			pause = retryPause
		}
		_ = backoff.SleepOr(ctx, pause, wake)
	}
	return nil
}

func newMirror(cfg Config) *mirror {
	return &mirror{
		Config:   cfg,
		clusters: newClusters(cfg.Consul, cfg.Berth),
		gossiped: map[string]map[string]time.Time{consulName: {}, berthName: {}},
	}
}

// pass reads both catalogs and repairs the copies.
func (m *mirror) pass(ctx context.Context, now time.Time) (lines []string, errs []error) {
	old, next, err := m.read(ctx)
	if err != nil {
		errs = append(errs, fmt.Errorf("%w; the copies stay as they are", err))
	}
	if next == nil {
		return nil, errs
	}
	if old != nil {
		lines = append(lines, newReport(old, next).Summary())
		if !m.ToConsul && old.hasCopies() {
			lines = append(lines, "Warning: Consul has copies that are no longer updated: "+
				"add -to-consul, or remove them with `berth migrate cleanup`")
		}
		if old.dropsAddresses {
			lines = append(lines, "Warning: the copies in Consul have no tagged addresses, such as those for the WAN, "+
				"because its transactions drop them: its clients get each instance's main address")
		}
		m.reserveNames(old, now)
	}
	m.reserveNames(next, now)
	m.holding = len(next.standIns()) > 0
	p := makePlan(old, next, m.ToConsul, now)
	errs = append(errs, m.berth.apply(ctx, next, p.berth)...)
	if p.consul != nil {
		errs = append(errs, m.consul.apply(ctx, old, p.consul)...)
	}
	if old != nil { // after the writes, which must not wait for these requests
		warnings, _ := m.warnings(ctx, old, next, m.ToConsul)
		for _, warning := range warnings {
			lines = append(lines, "Warning: "+warning)
		}
	}
	return append(p.news, lines...), errs
}

// reserveNames adds the members that have just gone to c.
func (m *mirror) reserveNames(c *catalog, now time.Time) {
	gone := m.gossiped[c.name]
	for key := range c.members {
		gone[key] = time.Time{}
	}
	for key, since := range gone {
		if _, member := c.members[key]; member {
			continue
		}
		if since.IsZero() {
			gone[key] = now
		}
		if now.Sub(gone[key]) < nameLinger {
			c.members[key] = berth.MemberLeft
		} else {
			delete(gone, key)
		}
	}
}

// maxErrors is how many errors of one pass are logged. A missing permission fails every write.
const maxErrors = 5

// report logs what the last pass did not log.
func (m *mirror) report(lines []string, errs []error) {
	failures := map[string]bool{}
	for _, err := range errs {
		if !errors.Is(err, errConflict) {
			failures["Error: "+err.Error()] = true
		}
	}
	sorted := slices.Sorted(maps.Keys(failures))
	lines = append(lines, sorted[:min(len(sorted), maxErrors)]...)
	if more := len(sorted) - maxErrors; more > 0 {
		lines = append(lines, fmt.Sprintf("Error: %d more writes failed", more))
	}
	if m.failing && len(failures) == 0 {
		lines = append(lines, "The mirror works again")
	}
	logged := map[string]bool{}
	for _, line := range lines {
		if logged[line] = true; !m.logged[line] {
			m.Log(line)
		}
	}
	m.logged, m.failing = logged, len(failures) > 0
}
