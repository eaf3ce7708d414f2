package store

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/store/internal/rpc"
	"berth/store/reach"
	"berth/store/replica"
	"berth/store/state"
)

// client is the role of an agent that is not a server. It reads from its copy of nodes, services and checks, and sends
// everything else to a server.
type client struct {
	*router
	replica   *replica.Replica
	known     atomic.Pointer[string] // the leader, as servers last said
	preferred atomic.Pointer[string] // the server that last answered
	api       http.Handler           // answers requests for this agent
}

func openClient(r *router, onChange func([]berth.Change)) *client {
	c := &client{router: r, replica: replica.Open(r.dataDir.Join(datadir.Replica.Name), onChange, r.log)}
	c.loadHome()
	c.loadRoutes()
	return c
}

func (c *client) start() error                              { return nil }
func (c *client) stop() error                               { return nil }
func (c *client) close()                                    {}
func (c *client) lookAgain()                                {}
func (c *client) tune(RaftConfig) (apply func(), err error) { return func() {}, nil }

// endpoints has no port to serve: other agents reach the API through a server.
func (c *client) endpoints(api http.Handler) http.Handler {
	c.api = api
	return api
}

func (c *client) loops() []func(context.Context) error {
	loops := []func(context.Context) error{c.followHome, c.follow, c.avoidStaleServers, c.followRoutes}
	if c.api != nil {
		a := &reach.Agent{Log: c.log, Node: c.cfg.NodeName, API: c.api, Pick: c.anyServer, Changed: c.directory.LANChanged.Wait, Send: c.rpc.Transport.RoundTrip}
		loops = append(loops, a.Run)
	}
	return loops
}

// loadHome reads the cluster of the last run.
func (c *client) loadHome() {
	if _, err := os.Stat(c.dataDir.Join("raft")); err == nil {
		c.log.Warn("this client was a server before, and does not use that data: to export its keys, "+
			"start it as a server again; otherwise remove the directory", "dir", c.dataDir.Join("raft"))
	}
	c.directory.LoadHome()
}

func (c *client) followHome(ctx context.Context) error {
	return c.directory.FollowHome(ctx, c.serverGone)
}

// follow keeps the replica filled until ctx ends.
func (c *client) follow(ctx context.Context) error {
	return c.replica.Follow(ctx, replica.Servers{
		Pick: c.anyServer, Changed: c.directory.LANChanged.Wait, Failed: c.serverGone, Leader: c.leaderIs,
		Watched: true, Clock: c.clock.Observe,
		Get: func(ctx context.Context, addr, path string) (*http.Response, error) {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
			if err != nil {
				return nil, err
			}
			req.Header.Set(rpc.HeaderVia, rpc.ViaLAN)
			return c.rpc.Transport.RoundTrip(req)
		},
	})
}

func (c *client) state() *state.Store        { return c.replica.State() }
func (c *client) synced() bool               { return c.replica.Synced() }
func (c *client) lastContact() time.Duration { return c.replica.Lag() }

func (c *client) readable(consistent bool) error {
	if consistent {
		return berth.ErrNotLeader
	}
	if !c.synced() {
		return berth.ErrUnsynced
	}
	return nil
}

func (c *client) leader() string {
	if a := c.known.Load(); a != nil {
		return *a
	}
	return ""
}

// knowsLeader needs recent news too: a client that is cut off keeps the leader's address until a request there fails.
func (c *client) knowsLeader() bool { return c.leader() != "" && c.lastContact() <= replica.StaleAfter }

func (c *client) leaderIs(addr string) {
	if old := c.known.Load(); old != nil && *old == addr {
		return
	}
	c.known.Store(&addr)
	c.leaderChanged.Fire()
}

func (c *client) serverGone(addr string) {
	forget := func(remembered *atomic.Pointer[string]) bool {
		p := remembered.Load()
		return p != nil && *p == addr && remembered.CompareAndSwap(p, nil)
	}
	forget(&c.preferred)
	if forget(&c.known) { // else requests that wait for a leader would retry without a pause
		c.leaderChanged.Fire()
	}
}

// pick returns the first server that responds: the leader if it is wanted, then the preferred
// server, then any.
func (c *client) pick(leader bool, avoid string) (peer, error) {
	alive := c.directory.AliveServers()
	if len(alive) == 0 {
		return nil, berth.ErrNoServers
	}
	known := c.leader()
	if len(alive) == 1 && (known == "" || known == alive[0]) { // no choice, so no probe
		return remote{router: c.router, addr: alive[0]}, nil
	}
	// A retry goes to the leader too: all followers may be too stale for a read.
	if (leader || avoid != "") && known != "" && c.links.Reachable(known) && known != avoid {
		return remote{router: c.router, addr: known}, nil
	}
	return remote{router: c.router, addr: cmp.Or(c.anyServer(avoid), alive[0])}, nil
}

// anyServer picks a server for requests that every server can answer: the first of serversInOrder that responds. It
// probes, because gossip also lists those that only other hosts reach.
func (c *client) anyServer(avoid string) string {
	was, servers := c.preferred.Load(), c.serversInOrder(avoid)
	if len(servers) == 0 {
		return ""
	}
	if len(servers) > 1 {
		if i := slices.IndexFunc(servers, c.links.Reachable); i >= 0 {
			if was == nil || *was != servers[i] {
				c.preferred.CompareAndSwap(was, &servers[i]) // a choice that was made during the probes stays
			}
			return servers[i]
		}
	}
	return servers[0] // all may just be slow
}

// serversInOrder returns those that are alive in a random order, but the preferred one first and avoid last.
func (c *client) serversInOrder(avoid string) []string {
	servers := c.directory.AliveServers()
	swap := func(i, j int) { servers[i], servers[j] = servers[j], servers[i] }
	rand.Shuffle(len(servers), swap)
	if p := c.preferred.Load(); p != nil && slices.Contains(servers, *p) {
		swap(0, slices.Index(servers, *p))
	}
	if i := slices.Index(servers, avoid); i >= 0 {
		swap(i, len(servers)-1)
	}
	return servers
}

// forward has a server answer a request; false: it is a read that the replica answers.
func (c *client) forward(w http.ResponseWriter, r *http.Request, route berth.Route) (answered bool) {
	elsewhere := c.elsewhere(route) // a server passes it on
	if !elsewhere && route.Node == "" && route.Stale && !route.Servers && c.fresh(route.MaxStale) {
		return false
	}
	if !c.limits.Load().forward.Allow() {
		tooMany(w, textForwardLimit)
		return true
	}
	if route.Node != "" {
		c.forwardToNode(w, r, target{Datacenter: route.Datacenter, Node: route.Node})
		return true
	}
	if elsewhere && route.Stale && c.readDirectly(w, r, route.Datacenter) {
		return true
	}
	return c.pass(w, r, !elsewhere && route.Leader && !route.Stale)
}

// firstMode is the mode until this agent has heard from a server for the first time: that of a server in gossip, else that of
// the configuration.
func (c *client) firstMode() string {
	if c.state().Index() > 0 {
		return berth.ACLOff
	}
	for _, srv := range c.directory.Servers() {
		if srv.Status == berth.MemberAlive && srv.ACL != "" && srv.ACL != berth.ACLOff {
			return srv.ACL
		}
	}
	return c.announcer.WantedACLMode()
}

func (c *client) holdsACL() []string               { return nil }
func (c *client) deniesAlone(noLeader error) error { return noLeader }

func (c *client) editKeys(context.Context, rpc.KeyringRequest) (done bool, err error) {
	return false, nil
}

func (c *client) stats(all map[string]map[string]string) {
	all["consul"]["server"], all["consul"]["leader"] = "false", "false"
	all["replica"] = c.replica.Stats()
}

// Leave takes this agent out of the cluster. It waits until the news has spread; Run goes on.
func (c *client) Leave(context.Context) error {
	c.log.Info("leaving the cluster")
	c.directory.Leaving.Store(true)
	return c.directory.Leave()
}

// Peers lists the server ports of the servers that gossip says are up.
func (c *client) Peers() []string { return c.directory.AliveServers() }
