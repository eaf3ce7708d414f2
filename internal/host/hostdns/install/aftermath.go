package install

import (
	"context"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
)

// adviseOnContainers follows an uninstall, and says what containers need so that they no longer query berth.
func adviseOnContainers(ctx context.Context, h *hostdns.Host, r *record.Record) {
	e, err := probe.InspectEngine(ctx, h)
	pinned, younger := dependents(h, e, r)
	if pinned != nil {
		h.Printf("Warning: take %s out of the dns setting of these containers, or they will have no DNS: %s\n",
			hostdns.OwnAddr, strings.Join(pinned, ", "))
	}
	switch {
	case err != nil || dockerdMayNameBerth(h, r):
		h.Println(probe.RestartStep(ctx, h, "Until Docker restarts, containers still ask berth, and resolve nothing without its agent."))
	case younger != nil:
		h.Printf("\nOne step is left. Some containers still ask berth, and resolve nothing without its agent, until you run"+
			"\n\n  docker restart %s\n", strings.Join(younger, " "))
	}
}

// warnOfContainers says before an uninstall what adviseOnContainers will ask for. The packages show its line.
func warnOfContainers(ctx context.Context, h *hostdns.Host, r *record.Record) {
	const warning = "Warning: once the agent is gone, "
	e, _ := probe.InspectEngine(ctx, h) // an engine that is down reads its settings when it starts
	switch _, younger := dependents(h, e, r); {
	case r.Wrote(hostdns.DaemonJSON) && dockerdMayNameBerth(h, r) && len(e.Containers) > 0:
		h.Println(warning + "containers will have no DNS until Docker restarts. " + probe.RestartEffect(ctx, h))
	case r.Wrote(hostdns.StandbyUnit) && younger != nil:
		h.Println(warning + "these containers will have no DNS until you restart them: " + strings.Join(younger, ", "))
	}
}

// dependents returns the containers that name berth themselves, and those that have inherited it from the installation r.
func dependents(h *hostdns.Host, e probe.Engine, r *record.Record) (pinned, younger []string) {
	for _, c := range e.Containers {
		switch name := strings.TrimPrefix(c.Name, "/"); {
		case slices.Contains(c.HostConfig.DNS, hostdns.OwnAddr.String()):
			pinned = append(pinned, name)
		case c.State.Pid != 0 && !probe.StartedBefore(h, c.State.StartedAt, r.Installed) && len(c.HostConfig.DNS) == 0:
			younger = append(younger, name)
		}
	}
	return pinned, younger
}

// dockerdMayNameBerth is false only if dockerd is known to have started before daemon.json first named berth. The records
// of earlier releases, and of hosts without systemd, do not show that.
func dockerdMayNameBerth(h *hostdns.Host, r *record.Record) bool {
	return !probe.DockerPredates(h, r.Installed, r.DockerdAtInstall) || len(r.DockerReplaced) > 0 ||
		!r.Wrote(hostdns.DaemonJSON) || !r.Wrote(hostdns.WatchUnit)
}
