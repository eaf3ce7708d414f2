// Package hostreport collects what only this agent knows: the problems of its components, containers, disk and resolver,
// and its clients' DNS lookups. `berth health` shows the findings, and the leader merges the reports of all hosts.
//
// The package reads the components and the host's resolver settings, and resolves names through the agent's DNS. It changes
// nothing, except that it saves dismissals, forgets lost services, and makes the registrator forget a crash.
package hostreport

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"berth"
	"berth/daemon/internal/dnslisten"
	"berth/daemon/internal/reload"
	"berth/daemon/options"
	"berth/internal/datadir/disk"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/doctor"
	"berth/internal/host/hostdns/record"
	"berth/internal/join/recovery"
	"berth/internal/lookups"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/internal/text/servicename"
	"berth/store/state"
)

// Store is the agent's view of its cluster.
type Store interface {
	Catalog() state.View
	FailedUDPProbes() map[string]int
	Unreachable() []string
	LeaderChanged() <-chan struct{}
}

// Agent syncs the host's services to the catalog.
type Agent interface {
	KnowsService(id string) bool
	Overdue(serviceID string) bool
	ServicesWithID(id string) []*berth.ServiceInstance
	WatchEntries() <-chan struct{}
}

// DNS is the agent's DNS server.
type DNS interface {
	problems.Resolver
	Addrs() []string
	Lookups() *lookups.Table
	OtherService(name, project string) string
}

// Explainer describes how a container's ports are registered, or with "" those of all containers.
type Explainer interface {
	Explain(container string) []berth.ContainerReport
}

// Docker is the registrator.
type Docker interface {
	Explainer
	Engine() string
	Bridges() *berth.Bridges
	Projects() []problems.ComposeProject
	Crashes() []problems.Crash
	DismissCrash(containerID string)
	Watch() <-chan struct{}
}

// Reporter is safe for concurrent use once its exported fields are set.
type Reporter struct {
	Options    *options.Config   // as the agent started with them
	Sources    []problems.Source // the components that have findings of their own
	Store      Store
	Agent      Agent
	DNS        DNS
	Docker     Docker    // nil: containers are not registered
	Explainer  Explainer // adds the catalog's side to Docker's reports; nil when Docker is
	Backups    interface{ Failure() error }
	Listeners  *dnslisten.Listeners
	Reloader   *reload.Reloader
	Lost       *problems.LostServices
	Dismissals *problems.Dismissals              // those that this host stores
	Warnings   func() problems.DismissedWarnings // those that the servers store

	shadows   problems.Shadows
	changed   signal.Broadcast
	mu        sync.Mutex // guards firstSeen
	firstSeen map[string]time.Time
}

// Changed returns a channel that is closed at the next change of the services, containers, configuration or leader.
// Other findings, such as those about the disk, change without a signal.
func (h *Reporter) Changed() <-chan struct{} { return h.changed.Wait() }

// Findings lists what is wrong with this agent. Both `berth health` and the leader's list are made from it.
func (h *Reporter) Findings() []problems.Finding {
	list := slices.Concat(h.Listeners.Findings(h.DNS.Addrs()), h.resolverFindings(), h.diskFindings())
	for _, s := range h.Sources {
		list = append(list, s.Findings()...)
	}
	return h.Dismissals.Filter(append(list, h.Reloader.Findings()...))
}

// resolverFindings compares the host's resolver settings with what this agent does.
func (h *Reporter) resolverFindings() (list []problems.Finding) {
	if c := h.Options.DNS.Forward; len(c.Upstreams) == 0 {
		list = problems.KindUpstreamsMissing.If(record.MissingUpstreams(c.ResolvConf))
	}
	if !h.Listeners.ServesHost() {
		return list
	}
	host := &hostdns.Host{Recursors: func(context.Context) []string { return Recursors(h.Reloader.Applied()) }}
	noEngine := h.Docker == nil || h.Docker.Engine() == ""
	return append(list, slices.DeleteFunc(doctor.Findings(host, h.DNS.Addrs()), func(f problems.Finding) bool {
		return noEngine && f.Kind == problems.KindSearchDomain // which harms only Compose projects
	})...)
}

func (h *Reporter) diskFindings() (list []problems.Finding) {
	if free, total, err := disk.Space(h.Options.Node.DataDir); err == nil { // -dev has no directory
		list = problems.Disk(h.Options.Node.DataDir, free, total)
	}
	if err := h.Backups.Failure(); list == nil || !errors.Is(err, syscall.ENOSPC) { // a full disk is reported once
		list = append(list, problems.KindBackupFailed.If(err)...)
	}
	if c := h.Options; c.Store.Server || c.Store.SetUpByInit { // any other agent gets all back from its cluster
		if dirs := disk.InMemory(c.Node.DataDir, c.InitDir()); len(dirs) > 0 {
			list = append(list, problems.Finding{Kind: problems.KindInMemory, Why: "a boot empties what is in memory: " + strings.Join(dirs, ", ")})
		}
	}
	aside, _ := fs.Glob(os.DirFS(h.Options.Node.DataDir), "before-*") // the agent may not list what is in them
	for _, name := range aside {
		dir := filepath.Join(h.Options.Node.DataDir, name)
		if mark, err := os.Stat(filepath.Join(dir, recovery.PendingFile)); err == nil && time.Since(mark.ModTime()).Abs() >= recovery.ExportTime {
			return append(list, problems.Finding{Kind: problems.KindExportPending, Why: "it is only in " + dir})
		}
	}
	return list
}

// Report returns the findings and the problems of containers, each with the time at which it was first seen.
func (h *Reporter) Report() *problems.Report {
	node, r := h.Options.Node.Name, &problems.Report{NoUDP: h.Store.FailedUDPProbes()}
	r.Add(node, h.Findings())
	lost, _ := h.Lost.Problems(node)
	r.Problems = append(r.Problems, lost...)
	r.Unreachable = h.Store.Unreachable()
	if h.Docker != nil {
		r.Crashes, r.Bridges = h.Docker.Crashes(), h.Docker.Bridges()
		r.AddContainers(node, h.Explainer.Explain(""), h.Agent.Overdue, h.Warnings())
		h.shadows.Mark(r.Implicit)
		for _, l := range h.DNS.Lookups().Misspelt(h.lookupCatalog(), time.Now()) {
			r.AddMisspelt(node, l.Container, l.Service, l.Suggestion)
		}
		if h.Listeners.ServesHost() && !problems.HasKind(r.Problems, problems.KindSearchDomain) { // which covers all projects
			h.addProjects(r, new(hostdns.Host))
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.firstSeen = problems.Date(r.Problems, h.firstSeen, time.Now())
	return r
}

// addProjects reports the Compose projects whose service names may resolve to a service outside the project.
func (h *Reporter) addProjects(r *problems.Report, host *hostdns.Host) {
	projects := h.Docker.Projects()
	if len(projects) == 0 {
		return
	}
	resolver := doctor.NewContainerResolver(host, h.Options.DNS.Zone.Domain)
	guard := problems.NameGuard{
		OtherService: h.DNS.OtherService,
		Unguarded: func(c problems.ComposeContainer) (why, remedy string) {
			return resolver.Unguarded(c.DNS, c.Search, c.Started)
		},
	}
	for _, p := range projects {
		r.AddProject(h.Options.Node.Name, p, guard)
	}
}

// Run signals Changed, and looks up the names that containers may hide, until ctx ends.
func (h *Reporter) Run(ctx context.Context) error {
	defer signal.Start(ctx, h.findShadows)()
	for {
		services, reloaded, leader := h.Agent.WatchEntries(), h.Reloader.Ended(), h.Store.LeaderChanged()
		var containers <-chan struct{}
		if h.Docker != nil {
			containers = h.Docker.Watch()
		}
		h.Lost.Forget(h.isRegistered)
		h.changed.Fire() // only now, so that no event falls between the report and the wait
		select {
		case <-ctx.Done():
			return nil
		case <-services:
		case <-containers:
		case <-leader:
		case <-reloaded:
		}
	}
}

// FindLost gets the catalog's services of this node before each anti-entropy run.
func (h *Reporter) FindLost(inCatalog []*berth.ServiceInstance) {
	h.Lost.Compare(inCatalog, h.Agent.KnowsService)
}

func (h *Reporter) isRegistered(s *berth.ServiceInstance) bool {
	return len(h.Agent.ServicesWithID(s.ID)) > 0
}

// findShadows looks up the names that containers may hide, until ctx ends.
func (h *Reporter) findShadows(ctx context.Context) {
	for ctx.Err() == nil {
		wanted := h.shadows.Wanted()
		if h.shadows.Update(ctx, h.DNS) {
			h.changed.Fire()
		}
		signal.Await(ctx, wanted)
	}
}

// Dismiss closes the problem with this ID: it forgets a crash or a lost service, or accepts this host's findings of that
// kind for good.
func (h *Reporter) Dismiss(id string) error {
	defer h.changed.Fire()
	h.Lost.Forget(func(s *berth.ServiceInstance) bool { return problems.LostService(h.Options.Node.Name, s).ID == id })
	r := h.Report()
	for _, c := range r.Crashes {
		if c.ID(h.Options.Node.Name) == id {
			h.Docker.DismissCrash(c.ContainerID)
		}
	}
	for _, p := range r.Problems {
		if p.ID == id {
			return h.Dismissals.Add(p.Kind)
		}
	}
	return nil
}

// lookupCatalog is the whole catalog, whatever the token for DNS may read: a hidden service is no misspelling.
func (h *Reporter) lookupCatalog() lookups.Catalog {
	v := h.Store.Catalog()
	failovers := sync.OnceValue(v.Failovers)
	return lookups.Catalog{
		Services: func() []string {
			names := slices.AppendSeq(slices.Collect(maps.Keys(v.ServiceTags())), maps.Keys(failovers()))
			slices.Sort(names)
			return names
		},
		Has: func(name string) bool {
			_, isNode := v.Node(name)
			clean := strings.ReplaceAll(name, "_", "-")
			return isNode || len(v.Service(name)) > 0 || len(v.Service(clean)) > 0 || failovers()[clean] != nil ||
				len(v.Named(clean+servicename.AliasSuffix)) > 0 || len(v.Named(clean+".container")) > 0
		},
	}
}

// Lookups returns this host's lookups of a service, or with "" all.
func (h *Reporter) Lookups(service string) lookups.Host {
	host := h.DNS.Lookups().Report(h.Options.Node.Name, service, h.lookupCatalog(), time.Now())
	if h.Docker == nil || len(host.Lookups) == 0 {
		return host
	}
	services := map[string][]string{}
	for _, c := range h.Docker.Explain("") {
		names := slices.Clone(c.Named)
		for _, p := range c.Ports {
			if p.Service != "" {
				names = append(names, p.Service)
			}
		}
		slices.Sort(names)
		services[c.Name] = slices.Compact(names)
	}
	for i, l := range host.Lookups {
		if l.Container != "" {
			host.Lookups[i].ClientServices = services[l.Container]
		}
	}
	return host
}

// Recursors lists the upstreams that the configuration names, also in dnsmasq's files.
func Recursors(c *options.Config) []string {
	if c.DNS.Dnsmasq == nil {
		return c.DNS.Forward.Upstreams
	}
	return slices.Concat(c.DNS.Forward.Upstreams, c.DNS.Dnsmasq.Servers)
}
