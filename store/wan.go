package store

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/store/gossip"
	"berth/store/member"
)

// tryDatacenter tries another datacenter's living servers in random order. It works on servers only, which are in the WAN pool.
func (r *router) tryDatacenter(name string, try func(to remote) error) error {
	dc, pinned := r.federation()[name], r.role.state().Read().Pinned(name)
	if len(dc) == 0 {
		return berth.ErrNoPath
	}
	if found := dc.replaced(pinned, r.cfg.Datacenter); found.Kind != "" {
		return fmt.Errorf("%w: %s", berth.ErrRemoteUnreachable, found)
	}
	var up []string
	for _, srv := range dc.usable(pinned) {
		up = append(up, srv.Addr)
	}
	rand.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
	return r.tryEach(up, berth.ErrRemoteUnreachable, func(to remote) error {
		to.pinned = pinned
		return try(to)
	})
}

// tryEach tries one server after the other, as long as surely nothing was done. none is the error when there is no further one.
func (r *router) tryEach(addrs []string, none error, try func(to remote) error) error {
	for _, addr := range addrs {
		switch err := try(remote{router: r, addr: addr}); err { // never wrapped
		case errRetry:
		case errOlder:
			none = err
		default:
			return err
		}
	}
	return none
}

// Datacenters lists the known datacenters: first this one, then the others by distance and name. An agent that reaches no
// server knows only its own.
func (r *router) Datacenters() []string {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // the method has no context
	defer cancel()
	if to, err := r.role.pick(false, ""); err == nil {
		if all, err := to.datacenters(ctx); err == nil && len(all) > 0 {
			return all
		}
	}
	return []string{r.cfg.Datacenter}
}

// datacenters lists those that this agent itself knows.
func (c *cluster) datacenters() []string {
	byDC := map[string][]float64{}
	for _, m := range c.Members(true) {
		srv, ok := member.ParseServer(m)
		if !ok || m.Status == berth.MemberLeft {
			continue
		}
		byDC[srv.Datacenter] = append(byDC[srv.Datacenter], c.wanDistance(m.Name))
	}
	delete(byDC, c.cfg.Datacenter)
	names := make([]string, 0, len(byDC))
	for dc, ds := range byDC {
		slices.Sort(ds)
		names = append(names, dc)
	}
	slices.SortFunc(names, func(a, b string) int {
		da, db := byDC[a][len(byDC[a])/2], byDC[b][len(byDC[b])/2]
		return cmp.Or(cmp.Compare(da, db), strings.Compare(a, b))
	})
	return append([]string{c.cfg.Datacenter}, names...)
}

// wanDistance is the estimated round-trip time to a WAN member in seconds; infinite when there
// is no estimate.
func (c *cluster) wanDistance(member string) float64 {
	d, ok := gossip.Distance(c.wan.Coordinate(), c.wan.MemberCoordinate(member))
	if !ok {
		return math.Inf(1)
	}
	return d.Seconds()
}

// DatacenterCoordinates returns the positions of all datacenters' servers in the WAN.
func (c *cluster) DatacenterCoordinates() []berth.DatacenterCoordinates {
	if c.wan == nil {
		return nil
	}
	byDC := map[string][]berth.NodeCoordinate{}
	for _, m := range c.wan.Members() {
		srv, ok := member.ParseServer(m)
		if !ok || m.Status == berth.MemberLeft {
			continue
		}
		if c := c.wan.MemberCoordinate(m.Name); c != nil {
			byDC[srv.Datacenter] = append(byDC[srv.Datacenter], berth.NodeCoordinate{Node: srv.Name, Coord: c})
		}
	}
	var out []berth.DatacenterCoordinates
	for dc, cs := range byDC {
		out = append(out, berth.DatacenterCoordinates{Datacenter: dc, AreaID: "wan", Coordinates: cs})
	}
	slices.SortFunc(out, func(a, b berth.DatacenterCoordinates) int { return strings.Compare(a.Datacenter, b.Datacenter) })
	return out
}

// floodWAN joins the WAN ports of this datacenter's other servers, so that all servers are federated when one is. It runs
// at each change of members and on a timer.
func (c *cluster) floodWAN(ctx context.Context) error {
	if c.wan == nil {
		return nil
	}
	tick := time.NewTicker(30 * time.Second)
	defer tick.Stop()
	for {
		changed := c.changed.members.Wait()
		c.joinMissingWAN(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-tick.C:
		}
	}
}

func (c *cluster) joinMissingWAN(ctx context.Context) {
	have := map[string]bool{}
	for _, m := range c.wan.Members() {
		if m.Status == berth.MemberAlive {
			have[m.Name] = true
		}
	}
	for _, m := range c.lan.Members() {
		srv, ok := member.ParseServer(m)
		if !ok || srv.Status != berth.MemberAlive || srv.WANPort == "" || have[srv.Name+"."+srv.Datacenter] {
			continue
		}
		if _, err := c.wan.Join(ctx, []string{joinHostPort(m.Addr, srv.WANPort)}); err != nil {
			c.log.Debug("join a server of this datacenter over WAN", "server", srv.Name, "err", err)
		}
	}
}
