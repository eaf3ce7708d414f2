package store

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/clusterid"
	"berth/internal/problems"
	"berth/store/command"
	"berth/store/internal/formation"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"
)

// Gossip knows a datacenter only by its name, and a server that has lost its data may start an empty
// cluster under that name. So each datacenter pins the first cluster ID that it meets for a name, and
// uses no other until an operator accepts it.

// headerCluster names the cluster for which a request to another datacenter is meant.
const headerCluster = "X-Berth-Cluster"

// replacedDatacenters lists a problem for each datacenter that waits for an operator.
func (s *server) replacedDatacenters() (list []problems.Finding) {
	all := s.directory.Federation()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		found := all[name].Replaced(s.state().Read().Pinned(name), s.cfg.Datacenter)
		if found.Kind != "" && name != s.cfg.Datacenter {
			list = append(list, found)
		}
	}
	return list
}

// pinEvery is the pause between looks for new datacenters and pins, besides the changes of the WAN pool.
const pinEvery = 10 * time.Second

// pinDatacenters is the leader loop that pins each datacenter which has no pin yet.
func (s *server) pinDatacenters(ctx context.Context) {
	for s.directory.WAN != nil {
		changed := s.directory.WANChanged.Wait()
		if err := s.pinNew(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("pin the cluster ID of another datacenter, will try again", "err", err)
		}
		if backoff.SleepOr(ctx, pinEvery, changed) != nil {
			return
		}
	}
}

func (s *server) pinNew(ctx context.Context) error {
	for name, dc := range s.directory.Federation() {
		if id := dc.Settled(); id != "" && name != s.cfg.Datacenter && s.state().Read().Pinned(name) == "" {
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
	dc := s.directory.Federation()[name]
	if len(dc.Clusters()) > 1 {
		return errSeveralClusters(name)
	}
	// Servers of 0.1.0 have no ID.
	if !slices.ContainsFunc(dc, func(srv member.Server) bool { return membership.Understands(srv.Features, membership.FeatureClusterID) }) {
		return nil
	}
	return s.tryDatacenter(name, func(to remote) error {
		theirs, err := formation.HistoryAt(ctx, s.rpc, to.addr)
		switch {
		case err != nil || theirs.Empty:
			return rpc.ErrRetry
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
func (s operations) AcceptDatacenter(ctx context.Context, name string) (clusterID string, err error) {
	if !s.leads() {
		return "", berth.ErrNotLeader
	}
	if name == s.cfg.Datacenter {
		return "", berth.Invalid(name + " is this datacenter: run the command in each of the others")
	}
	if clusterID, _, err = s.runningAs(ctx, name); err != nil {
		return "", err
	}
	if _, err := s.propose(ctx, &command.Pin{Datacenter: name, Cluster: clusterID}); err != nil {
		return "", err
	}
	s.log.Warn("an operator has accepted the cluster of another datacenter", "datacenter", name, "cluster_id", clusterID)
	return clusterID, nil
}

// runningAs returns the one cluster that now runs under a datacenter's name.
func (s *server) runningAs(ctx context.Context, name string) (clusterID string, servers membership.Datacenter, err error) {
	servers = s.visit(ctx, s.directory.Federation()[name])
	switch ids := servers.Clusters(); len(ids) {
	case 0:
		return "", nil, berth.Invalid(fmt.Sprintf("datacenter %q has no living cluster: see `berth members -wan`", name))
	case 1:
		return ids[0], servers, nil
	}
	return "", nil, errSeveralClusters(name)
}

// visit asks the servers of a datacenter for their cluster. Gossip takes
// a minute to notice a new server at an old address, so visit also joins each one.
func (s *server) visit(ctx context.Context, dc membership.Datacenter) membership.Datacenter {
	now := make(membership.Datacenter, len(dc))
	var asking sync.WaitGroup
	for i, srv := range dc {
		asking.Go(func() {
			theirs, err := formation.HistoryAt(ctx, s.rpc, srv.Addr)
			if err != nil {
				return
			}
			now[i].Cluster, now[i].Addr = theirs.Cluster, srv.Addr
			host, _, _ := net.SplitHostPort(srv.Addr) // gossip has made it
			// The first exchange makes it refute its former tags, and the second brings the new ones.
			for range 2 {
				_, _ = s.directory.WAN.Join(ctx, []string{membership.JoinHostPort(host, srv.WANPort)}) // else gossip does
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
	if meant := r.Header.Get(headerCluster); meant == "" || meant == s.directory.Home.Origin() {
		return false
	}
	w.Header().Set(rpc.HeaderNotLeader, "") // so the sender tries the next server
	http.Error(w, "this server belongs to another cluster than the request is meant for", http.StatusServiceUnavailable)
	return true
}

// confirmPinned asks a server which cluster it is. Releases up to 0.2.0 ignore headerCluster.
func (p remote) confirmPinned(ctx context.Context) error {
	older := slices.ContainsFunc(member.Servers(p.directory.Members(true)), func(srv member.Server) bool {
		return srv.Addr == p.addr && membership.Understands(srv.Features, membership.FeatureClusterID) &&
			!membership.Understands(srv.Features, membership.FeatureRecipient)
	})
	if p.pinned == "" || !older {
		return nil
	}
	if theirs, err := formation.HistoryAt(ctx, p.rpc, p.addr); err != nil || clusterid.Origin(theirs.Cluster) != p.pinned {
		return rpc.ErrRetry
	}
	return nil
}
