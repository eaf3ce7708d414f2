package store

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/clusterid"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store/command"
	"berth/store/member"
)

// Gossip knows a datacenter only by its name, and a server that has lost its data may start an empty
// cluster under that name. So each datacenter pins the first cluster ID that it meets for a name, and
// uses no other until an operator accepts it.

// headerCluster names the cluster for which a request to another datacenter is meant.
const headerCluster = "X-Berth-Cluster"

// datacenter is what WAN gossip knows of one: its servers that have not left.
type datacenter []member.Server

// federation lists the datacenters in the WAN pool, this one included.
func (c *cluster) federation() map[string]datacenter {
	all := map[string]datacenter{}
	for _, srv := range member.Servers(c.Members(true)) {
		if srv.Status != berth.MemberLeft {
			all[srv.Datacenter] = append(all[srv.Datacenter], srv)
		}
	}
	return all
}

func (d datacenter) alive() datacenter {
	return slices.DeleteFunc(slices.Clone(d), func(srv member.Server) bool { return srv.Status != berth.MemberAlive })
}

// clusters lists the IDs that the servers announce, as a recovery keeps them.
func (d datacenter) clusters() (ids []string) {
	for _, srv := range d {
		if id := clusterid.Origin(srv.Cluster); id != "" && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// settled returns the ID to pin; "" while the servers may still become another cluster.
func (d datacenter) settled() string {
	unsettled := func(srv member.Server) bool {
		return srv.InMemory || srv.Provisional || len(d) == 1 && srv.Expect > 1
	}
	if ids := d.clusters(); len(ids) == 1 && !slices.ContainsFunc(d, unsettled) {
		return ids[0]
	}
	return ""
}

// usable lists the living servers of the pinned cluster.
func (d datacenter) usable(pinned string) datacenter { return d.pinnedTo(pinned).alive() }

// pinnedTo lists the servers of the pinned cluster, without those that a recovery has left out.
func (d datacenter) pinnedTo(pinned string) datacenter {
	return slices.DeleteFunc(slices.Clone(d), func(srv member.Server) bool {
		// Servers of 0.1.0 announce no ID, and later ones only while they are empty.
		other := pinned != "" && clusterid.Origin(srv.Cluster) != pinned && understands(srv.Features, featureClusterID)
		return other || superseded(srv.Cluster, d)
	})
}

// replaced says so if only another cluster than the pinned one runs under the name; else it is "".
func (d datacenter) replaced(pinned, own string) problems.Finding {
	ids := d.alive().clusters()
	if pinned == "" || len(ids) == 0 || slices.Contains(ids, pinned) {
		return problems.Finding{}
	}
	why := fmt.Sprintf("that is now cluster %.8s, not %.8s. If all its servers were lost, restore its backup there, "+
		"then run in %s: berth operator federation accept %s", ids[0], pinned, own, plain.Operand(d[0].Datacenter))
	return problems.OfCluster(own+" does not use datacenter "+d[0].Datacenter, why)
}

// replacedDatacenters lists a problem for each datacenter that waits for an operator.
func (s *server) replacedDatacenters() (list []problems.Finding) {
	all := s.federation()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		found := all[name].replaced(s.state().Read().Pinned(name), s.cfg.Datacenter)
		if found.Kind != "" && name != s.cfg.Datacenter {
			list = append(list, found)
		}
	}
	return list
}

// pinDatacenters is the leader loop that pins each datacenter which has no pin yet.
func (s *server) pinDatacenters(ctx context.Context) {
	for s.wan != nil {
		changed := s.changed.wan.Wait()
		if err := s.pinNew(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("pin the cluster ID of another datacenter, will try again", "err", err)
		}
		if backoff.SleepOr(ctx, admissionEvery, changed) != nil {
			return
		}
	}
}

func (s *server) pinNew(ctx context.Context) error {
	for name, dc := range s.federation() {
		if id := dc.settled(); id != "" && name != s.cfg.Datacenter && s.state().Read().Pinned(name) == "" {
			if _, err := s.propose(ctx, &command.Pin{Datacenter: name, Cluster: id}); err != nil {
				return err
			}
		}
	}
	return nil
}

// pinPrimary runs before ACLs are copied. It asks a server, because gossip may bring the ID only later.
func (s *server) pinPrimary(ctx context.Context) error {
	name := s.cfg.ACL.Primary
	if s.state().Read().Pinned(name) != "" {
		return nil
	}
	dc := s.federation()[name]
	if len(dc.clusters()) > 1 {
		return errSeveralClusters(name)
	}
	// Servers of 0.1.0 have no ID.
	if !slices.ContainsFunc(dc, func(srv member.Server) bool { return understands(srv.Features, featureClusterID) }) {
		return nil
	}
	return s.tryDatacenter(name, func(to remote) error {
		theirs, err := s.lineageAt(ctx, to.addr)
		switch {
		case err != nil || theirs.Empty:
			return errRetry
		case theirs.Cluster != "" && theirs.Durable:
			_, err = s.propose(ctx, &command.Pin{Datacenter: name, Cluster: clusterid.Origin(theirs.Cluster)})
		}
		return err
	})
}

func errSeveralClusters(datacenter string) error {
	return berth.Invalid("the servers of datacenter " + datacenter + " are several clusters: run `berth health` there")
}

// AcceptDatacenter pins the cluster that now runs under a datacenter's name, and returns its ID. It runs on the leader.
// Call LostByAccepting first.
func (s *Store) AcceptDatacenter(ctx context.Context, name string) (clusterID string, err error) {
	srv, ok := s.role.(*server)
	if !ok || !srv.leads() {
		return "", berth.ErrNotLeader
	}
	if name == s.cfg.Datacenter {
		return "", berth.Invalid(name + " is this datacenter: run the command in each of the others")
	}
	if clusterID, _, err = srv.runningAs(ctx, name); err != nil {
		return "", err
	}
	if _, err := srv.propose(ctx, &command.Pin{Datacenter: name, Cluster: clusterID}); err != nil {
		return "", err
	}
	s.log.Warn("an operator has accepted the cluster of another datacenter", "datacenter", name, "cluster_id", clusterID)
	return clusterID, nil
}

// runningAs returns the one cluster that now runs under a datacenter's name.
func (s *server) runningAs(ctx context.Context, name string) (clusterID string, servers datacenter, err error) {
	servers = s.visit(ctx, s.federation()[name])
	switch ids := servers.clusters(); len(ids) {
	case 0:
		return "", nil, berth.Invalid(fmt.Sprintf("datacenter %q has no living cluster: see `berth members -wan`", name))
	case 1:
		return ids[0], servers, nil
	}
	return "", nil, errSeveralClusters(name)
}

// visit asks the servers of a datacenter for their cluster. Gossip takes
// a minute to notice a new server at an old address, so visit also joins each one.
func (s *server) visit(ctx context.Context, dc datacenter) datacenter {
	now := make(datacenter, len(dc))
	var asking sync.WaitGroup
	for i, srv := range dc {
		asking.Go(func() {
			theirs, err := s.lineageAt(ctx, srv.Addr)
			if err != nil {
				return
			}
			now[i].Cluster, now[i].Addr = theirs.Cluster, srv.Addr
			host, _, _ := net.SplitHostPort(srv.Addr) // gossip has made it
			// The first exchange makes it refute its former tags, and the second brings the new ones.
			for range 2 {
				_, _ = s.wan.Join(ctx, []string{joinHostPort(host, srv.WANPort)}) // else gossip does
			}
		})
	}
	asking.Wait()
	return now
}

// addressed names the cluster that p is taken for. Gossip needs a while to notice that it is another.
func (p remote) addressed(req *http.Request) {
	if p.pinned != "" {
		req.Header.Set(headerCluster, p.pinned)
	}
}

// refusedNamesake refuses a request that is meant for another cluster, and reports whether it did.
func (s *server) refusedNamesake(w http.ResponseWriter, r *http.Request) bool {
	if meant := r.Header.Get(headerCluster); meant == "" || meant == s.home.origin() {
		return false
	}
	w.Header().Set(headerNotLeader, "") // so the sender tries the next server
	http.Error(w, "this server belongs to another cluster than the request is meant for", http.StatusServiceUnavailable)
	return true
}

// confirmPinned asks a server which cluster it is. Releases up to 0.2.0 ignore headerCluster.
func (p remote) confirmPinned(ctx context.Context) error {
	older := slices.ContainsFunc(member.Servers(p.Members(true)), func(srv member.Server) bool {
		return srv.Addr == p.addr && understands(srv.Features, featureClusterID) &&
			!understands(srv.Features, featureRecipient)
	})
	if p.pinned == "" || !older {
		return nil
	}
	if theirs, err := p.lineageAt(ctx, p.addr); err != nil || clusterid.Origin(theirs.Cluster) != p.pinned {
		return errRetry
	}
	return nil
}
