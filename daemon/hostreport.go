package daemon

import (
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"time"

	"berth/internal/datadir/disk"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/doctor"
	"berth/internal/host/hostdns/record"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/store"
)

// hostReporter collects what only this agent knows.
type hostReporter struct {
	*daemon
	shadows    problems.Shadows
	dismissals *problems.Dismissals
	changed    signal.Broadcast // wakes the pusher

	mu        sync.Mutex // guards firstSeen
	firstSeen map[string]time.Time
}

// Findings lists what is wrong with this agent. Both `berth health` and the leader's list are made from it.
func (h *hostReporter) Findings() []problems.Finding {
	sources := []problems.Source{h.store, h.agent, h.api, h.dns, h.notifier}
	if h.docker != nil {
		sources = append(sources, h.docker)
	}
	list := slices.Concat(h.listeners.Findings(h.dns.Addrs()), h.resolverFindings(), h.diskFindings())
	for _, s := range sources {
		list = append(list, s.Findings()...)
	}
	return h.dismissals.Filter(append(list, h.reloader.Findings()...))
}

// resolverFindings compares the host's resolver settings with what this agent does.
func (h *hostReporter) resolverFindings() (list []problems.Finding) {
	if c := h.cfg.DNS.Forward; len(c.Upstreams) == 0 {
		list = problems.KindUpstreamsMissing.If(record.MissingUpstreams(c.ResolvConf))
	}
	if !h.listeners.ServesHost() {
		return list
	}
	host := &hostdns.Host{Recursors: func(context.Context) []string { return recursors(h.reloader.Applied()) }}
	noEngine := h.docker == nil || h.docker.Engine() == ""
	return append(list, slices.DeleteFunc(doctor.Findings(host, h.dns.Addrs()), func(f problems.Finding) bool {
		return noEngine && f.Kind == problems.KindSearchDomain // which harms only Compose projects
	})...)
}

func (h *hostReporter) diskFindings() (list []problems.Finding) {
	if free, total, err := disk.Space(h.cfg.Node.DataDir); err == nil { // -dev has no directory
		list = problems.Disk(h.cfg.Node.DataDir, free, total)
	}
	if err := h.backups.Failure(); list == nil || !errors.Is(err, syscall.ENOSPC) { // else one cause
		list = append(list, problems.KindBackupFailed.If(err)...)
	}
	return list
}

func (h *hostReporter) report() *problems.Report {
	node, r := h.cfg.Node.Name, &problems.Report{NoUDP: h.store.FailedUDPProbes()}
	r.Add(node, h.Findings())
	hosts, _ := store.LiveOf(h.store).Hosts()
	r.Unreachable = hosts.Unreachable
	if h.docker != nil {
		r.Crashes, r.Bridges = h.docker.Crashes(), h.docker.Bridges()
		r.AddContainers(node, h.explainer().Explain(""), h.agent.Overdue)
		h.shadows.Mark(r.Implicit)
		h.addMisspelt(r)
		if h.listeners.ServesHost() && !problems.HasKind(r.Problems, problems.KindSearchDomain) { // which covers all projects
			h.addProjects(r, new(hostdns.Host))
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.firstSeen = problems.Date(r.Problems, h.firstSeen, time.Now())
	return r
}

// addProjects reports the Compose projects whose names DNS cannot keep from leading elsewhere.
func (h *hostReporter) addProjects(r *problems.Report, host *hostdns.Host) {
	projects := h.docker.Projects()
	if len(projects) == 0 {
		return
	}
	resolver := doctor.NewContainerResolver(host, h.cfg.DNS.Zone.Domain)
	guard := problems.NameGuard{
		OtherService: h.dns.OtherService,
		Unguarded: func(c problems.ComposeContainer) (why, remedy string) {
			return resolver.Unguarded(c.DNS, c.Search, c.Started)
		},
	}
	for _, p := range projects {
		r.AddProject(h.cfg.Node.Name, p, guard)
	}
}

// run passes on the events after which the report or its receiver may differ, until ctx ends.
func (h *hostReporter) run(ctx context.Context) error {
	defer signal.Start(ctx, h.findShadows)()
	for {
		services, containers, leader := h.agent.WatchEntries(), h.docker.Watch(), h.store.LeaderChanged()
		reloaded := h.reloader.Ended()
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

// findShadows looks up the names that containers may hide, until ctx ends.
func (h *hostReporter) findShadows(ctx context.Context) {
	for ctx.Err() == nil {
		wanted := h.shadows.Wanted()
		if h.shadows.Update(ctx, h.dns) {
			h.changed.Fire()
		}
		signal.Await(ctx, wanted)
	}
}

// dismiss closes the problem with this ID: it forgets a crash, and accepts a finding for good.
func (h *hostReporter) dismiss(id string) error {
	defer h.changed.Fire()
	r := h.report()
	for _, c := range r.Crashes {
		if c.ID(h.cfg.Node.Name) == id {
			h.docker.DismissCrash(c.ContainerID)
		}
	}
	for _, p := range r.Problems {
		if p.ID == id {
			return h.dismissals.Add(p.Kind)
		}
	}
	return nil
}
