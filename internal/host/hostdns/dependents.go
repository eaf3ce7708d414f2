package hostdns

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/sockets"
)

// StopWarning says who is left without DNS when the agent of this host stops, or is "". api is the
// agent's HTTP port, which tells it from other agents here; 0 if unknown.
func (h *Host) StopWarning(ctx context.Context, api uint16) string {
	list := h.agentSockets(ctx, api)
	if r, _ := h.loadRecord(); len(list) == 0 || h.standbyRuns(r) {
		return ""
	}
	only := func(servers []containerServer) bool {
		other := func(s containerServer) bool { return !h.isBerthFor(list, s) }
		return len(servers) > 0 && !slices.ContainsFunc(servers, other)
	}
	var defaults []containerServer
	texts, _, _ := h.dockerServers() // dockerd cannot use a broken file
	if r, err := h.loadRecord(); err == nil && h.inContainer() {
		texts = h.installedDockerServers(r)
	}
	for _, text := range texts {
		ip, _ := netip.ParseAddr(text)
		defaults = append(defaults, containerServer{ip: ip})
	}
	e, _ := h.inspectEngine(ctx) // without the engine, daemon.json must do
	dependents := slices.DeleteFunc(e.running(), func(c container) bool {
		servers := h.serversOf(c)
		return !only(servers) && (servers != nil || !only(defaults))
	})
	var who []string
	if len(dependents) > 0 {
		who = append(who, "running containers ("+containerNames(dependents)+")")
	}
	if only(defaults) {
		who = append(who, "new containers ("+daemonJSON+")")
	}
	if who == nil {
		return ""
	}
	return "this agent is the only DNS server of " + strings.Join(who, " and ") + ". They resolve " +
		"no outside names until it runs again. To stop it for good: run berth host uninstall, " +
		"restart dockerd, and create the containers again"
}

// agentSockets lists the DNS sockets of the agent that has the HTTP port api.
func (h *Host) agentSockets(ctx context.Context, api uint16) (list []sockets.Socket) {
	var agent []sockets.Process
	for _, s := range sockets.Listening(h.Root, api) {
		agent = append(agent, s.Owners...)
	}
	for _, s := range h.dnsSockets(ctx, h.port(), h.installedDomain()) {
		if slices.ContainsFunc(s.Owners, func(p sockets.Process) bool {
			return h.isBerth(p) && (agent == nil || slices.Contains(agent, p))
		}) {
			list = append(list, s)
		}
	}
	return list
}

// dnsSockets lists the sockets on a port. Only root sees their owners. Others go by whether a socket responds like berth.
func (h *Host) dnsSockets(ctx context.Context, port uint16, domain string) []sockets.Socket {
	return inParallel(sockets.Listening(h.Root, port), func(s sockets.Socket) sockets.Socket {
		if len(s.Owners) == 0 && s.Network == "udp" && s.Addr.Addr() != stubListener {
			if a, err := ask(ctx, "udp", s.Addr, localName(domain)); err == nil && a.found() {
				s.Owners = []sockets.Process{{Name: "berth"}}
			}
		}
		return s
	})
}

// isBerthFor reports whether a container's server is berth. A wildcard socket covers only this
// host's addresses, and a container's loopback is its own.
func (h *Host) isBerthFor(list []sockets.Socket, s containerServer) bool {
	local := slices.ContainsFunc(h.addrs(), func(a Address) bool { return a.Addr == s.ip })
	if s.ip.IsLoopback() {
		local = s.viaHost
	}
	return local && h.berthAt(list, s.ip)
}
