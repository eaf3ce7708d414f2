package membership

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/join/clusterid"
	"berth/internal/signal"
	"berth/store/member"
)

const (
	// rivalAfter separates a cluster that runs beside a client's own from one that has replaced
	// it: gossip needs less to notice that the old servers are gone.
	rivalAfter = time.Minute

	// joinTakes bounds the time between the first and the last member that a join delivers.
	joinTakes = 10 * time.Second
)

// Home is the cluster whose servers this agent uses. It matters only while gossip has servers of
// several clusters.
type Home struct{ cluster atomic.Pointer[string] }

// Set chooses the cluster; "" is any.
func (h *Home) Set(id string) { h.cluster.Store(&id) }

// ID is that of the chosen cluster, or "".
func (h *Home) ID() string {
	if id := h.cluster.Load(); id != nil {
		return *id
	}
	return ""
}

// Origin is the ID that users, join tokens and backups know. A recovery by peers.json keeps it.
func (h *Home) Origin() string { return clusterid.Origin(h.ID()) }

// Includes reports whether this agent may use a server.
func (h *Home) Includes(srv member.Server) bool {
	return clusterid.Relate(h.ID(), srv.Cluster) == clusterid.Same
}

// homeChooser keeps a client agent with its cluster.
type homeChooser struct {
	own    string               // the cluster that it returns to; stored
	wasUp  bool                 // own had a living server at the last call
	seen   map[string]time.Time // since when other clusters have had living servers
	rivals map[string]bool      // those that ran beside own

	expected  string    // the cluster of the last run, while it may still appear
	firstSeen time.Time // when gossip first had a server
}

// awaitExpected returns to the cluster of the last run if that appears just after another one:
// a join delivers the members one by one, in any order.
func (h *homeChooser) awaitExpected(servers []member.Server, now time.Time) {
	if h.expected == "" || len(servers) == 0 {
		return
	}
	if h.firstSeen.IsZero() {
		h.firstSeen = now
	}
	appeared := slices.ContainsFunc(servers, func(srv member.Server) bool {
		return srv.Cluster == h.expected && srv.Status == berth.MemberAlive
	})
	switch {
	case now.Sub(h.firstSeen) > joinTakes:
		h.expected = ""
	case appeared:
		h.own, h.expected = h.expected, ""
	}
}

// followRecovery moves to the cluster that an operator has made of the own one with peers.json.
func (h *homeChooser) followRecovery(servers []member.Server) {
	for _, srv := range servers {
		if srv.Status == berth.MemberAlive && clusterid.Supersedes(srv.Cluster, h.own) {
			h.own = srv.Cluster
		}
	}
}

// superseded reports whether a server in gossip belongs to a recovery of a cluster.
func superseded(id string, servers []member.Server) bool {
	return slices.ContainsFunc(servers, func(srv member.Server) bool {
		return srv.Status != berth.MemberLeft && clusterid.Supersedes(srv.Cluster, id)
	})
}

// choose returns the cluster to use now; "" for any.
func (h *homeChooser) choose(servers []member.Server, now time.Time) string {
	h.awaitExpected(servers, now)
	h.followRecovery(servers)
	alive, remembered := map[string]int{}, false
	for _, srv := range servers {
		if srv.Status == berth.MemberAlive {
			alive[srv.Cluster]++
		}
		remembered = remembered || h.own != "" && srv.Cluster == h.own && srv.Status != berth.MemberLeft
	}
	unnamed := alive[""] // servers that are empty, or of a cluster without an ID
	delete(alive, "")
	maps.DeleteFunc(h.seen, func(id string, _ time.Time) bool { return alive[id] == 0 })
	largest := ""
	for _, id := range slices.Sorted(maps.Keys(alive)) {
		if since, ok := h.seen[id]; !ok {
			h.seen[id] = now
		} else if id != h.own && h.wasUp && now.Sub(since) > rivalAfter {
			h.rivals[id] = true
		}
		if alive[id] > alive[largest] && !(remembered && h.rivals[id]) && !superseded(id, servers) {
			largest = id
		}
	}
	if !remembered && alive[largest] > unnamed {
		h.own = largest
	}
	h.wasUp = alive[h.own] > 0
	switch {
	case h.wasUp, largest == "":
		return h.own
	case remembered:
		return largest
	}
	return ""
}

// LoadHome returns to the cluster of the last run.
func (d *Directory) LoadHome() { d.Home.Set(d.cfg.DataDir.ClusterID(d.cfg.Logger)) }

// FollowHome chooses this agent's cluster whenever members change, until ctx ends. It is for clients, and calls
// gone with each server that no longer counts.
func (d *Directory) FollowHome(ctx context.Context, gone func(addr string)) error {
	stored := d.Home.ID()
	chooser := homeChooser{own: stored, expected: stored, seen: map[string]time.Time{}, rivals: map[string]bool{}}
	for {
		changed := d.LANChanged.Wait()
		servers := d.Servers()
		if id := chooser.choose(servers, time.Now()); id != d.Home.ID() {
			d.moveHome(id, servers, gone)
		}
		if chooser.own != stored {
			if d.cfg.DataDir.SaveClusterID(chooser.own) == nil { // else at the next change
				stored = chooser.own
			}
		}
		if !signal.Await(ctx, changed) {
			return nil
		}
	}
}

func (d *Directory) moveHome(id string, servers []member.Server, gone func(addr string)) {
	if before := d.Home.ID(); before != "" && id != "" {
		d.cfg.Logger.Warn("this agent now uses another cluster", "cluster_id", id, "before", before)
	}
	d.Home.Set(id)
	for _, srv := range servers {
		if !d.Home.Includes(srv) {
			gone(srv.Addr)
			d.gone.Put(srv.Addr) // ends the change stream
		}
	}
	d.LANChanged.Fire()
}
