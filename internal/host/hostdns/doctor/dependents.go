package doctor

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/sockets"
)

// StopWarning says who is left without DNS when the agent of this host stops, or is "". api is the
// agent's HTTP port, which tells it from other agents here; 0 if unknown.
func StopWarning(ctx context.Context, h *hostdns.Host, api uint16) string {
	list := agentSockets(ctx, h, api)
	if r, _ := record.Load(h); len(list) == 0 || record.StandbyRuns(h, r) {
		return ""
	}
	only := func(servers []probe.ContainerServer) bool {
		other := func(s probe.ContainerServer) bool { return !probe.IsBerthFor(h, list, s) }
		return len(servers) > 0 && !slices.ContainsFunc(servers, other)
	}
	var defaults []probe.ContainerServer
	texts, _, _ := probe.DockerServers(h) // dockerd cannot use a broken file
	if r, err := record.Load(h); err == nil && probe.InContainer(h) {
		texts = record.InstalledDockerServers(h, r)
	}
	for _, text := range texts {
		ip, _ := netip.ParseAddr(text)
		defaults = append(defaults, probe.ContainerServer{IP: ip})
	}
	e, _ := probe.InspectEngine(ctx, h) // without the engine, daemon.json must do
	dependents := slices.DeleteFunc(e.Running(), func(c probe.Container) bool {
		servers := probe.ServersOf(h, c)
		return !only(servers) && (servers != nil || !only(defaults))
	})
	var who []string
	if len(dependents) > 0 {
		who = append(who, "running containers ("+probe.ContainerNames(dependents)+")")
	}
	if only(defaults) {
		who = append(who, "new containers ("+probe.DaemonJSON(h)+")")
	}
	if who == nil {
		return ""
	}
	return "this agent is the only DNS server of " + strings.Join(who, " and ") + ". They resolve " +
		"no outside names until it runs again. To stop it for good: run berth host uninstall, " +
		"restart dockerd, and create the containers again"
}

// agentSockets lists the DNS sockets of the agent that has the HTTP port api.
func agentSockets(ctx context.Context, h *hostdns.Host, api uint16) (list []sockets.Socket) {
	var agent []sockets.Process
	for _, s := range sockets.Listening(h.Root, api) {
		agent = append(agent, s.Owners...)
	}
	for _, s := range probe.DNSSockets(ctx, h, h.DNSPort(), record.InstalledDomain(h)) {
		if slices.ContainsFunc(s.Owners, func(p sockets.Process) bool {
			return h.IsBerth(p) && (agent == nil || slices.Contains(agent, p))
		}) {
			list = append(list, s)
		}
	}
	return list
}
