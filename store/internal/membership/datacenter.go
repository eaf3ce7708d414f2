package membership

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/clusterid"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store/member"
)

// Datacenter has the servers of one that have not left.
type Datacenter []member.Server

// Federation lists the datacenters of the WAN pool and the roster, this one included. Clients know none.
func (d *Directory) Federation() map[string]Datacenter {
	all, inGossip := map[string]Datacenter{}, member.Servers(d.Members(true))
	for _, srv := range append(inGossip, d.forgottenServers(inGossip)...) {
		if srv.Status != berth.MemberLeft {
			all[srv.Datacenter] = append(all[srv.Datacenter], srv)
		}
	}
	return all
}

// forgottenServers returns, as failed, the other datacenters' servers that the roster expects and gossip lacks.
func (d *Directory) forgottenServers(inGossip []member.Server) (list []member.Server) {
	t := d.cfg.Credentials.Trust()
	if t == nil || d.WAN == nil {
		return nil
	}
	for _, h := range t.Servers() {
		known := slices.ContainsFunc(inGossip, func(srv member.Server) bool { return h.Is(srv.Datacenter, srv.Name) })
		if (h.WANGossip != "" || h.Awaited) && !known && h.Datacenter != d.cfg.Self.Datacenter {
			_, port, _ := net.SplitHostPort(h.WANGossip) // after a restore it has no addresses
			list = append(list, member.Server{
				Name: h.Node, ID: h.NodeID, Datacenter: h.Datacenter, Addr: h.WANAddr, WANPort: port, Status: berth.MemberFailed,
			})
		}
	}
	return list
}

// Alive lists the living servers.
func (d Datacenter) Alive() Datacenter {
	return slices.DeleteFunc(slices.Clone(d), func(srv member.Server) bool { return srv.Status != berth.MemberAlive })
}

// AliveExcept names the living servers, without one.
func (d Datacenter) AliveExcept(node string) []string {
	names := plain.Each(d.Alive(), func(srv member.Server) string { return srv.Name })
	return slices.DeleteFunc(names, func(name string) bool { return strings.EqualFold(name, node) })
}

// Clusters lists the IDs that the servers announce, as a recovery keeps them.
func (d Datacenter) Clusters() (ids []string) {
	for _, srv := range d {
		if id := clusterid.Origin(srv.Cluster); id != "" && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Settled returns the ID to pin; "" while the servers may still become another cluster.
func (d Datacenter) Settled() string {
	unsettled := func(srv member.Server) bool {
		return srv.InMemory || srv.Provisional || len(d) == 1 && srv.Expect > 1
	}
	if ids := d.Clusters(); len(ids) == 1 && !slices.ContainsFunc(d, unsettled) {
		return ids[0]
	}
	return ""
}

// Usable lists the living servers of the pinned cluster.
func (d Datacenter) Usable(pinned string) Datacenter { return d.PinnedTo(pinned).Alive() }

// PinnedTo lists the servers of the pinned cluster, without those that a recovery has left out.
func (d Datacenter) PinnedTo(pinned string) Datacenter {
	return slices.DeleteFunc(slices.Clone(d), func(srv member.Server) bool {
		// Servers of 0.1.0 announce no ID, and later ones only while they are empty.
		other := pinned != "" && clusterid.Origin(srv.Cluster) != pinned && Understands(srv.Features, FeatureClusterID)
		return other || superseded(srv.Cluster, d)
	})
}

// Replaced says so if only another cluster than the pinned one runs under the name; else it is "".
func (d Datacenter) Replaced(pinned, own string) problems.Finding {
	ids := d.Alive().Clusters()
	if pinned == "" || len(ids) == 0 || slices.Contains(ids, pinned) {
		return problems.Finding{}
	}
	why := fmt.Sprintf("that is now cluster %.8s, not %.8s. If all its servers were lost, restore its backup there, "+
		"then run in %s: berth operator federation accept %s", ids[0], pinned, own, plain.Operand(d[0].Datacenter))
	return problems.OfCluster("datacenter "+own+" does not use datacenter "+d[0].Datacenter, why)
}
