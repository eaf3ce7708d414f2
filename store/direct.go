package store

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/store/internal/rpc"
)

// readDirectly sends a stale read to another datacenter's servers while none of this one's responds. It is the very
// request that a server would have forwarded. false: the request takes the usual way.
func (c *client) readDirectly(w http.ResponseWriter, r *http.Request, dc string) (answered bool) {
	routes := c.routes.Load()
	if routes == nil || routes.Cluster != c.directory.Home.Origin() || r.Method != http.MethodGet || r.ContentLength != 0 {
		return false
	}
	route := routes.Datacenters[dc]
	if len(route.Servers) == 0 || c.serverResponds() {
		return false
	}
	untried := slices.Clone(route.Servers)
	rand.Shuffle(len(untried), func(i, j int) { untried[i], untried[j] = untried[j], untried[i] })
	for addr := c.links.FirstReachable(untried); addr != ""; addr = c.links.FirstReachable(untried) {
		to := remote{router: c.router, addr: addr, pinned: route.Pinned}
		switch err := to.proxy(w, r, rpc.ViaWAN, &replay{whole: true}); err { // never wrapped
		case rpc.ErrRetry:
			untried = slices.DeleteFunc(untried, func(a string) bool { return a == addr })
		case nil:
			return true
		default:
			rpc.WriteError(w, err)
			return true
		}
	}
	if len(c.directory.AliveServers()) > 0 { // they may only be slow, or restarting
		return false
	}
	rpc.WriteError(w, fmt.Errorf("%w, and those of %s do not serve this host: check that they run, and that it can reach %s",
		berth.ErrNoServers, dc, strings.Join(route.Servers, ", ")))
	return true
}

// serverResponds reports whether a server of this datacenter does. Usually it probes only the preferred one.
func (c *client) serverResponds() bool {
	servers := c.serversInOrder("")
	return len(servers) > 0 && (c.links.Reachable(servers[0]) || c.links.FirstReachable(servers) != "")
}
