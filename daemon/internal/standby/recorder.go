package standby

import (
	"cmp"
	"context"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"time"

	"berth/dnsproxy"
	"berth/internal/datadir"
	"berth/internal/domains"
	"berth/internal/signal"
	"berth/internal/text/servicename"
)

// recordEvery bounds the work for a catalog that keeps changing.
const recordEvery = 5 * time.Second

// lossWait outlasts the longest pause of a crash loop, whose names would otherwise cause two writes for each crash.
const lossWait = 90 * time.Second

// Recorder saves an agent's Rules, from the moment at which its Link has found a standby.
type Recorder struct {
	Log   *slog.Logger
	File  datadir.File
	Link  *Link
	Rules func() Rules // without Addrs and the catalog's names
	// Catalog returns what DNS may read, an index that changes with it, and a function that lists all services.
	Catalog func() (view dnsproxy.View, index uint64, services func() []string)
	// Hosts returns Rules.Hosts and Rules.LabelHosts.
	Hosts func() (all, fromLabels []string)
	// Domains returns those of `berth domain`, and DomainsChanged gets a value when they may have changed.
	Domains        func() []domains.Domain
	DomainsChanged <-chan struct{}
	// Reloaded gets a value when Rules has changed.
	Reloaded <-chan struct{}

	saved  Rules
	index  uint64
	lostAt time.Time // since when saved has had names that are gone; zero: it has none
}

// Run saves each change until ctx ends, and a last time then.
func (r *Recorder) Run(ctx context.Context) error {
	if !signal.Await(ctx, r.Link.Connected()) {
		return nil
	}
	r.saved, _ = loadRules(r.File, nil)
	next := r.Rules()
	tick := time.NewTicker(recordEvery)
	defer tick.Stop()
	for last, routine := false, false; ; {
		next.Addrs = r.Link.Names()
		r.addNames(&next)
		if !routine || !r.canWait(next) {
			r.save(next)
		}
		if last {
			return nil
		}
		routine = false
		select {
		case <-ctx.Done():
			last = true
		case <-tick.C:
			routine = true
		case <-r.DomainsChanged:
		case <-r.Link.Connected():
			r.saved.Version = 0 // an uninstall has removed the file meanwhile
		case <-r.Reloaded:
			next = r.Rules()
		}
	}
}

// addNames brings the catalog's names up to date. Services hold while the catalog is unchanged.
func (r *Recorder) addNames(next *Rules) {
	view, index, list := r.Catalog()
	if !view.Synced() {
		next.Services, next.Domains = r.saved.Services, r.saved.Domains
		next.Hosts, next.LabelHosts = r.saved.Hosts, r.saved.LabelHosts
		return
	}
	if next.Services == nil || index != r.index {
		next.Services, r.index = shortNames(view, list()), index
	}
	next.Hosts, next.LabelHosts = r.Hosts()
	next.Domains = nil
	for _, d := range r.Domains() {
		next.Domains = append(next.Domains, d.Name)
	}
}

func shortNames(view dnsproxy.View, services []string) []string {
	names := map[string]bool{}
	for _, service := range services {
		service = strings.ToLower(service)
		for _, e := range view.Service(service) {
			names[service] = true
			for name := range e.Service.DNSNames() {
				if alias, ok := strings.CutSuffix(name, servicename.AliasSuffix); ok {
					names[alias] = true
				}
			}
		}
	}
	sorted := make([]string, 0, len(names))
	for name := range names {
		sorted = append(sorted, name)
	}
	slices.Sort(sorted)
	return sorted
}

// SavedHosts returns the host names that the last agent has recorded.
func SavedHosts(file datadir.File) (all, fromLabels []string) {
	rules, _ := loadRules(file, nil)
	return rules.Hosts, rules.LabelHosts
}

// canWait reports whether next has only lost names, which may still return. A name that stays too long does little harm:
// without an agent, it gets SERVFAIL and is not forwarded.
func (r *Recorder) canWait(next Rules) bool {
	if reflect.DeepEqual(next, r.saved) {
		r.lostAt = time.Time{}
		return true
	}
	r.lostAt = cmp.Or(r.lostAt, time.Now())
	old := r.saved
	gained := hasMore(next.Services, old.Services) || hasMore(next.Hosts, old.Hosts) || hasMore(next.LabelHosts, old.LabelHosts)
	next.Services, next.Hosts, next.LabelHosts = old.Services, old.Hosts, old.LabelHosts
	return !gained && reflect.DeepEqual(next, old) && time.Since(r.lostAt) < lossWait
}

func hasMore(names, than []string) bool {
	than = slices.Sorted(slices.Values(than))
	return slices.ContainsFunc(names, func(name string) bool {
		_, found := slices.BinarySearch(than, name)
		return !found
	})
}

func (r *Recorder) save(next Rules) {
	if reflect.DeepEqual(next, r.saved) {
		return
	}
	if err := r.File.SaveJSON(next); err != nil {
		r.Log.Debug("the standby's rules cannot be saved, trying again", "err", err) // a full disk is reported as such
		return
	}
	r.saved, r.lostAt = next, time.Time{}
}
