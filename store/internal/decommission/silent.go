package decommission

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/store/internal/membership"
)

// selectSilent fills Hosts with the clients that have been silent for long enough, and do not respond now either.
// It adds those whose removal was interrupted.
func (h *Removal) selectSilent(ctx context.Context, which removal.Clients) {
	var shorter []time.Duration
	var due []string
	for _, node := range h.absentClients(ctx) {
		switch silence := h.cfg.Missing.Silence(node); {
		case len(which.Nodes) > 0 && !hasName(which.Nodes, node):
		case h.certified && h.cfg.Credentials.Roster().Removed(h.Datacenter, node):
			h.Hosts = append(h.Hosts, node)
		case silence < *which.SilentFor:
			shorter = append(shorter, silence)
		default:
			due = append(due, node)
		}
	}
	if len(shorter)+len(due) == 0 {
		return
	}
	others := h.livingAddresses()
	if len(those(others, func(addr string) bool { return h.cfg.Directory.Accepts(ctx, addr) })) == 0 {
		h.note("This server reaches no other host, so it may be the one that is cut off, and counts no silent time.")
		if !which.Attended || len(due) == 0 {
			h.note("If the clients are gone, name them, or run `berth remove -silent-for 0s` without -yes.")
			return
		}
	}
	if len(shorter) > 0 {
		h.note("Absent clients that stay: %d. Since its start, this server has seen them silent for up to %v.",
			len(shorter), slices.Max(shorter))
	}
	responding := those(due, func(node string) bool {
		addr := h.gossipAddr(node) // which a new host may have taken over
		return addr != "" && !slices.Contains(others, addr) && h.cfg.Directory.Accepts(ctx, addr) || h.cfg.Agents.Connected(ctx, node)
	})
	if len(responding) > 0 {
		h.note("These clients stay, because they respond outside gossip: %s.", problems.Names(responding))
	}
	h.Hosts = append(h.Hosts, slices.DeleteFunc(due, func(node string) bool { return slices.Contains(responding, node) })...)
}

// absentClients lists the clients that neither this server's gossip nor the leader's catalog has as alive.
func (h *Removal) absentClients(ctx context.Context) (nodes []string) {
	known := h.knownHosts()
	if h.certified {
		for _, id := range h.cfg.Credentials.Roster().Removing {
			known = append(known, hostcert.Host{Identity: id})
		}
	}
	for _, host := range known {
		check := h.cfg.Store.State().Read().Check(host.Node, berth.NodeHealthCheckID)
		if host.Datacenter != h.Datacenter || hasName(nodes, host.Node) || check != nil && check.Status == berth.StatusPassing {
			continue
		}
		if one := h.only(host.Node); !one.alive() && one.identify(ctx) == nil && !one.Server {
			nodes = append(nodes, one.Node)
		}
	}
	return nodes
}

// livingAddresses returns the gossip addresses of the other living members.
func (h *Removal) livingAddresses() (addrs []string) {
	for _, m := range h.cfg.Directory.Members(false) {
		if m.Status == berth.MemberAlive && m.Name != h.cfg.Self.NodeName {
			addrs = append(addrs, membership.GossipAddr(m))
		}
	}
	return addrs
}

// gossipAddr returns the last known address of a host that has not left for good, or "".
func (h *Removal) gossipAddr(node string) string {
	if m, ok := h.cfg.Directory.Indexed().ByName[strings.ToLower(node)]; ok && !membership.LeavesForGood(m) {
		return membership.GossipAddr(m)
	}
	if !h.certified {
		return ""
	}
	host, _ := h.cfg.Credentials.Roster().Named(h.Datacenter, node)
	return host.Gossip
}

// those returns the entries that pass a test. It runs all tests at once.
func those(all []string, passes func(string) bool) []string {
	passed := make([]string, len(all))
	var tests sync.WaitGroup
	for i, entry := range all {
		tests.Go(func() {
			if passes(entry) {
				passed[i] = entry
			}
		})
	}
	tests.Wait()
	return slices.DeleteFunc(passed, func(entry string) bool { return entry == "" })
}
