package recoverer

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"berth"
	"berth/internal/host/hostnet"
	"berth/internal/join/hostcert"
	"berth/internal/join/recovery"
	"berth/store/internal/roster"
	"berth/store/internal/rpc"
)

// maxWitnesses bounds the agents that are asked which servers they see.
const maxWitnesses = 32

// Visit surveys a cluster from outside, as an agent that does not run and has no state. The servers may all be newer than
// its credentials, so it also looks into the gossip of the roster's hosts and of witnesses. latest is the latest roster
// that a server has sent, or nil.
func Visit(ctx context.Context, c Config, witnesses []string) (_ recovery.Survey, latest *hostcert.Roster) {
	var mu sync.Mutex
	ask := func(p place) recovery.Server {
		if !c.Credentials.Trust().Self.Server {
			return askAsClient(ctx, c, p)
		}
		srv := askAsServer(ctx, c, p)
		if srv.State == recovery.Silent {
			return srv
		}
		r := roster.Later(ctx, c.RPC, c.Credentials, p.addr)
		mu.Lock()
		defer mu.Unlock()
		if r != nil && (latest == nil || r.Serial > latest.Serial) {
			latest = r
		}
		return srv
	}
	members, otherKey := seenBy(ctx, c, witnesses)
	out := survey(c, knownServers(c, members), ask)
	out.OtherKey = otherKey
	return out, latest
}

// seenBy returns the members that the cluster's hosts take for alive. otherKey is true if hosts listen, and none tells.
func seenBy(ctx context.Context, c Config, witnesses []string) (members []berth.Member, otherKey bool) {
	var addrs []string
	for _, h := range c.Credentials.Roster().Hosts {
		if h.Datacenter == c.Self.Datacenter && h.Gossip != "" && h.Node != c.Self.NodeName {
			addrs = append(addrs, h.Gossip)
		}
	}
	for _, addr := range witnesses {
		if ip, _, _ := net.SplitHostPort(addr); ip != c.Self.AdvertiseAddr && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	lists := make([][]berth.Member, min(len(addrs), maxWitnesses))
	var asking sync.WaitGroup
	var listens atomic.Bool
	for i := range lists {
		asking.Go(func() {
			if conn, err := hostnet.DialTimeout(ctx, c.RPC.Network, addrs[i], rpc.QuickTimeout); err == nil {
				_ = conn.Close()
				listens.Store(true)
				lists[i] = c.Directory.LAN.LivingAt(addrs[i])
			}
		})
	}
	asking.Wait()
	members = slices.Concat(lists...)
	return members, listens.Load() && len(members) == 0
}
