package decommission

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/store/internal/membership"
)

// selectSilent fills Hosts with the clients that have been silent for long enough, and do not respond now either.
// It adds those whose removal was interrupted.
func (pl *planner) selectSilent(ctx context.Context, which removal.Clients) {
	var shorter []time.Duration
	var due []string
	for _, node := range pl.absentClients(ctx) {
		switch silence := pl.cfg.Missing.Silence(node); {
		case len(which.Nodes) > 0 && !hasName(which.Nodes, node):
		case pl.certified && pl.cfg.Credentials.Roster().Removed(pl.Datacenter, node):
			pl.Hosts = append(pl.Hosts, node)
		case silence < *which.SilentFor:
			shorter = append(shorter, silence)
		default:
			due = append(due, node)
		}
	}
	if len(shorter)+len(due) == 0 {
		return
	}
	others := pl.livingAddresses()
	if len(those(others, func(addr string) bool { return pl.cfg.Directory.Accepts(ctx, addr) })) == 0 {
		pl.note("This server reaches no other host, so it may be the one that is cut off, and counts no silent time.")
		if !which.Attended || len(due) == 0 {
			pl.note("If the clients are gone, name them, or run `berth remove -silent-for 0s` without -yes.")
			return
		}
	}
	if len(shorter) > 0 {
		pl.note("Absent clients that stay: %d. Since its start, this server has seen them silent for up to %v.",
			len(shorter), slices.Max(shorter))
	}
	responding := those(due, func(node string) bool {
		addr := pl.gossipAddr(node) // which a new host may have taken over
		return addr != "" && !slices.Contains(others, addr) && pl.cfg.Directory.Accepts(ctx, addr) || pl.cfg.Agents.Connected(ctx, node)
	})
	if len(responding) > 0 {
		pl.note("These clients stay, because they respond outside gossip: %s.", problems.Names(responding))
	}
	pl.Hosts = append(pl.Hosts, slices.DeleteFunc(due, func(node string) bool { return slices.Contains(responding, node) })...)
}

// absentClients lists the clients that neither this server's gossip nor the leader's catalog has as alive.
func (pl *planner) absentClients(ctx context.Context) (nodes []string) {
	known := pl.removableHosts()
	for _, host := range known {
		check := pl.cfg.Store.State().Read().Check(host.Node, berth.NodeHealthCheckID)
		if host.Datacenter != pl.Datacenter || hasName(nodes, host.Node) || check != nil && check.Status == berth.StatusPassing {
			continue
		}
		one := planner{target: pl.only(host.Node)}
		if !one.alive() && one.identify(ctx) == nil && !one.Server {
			nodes = append(nodes, one.Node)
		}
	}
	return nodes
}

// livingAddresses returns the gossip addresses of the other living members.
func (pl *planner) livingAddresses() (addrs []string) {
	for _, m := range pl.cfg.Directory.Members(false) {
		if m.Status == berth.MemberAlive && m.Name != pl.cfg.Self.NodeName {
			addrs = append(addrs, membership.GossipAddr(m))
		}
	}
	return addrs
}

// gossipAddr returns the last known address of a host that has not left for good, or "".
func (pl *planner) gossipAddr(node string) string {
	if m, ok := pl.cfg.Directory.Indexed().ByName[strings.ToLower(node)]; ok && !membership.LeavesForGood(m) {
		return membership.GossipAddr(m)
	}
	if !pl.certified {
		return ""
	}
	host, _ := pl.cfg.Credentials.Roster().Named(pl.Datacenter, node)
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
