package store

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"berth"
)

// readDirectly sends a stale read to another datacenter's servers while none of this one's responds. It is the very
// request that a server would have forwarded. false: the request takes the usual way.
func (c *client) readDirectly(w http.ResponseWriter, r *http.Request, dc string) (answered bool) {
	routes := c.routes.Load()
	if routes == nil || routes.Cluster != c.home.origin() || r.Method != http.MethodGet || r.ContentLength != 0 {
		return false
	}
	route := routes.Datacenters[dc]
	if len(route.Servers) == 0 || c.serverResponds() {
		return false
	}
	untried := slices.Clone(route.Servers)
	rand.Shuffle(len(untried), func(i, j int) { untried[i], untried[j] = untried[j], untried[i] })
	for addr := c.links.firstReachable(untried); addr != ""; addr = c.links.firstReachable(untried) {
		to := remote{router: c.router, addr: addr, pinned: route.Pinned}
		switch err := to.proxy(w, r, viaWAN, &replay{whole: true}); err { // never wrapped
		case errRetry:
			untried = slices.DeleteFunc(untried, func(a string) bool { return a == addr })
		case nil:
			return true
		default:
			answerError(w, err)
			return true
		}
	}
	if len(c.aliveServers()) > 0 { // they may only be slow, or restarting
		return false
	}
	answerError(w, fmt.Errorf("%w, and those of %s do not serve this host: check that they run, and that it can reach %s",
		berth.ErrNoServers, dc, strings.Join(route.Servers, ", ")))
	return true
}

// serverResponds reports whether a server of this datacenter does. Usually it probes only the preferred one.
func (c *client) serverResponds() bool {
	preferred := c.anyServer("")
	return preferred != "" && (c.links.reachable(preferred) || c.links.firstReachable(c.aliveServers()) != "")
}
