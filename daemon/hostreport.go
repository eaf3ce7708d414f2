package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"berth/internal/datadir/disk"
	"berth/internal/host/hostdns"
	"berth/internal/problems"
	"berth/internal/text/redact"
)

// hostReporter collects what only this agent knows.
type hostReporter struct {
	*daemon
	shadows      problems.Shadows
	reloadFailed atomic.Bool

	mu        sync.Mutex // guards firstSeen
	firstSeen map[string]time.Time
}

// reportInterval is how often an agent looks at itself unasked, to know since when it has a problem.
const reportInterval = 15 * time.Second

// errReloadFailed leaves the details to the log: they may quote the configuration.
var errReloadFailed = errors.New("it has errors, so the next start may fail too")

var errDockerRestart = errors.New("Docker has not restarted since `berth host install`, " +
	"and reads its resolvers only when it starts")

func (h *hostReporter) report() *problems.Report {
	node, r := h.cfg.Node.Name, new(problems.Report)
	add := func(kind string, cause error) {
		if cause != nil {
			r.AddHost(node, kind, redact.Error(cause))
		}
	}
	if h.docker != nil {
		add(problems.KindDockerUnreachable, h.docker.Trouble())
		add(problems.KindNetworksUnknown, h.docker.BridgesError())
		r.Crashes, r.Bridges = h.docker.Crashes(), h.docker.Bridges()
		r.AddContainers(node, h.explainer().Explain(""), h.agent.Overdue)
		h.shadows.Mark(r.Implicit)
	}
	if h.servesHost() {
		host := new(hostdns.Host)
		add(problems.KindHostDNS, host.Trouble(h.dns.Addrs()))
		add(problems.KindDNSOverTLS, host.TLSConflict())
		if h.docker != nil && h.docker.Engine() != "" {
			add(problems.KindSearchDomain, host.OutdatedSearch())
		}
		if host.DockerAwaitsRestart() {
			add(problems.KindDockerRestart, errDockerRestart)
		}
		if h.docker != nil && !problems.HasKind(r.Problems, problems.KindSearchDomain) { // which covers all projects
			h.addProjects(r, host)
		}
	}
	if free, total, err := disk.Space(h.cfg.Node.DataDir); err == nil { // -dev has no directory
		r.AddDisk(node, h.cfg.Node.DataDir, free, total)
	}
	err := h.backups.Failure()
	if !errors.Is(err, syscall.ENOSPC) || !problems.HasKind(r.Problems, problems.KindDiskFull) {
		add(problems.KindBackupFailed, err)
	}
	add(problems.KindOverload, cmp.Or(h.agent.Overload(), h.api.Overload()))
	add(problems.KindStaleReplica, h.store.Staleness())
	add(problems.KindHistorySetAside, h.store.HistorySetAside())
	add(problems.KindNotificationFailed, h.notifier.Failure())
	if err := h.dns.HostsError(); err != nil {
		add(problems.KindReloadFailed, fmt.Errorf("no change of a hosts file takes effect, and the next start would fail: %w", err))
	} else if h.reloadFailed.Load() {
		add(problems.KindReloadFailed, errReloadFailed)
	}
	r.NoUDP = h.store.FailedUDPProbes()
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
	resolver := host.ContainerResolver(h.cfg.DNS.Zone.Domain)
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

// warnings are what `berth health` shows on an agent that works all the same.
func (d *daemon) warnings() []string {
	all := d.dnsWarnings()
	if err := d.store.HistorySetAside(); err != nil {
		all = append(all, "committed writes were set aside, see `berth doctor`: "+err.Error())
	}
	return all
}

// servesHost tells the agent that `berth host install` has meant from a second one on other ports.
func (h *hostReporter) servesHost() bool {
	return h.port53 != nil || h.cfg.Node.DataDir == filepath.Dir(hostdns.RecordFile)
}

// run keeps the times of the problems, and looks up the names that containers may hide.
func (h *hostReporter) run(ctx context.Context) error {
	tick := time.NewTicker(reportInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			h.report()
		case <-h.shadows.Wanted():
			h.shadows.Update(ctx, h.dns)
		}
	}
}

// dismiss forgets the crash with this problem ID.
func (h *hostReporter) dismiss(id string) {
	if h.docker == nil {
		return
	}
	crashes := h.docker.Crashes()
	i := slices.IndexFunc(crashes, func(c problems.Crash) bool { return c.ID(h.cfg.Node.Name) == id })
	if i >= 0 {
		h.docker.DismissCrash(crashes[i].ContainerID)
	}
}
