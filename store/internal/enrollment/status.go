package enrollment

import (
	"berth"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/member"
	"berth/store/state"
)

// Status describes an agent as far as gossip and the catalog do.
func Status(self *identity.Node, directory *membership.Directory, keeper *credentials.Keeper, catalog *state.Reader) enroll.Status {
	out := enroll.Status{
		Cluster: directory.Home.Origin(), Server: self.Server, Addr: self.AdvertiseAddr,
		History: directory.Home.ID(), Encrypted: directory.LAN.Encrypted(), InPrimary: self.InPrimary(),
		Orphaned: !self.Server && len(directory.AliveServers()) == 0, Removed: keeper.Revoked(),
	}
	_, node := catalog.Node(nil, self.NodeName)
	out.Registered = node != nil && node.ID == self.ID
	for _, m := range directory.LAN.Members() {
		if m.Status == berth.MemberLeft {
			continue
		}
		srv, isServer := member.ParseServer(m)
		if isServer {
			out.Servers++
		}
		// Among servers of 0.1.0, which announce no ID, a client does not settle on one.
		if !self.Server && out.Cluster == "" {
			out.Cluster = clusterid.Origin(srv.Cluster)
		}
		if m.Name == self.NodeName {
			// A join token names the servers that announce the cluster's ID.
			out.Registered = out.Registered && (!isServer || srv.Cluster == directory.Home.ID())
		} else {
			out.Members = append(out.Members, m.Name)
			out.Clusters = append(out.Clusters, clusterid.Origin(srv.Cluster))
		}
	}
	return out
}
