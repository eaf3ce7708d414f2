package standby

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"time"

	"berth/dnsproxy"
	"berth/internal/datadir"
	"berth/internal/signal"
	"berth/internal/text/servicename"
)

// recordEvery bounds the work for a catalog that keeps changing.
const recordEvery = 5 * time.Second

// Recorder saves an agent's Rules, from the moment at which its Link has found a standby.
type Recorder struct {
	Log   *slog.Logger
	File  datadir.File
	Link  *Link
	Rules func() Rules // without Addrs, Services and Hosts
	// Catalog returns what DNS may read, an index that changes with it, and a function that lists all services.
	Catalog func() (view dnsproxy.View, index uint64, services func() []string)
	// Reserved returns the host names that must not be forwarded, although the catalog may lack them.
	Reserved func() []string
	// Reloaded gets a value when Rules has changed.
	Reloaded <-chan struct{}

	saved Rules
	index uint64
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
	for last := false; ; {
		next.Addrs = r.Link.Names()
		next.Services, next.Hosts = r.names(next)
		r.save(next)
		if last {
			return nil
		}
		select {
		case <-ctx.Done():
			last = true
		case <-tick.C:
		case <-r.Link.Connected():
			r.saved.Version = 0 // an uninstall has removed the file meanwhile
		case <-r.Reloaded:
			next = r.Rules()
		}
	}
}

// names lists the short and the complete names of the catalog. known has the last result, which holds while the catalog is
// unchanged.
func (r *Recorder) names(known Rules) (services, hosts []string) {
	view, index, list := r.Catalog()
	switch {
	case !view.Synced():
		return r.saved.Services, r.saved.Hosts
	case known.Services != nil && index == r.index:
		return known.Services, r.hosts(view)
	}
	r.index = index
	names := map[string]bool{}
	for _, service := range list() {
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
	return sorted, r.hosts(view)
}

func (r *Recorder) hosts(view dnsproxy.View) []string {
	hosts := slices.AppendSeq(r.Reserved(), view.Hosts())
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// SavedHosts returns the host names that the last agent has recorded.
func SavedHosts(file datadir.File) []string {
	rules, _ := loadRules(file, nil)
	return rules.Hosts
}

func (r *Recorder) save(next Rules) {
	if reflect.DeepEqual(next, r.saved) {
		return
	}
	if err := r.File.SaveJSON(next); err != nil {
		r.Log.Debug("the standby's rules cannot be saved, trying again", "err", err) // a full disk is reported as such
		return
	}
	r.saved = next
}
