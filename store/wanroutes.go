package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/signal"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"
)

// Clients are not in the WAN pool, yet must reach other datacenters when their own servers are down. So a federated
// server announces a digest of its routes in a gossip tag, and clients fetch and store them when that changes.
// Without a second datacenter there is no tag, no request and no file.
const (
	pathWANRoutes = "/internal/store/wan-routes"
)

// wanRoutes has the servers of the other datacenters. It is the body of pathWANRoutes and of datadir.WANRoutes.
type wanRoutes struct {
	Version     uint64
	Cluster     string // whose routes they are: a client that moves to another cluster must not use them
	Datacenters map[string]wanRoute
}

type wanRoute struct {
	Pinned  string   // see headerCluster
	Servers []string // sorted server ports
}

func (r *wanRoutes) digest() string {
	text, _ := json.Marshal(r) // strings cannot fail
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:6])
}

// currentRoutes includes failed servers: they may be back when they are needed, and a flapping link changes no tag.
func (s *server) currentRoutes() *wanRoutes {
	routes := &wanRoutes{datadir.WANRoutes.Version, s.directory.Home.Origin(), map[string]wanRoute{}}
	for name, dc := range s.directory.Federation() {
		if name == s.cfg.Datacenter {
			continue
		}
		route := wanRoute{Pinned: s.state().Read().Pinned(name)}
		for _, srv := range dc.PinnedTo(route.Pinned) {
			if srv.Addr != "" {
				route.Servers = append(route.Servers, srv.Addr)
			}
		}
		slices.Sort(route.Servers)
		routes.Datacenters[name] = route
	}
	return routes
}

// announceRoutes keeps membership.TagWANRoutes current until ctx ends. It is silent until it has met another datacenter, so that
// the restart of a server erases nothing on clients.
func (s *server) announceRoutes(ctx context.Context) error {
	for s.directory.WAN != nil {
		changed := s.directory.WANChanged.Wait()
		var pins <-chan time.Time // a new pin has no event
		if old, now := s.routes.Load(), s.currentRoutes(); old != nil || len(now.Datacenters) > 0 {
			if old == nil || old.digest() != now.digest() {
				s.routes.Store(now)
				s.announcer.AnnounceRoutes(now.digest())
			}
			pins = time.After(pinEvery)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-pins:
		}
	}
	return nil
}

func (p localPeer) serveRoutes(w http.ResponseWriter, _ *http.Request) {
	rpc.WriteJSON(w, p.routes.Load())
}

func (c *client) loadRoutes() {
	if routes, ok, _ := datadir.LoadJSON[wanRoutes](datadir.WANRoutes.In(c.dataDir.Path), c.log); ok { // never refused
		c.routes.Store(&routes)
	}
}

// followRoutes fetches and stores the routes whenever the servers announce other ones, until ctx ends.
func (c *client) followRoutes(ctx context.Context) error {
	pause := backoff.Backoff{Min: time.Second, Max: time.Minute}
	var stored string // the digest
	if routes := c.routes.Load(); routes != nil {
		stored = routes.digest()
	}
	for ctx.Err() == nil {
		changed := c.directory.LANChanged.Wait()
		if addr := c.routeSource(stored); addr != "" {
			if err := c.fetchRoutes(ctx, addr); err != nil {
				c.log.Debug("store the servers of other datacenters, will try again", "server", addr, "err", err)
				_ = pause.Wait(ctx)
				continue
			}
			stored = c.routes.Load().digest()
		}
		pause.Reset()
		signal.Await(ctx, changed)
	}
	return nil
}

// routeSource picks a living server that announces routes. It returns "" if none does, or one announces this digest.
func (c *client) routeSource(digest string) string {
	var sources []string
	for _, m := range c.directory.Indexed().ByName {
		announced := m.Tags[membership.TagWANRoutes]
		if announced == "" {
			continue
		}
		switch srv, ok := member.ParseServer(m); {
		case !ok || srv.Status != berth.MemberAlive || !c.directory.Home.Includes(srv):
		case announced == digest:
			return ""
		default:
			sources = append(sources, srv.Addr)
		}
	}
	if len(sources) == 0 {
		return ""
	}
	return sources[rand.IntN(len(sources))]
}

func (c *client) fetchRoutes(ctx context.Context, addr string) error {
	routes := new(wanRoutes)
	if err := c.rpc.CallJSON(ctx, http.MethodGet, addr, pathWANRoutes, nil, routes, rpc.ProbeTimeout); err != nil {
		return err
	}
	if routes.Version != datadir.WANRoutes.Version {
		return errors.New("the server has none in this agent's format")
	}
	c.routes.Store(routes)
	return datadir.WANRoutes.In(c.dataDir.Path).SaveJSON(routes)
}
