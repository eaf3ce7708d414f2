package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/tailscale"
	"berth/internal/host/resolvconf"
	"berth/internal/problems"
)

// dockerd reads daemon.json only at its start, but the host's resolv.conf at the start of each container. So on most hosts
// containers reach berth without a restart of dockerd, which only adds that berth sees their addresses.

// DockerAwaitsRestart reports whether dockerd has run since before the installation named berth in daemon.json.
func DockerAwaitsRestart(h *hostdns.Host) bool {
	r, err := record.Load(h)
	return err == nil && awaitsRestart(h, r)
}

func awaitsRestart(h *hostdns.Host, r *record.Record) bool {
	return r.Wrote(hostdns.DaemonJSON) && probe.DockerPredates(h, dockerConfigured(h, r), cmp.Or(r.DockerdAtUpdate, r.DockerdAtInstall))
}

// dockerConfigured is the latest time at which daemon.json can have got berth's address. r may be nil.
func dockerConfigured(h *hostdns.Host, r *record.Record) (at time.Time) {
	st, err := os.Stat(h.Path(probe.DaemonJSON(h)))
	if err == nil {
		at = st.ModTime()
	}
	if r == nil {
		return at
	}
	if written := cmp.Or(r.DockerUpdated, r.Installed); err != nil || written.Before(at) { // later edits concern other keys
		at = written
	}
	return at
}

// loadedServers returns the setting dns of a dockerd that awaits its restart.
func loadedServers(h *hostdns.Host, r *record.Record) (servers []string) {
	if !r.DockerUpdated.IsZero() && !probe.DockerPredates(h, r.Installed, r.DockerdAtInstall) {
		return r.DockerReplaced
	}
	for _, p := range r.Change(hostdns.DaemonJSON).Pointers {
		if p.Pointer == "/dns" {
			_ = json.Unmarshal(p.Before, &servers) // it is empty if there were none
		}
	}
	return servers
}

// inheritsBerth reports whether the first server that the default bridge copies from the host leads to berth. Containers in
// other networks can use loopback servers too, so they are never worse off. r may be nil.
func inheritsBerth(h *hostdns.Host, r *record.Record) bool {
	servers := resolvconf.Read(h.Follow(hostdns.ResolvConfPath)).Servers
	if c := r.Change(hostdns.ResolvConfPath); c.Path != "" { // an overwritten file is a finding of its own
		servers = resolvconf.Parse(c.After.Data).Servers
	}
	if slices.Equal(servers, []netip.Addr{hostdns.StubListener}) {
		link, err := os.Lstat(h.Path(hostdns.ResolvConfPath))
		if err == nil && link.Mode().Type() == os.ModeSymlink && probe.DockerPredates(h, link.ModTime(), nil) {
			return false // dockerd looks for resolved only when it starts
		}
		servers = resolvconf.Read(h.Path(hostdns.ResolvedReal)).Servers
	}
	servers = slices.DeleteFunc(servers, netip.Addr.IsLoopback)
	return r != nil && r.Mode != hostdns.Docker && len(servers) > 0 && r.IsBerth(servers[0])
}

// worksBeforeRestart reports whether a dockerd that awaits its restart leads new containers to berth. r may be nil.
func worksBeforeRestart(h *hostdns.Host, r *record.Record) bool {
	if !r.Wrote(hostdns.DaemonJSON) {
		return false
	}
	if servers := loadedServers(h, r); len(servers) > 0 {
		return slices.Equal(servers, []string{h.Docker0().String()}) // as releases up to 0.3.0 have set it
	}
	return inheritsBerth(h, r)
}

// ContainerAdvice returns what is left to do for containers after an installation, or "".
func ContainerAdvice(ctx context.Context, h *hostdns.Host) string {
	r, err := record.Load(h)
	if err != nil {
		return ""
	}
	if awaitsRestart(h, r) && !worksBeforeRestart(h, r) {
		return probe.RestartStep(ctx, h, "Not all containers resolve the cluster's names until Docker restarts.")
	}
	advice := olderContainers(ctx, h, r)
	if awaitsRestart(h, r) && r.Mode == hostdns.Resolved && len(loadedServers(h, r)) == 0 {
		// In a user-defined network musl uses no search list, and resolved forwards no single label.
		advice += "\nUntil Docker's next start, containers with musl, such as Alpine's, need full names: web.service." + r.Domain
	}
	return strings.TrimSpace(advice)
}

// olderContainers names the running containers that have their DNS settings from before the installation, or returns "".
func olderContainers(ctx context.Context, h *hostdns.Host, r *record.Record) string {
	configured, _, _ := probe.DockerServers(h) // the doctor reports a broken file
	if !r.Wrote(hostdns.DaemonJSON) && (len(configured) > 0 || !inheritsBerth(h, r)) {
		return "" // a restart would not help them, as the plan has said
	}
	e, err := probe.InspectEngine(ctx, h)
	older := slices.DeleteFunc(e.Running(), func(c probe.Container) bool {
		bypasses := r.Wrote(hostdns.ResolvconfHead) && probe.QueriesTailscale(h, c)
		return !probe.StartedBefore(h, c.State.StartedAt, r.Installed) && !bypasses || len(c.HostConfig.DNS) > 0 || c.IsAgent()
	})
	if err != nil || len(older) == 0 {
		return ""
	}
	return "These containers get the cluster's names when you restart them: " + probe.ContainerNames(older)
}

func (d *doctor) dockerRestart(ctx context.Context) {
	if awaitsRestart(d.h, d.r) && !d.isBlind() {
		d.notRestarted(ctx)
	}
}

func (d *doctor) notRestarted(ctx context.Context) {
	if worksBeforeRestart(d.h, d.r) {
		d.add(hostdns.Fine, "", "new containers reach berth already, and dockerd reads %s at its next start", hostdns.DaemonJSON)
		return
	}
	d.out = append(d.out, hostdns.Finding{Level: hostdns.Warn, Kind: problems.KindDockerRestart,
		Text: "dockerd has not restarted since " + probe.DaemonJSON(d.h) + " names berth, and reads that only when it starts",
		Fix:  "restart Docker. " + probe.RestartEffect(ctx, d.h) + " Run: " + probe.RestartDocker(d.h)})
}

// stillAsk is the finding for a container that is older than the installation. It resolves what it always did, so it is a
// problem only where a restart of the container alone may not be enough.
func (d *doctor) stillAsk(server string) hostdns.Finding {
	f := hostdns.Finding{Level: hostdns.Warn, Kind: problems.KindDockerRestart, Text: "these containers still ask " + server,
		Fix: "once dockerd has restarted, restart those that kept running"}
	if worksBeforeRestart(d.h, d.r) {
		f.Note, f.Fix = true, "restart those that need the cluster's names"
	}
	return f
}

// forwardsToBerth reports whether a container's server is one that the installation has left in front of berth.
func (d *doctor) forwardsToBerth(s probe.ContainerServer) bool {
	if d.r == nil || d.r.Mode == hostdns.Docker {
		return false
	}
	return s.IP == hostdns.StubListener && s.ViaHost && d.r.Mode == hostdns.Resolved ||
		s.IP == hostdns.TailscaleResolver && tailscale.InFront(d.h)
}
