package enrollment

import (
	"berth"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/store/internal/membership"
	"berth/store/member"
	"berth/store/state"
)

// Status describes an agent as far as gossip and the catalog do.
func Status(c *membership.Cluster, catalog *state.Reader) enroll.Status {
	out := enroll.Status{
		Cluster: c.Home.Origin(), Server: c.Server, Addr: c.AdvertiseAddr,
		History: c.Home.ID(), Encrypted: c.LAN.Encrypted(), InPrimary: c.InPrimary(),
		Orphaned: !c.Server && len(c.AliveServers()) == 0, Removed: c.Credentials.Revoked(),
	}
	_, node := catalog.Node(nil, c.NodeName)
	out.Registered = node != nil && node.ID == c.ID
	for _, m := range c.LAN.Members() {
		if m.Status == berth.MemberLeft {
			continue
		}
		srv, isServer := member.ParseServer(m)
		if isServer {
			out.Servers++
		}
		// Among servers of 0.1.0, which announce no ID, a client does not settle on one.
		if !c.Server && out.Cluster == "" {
			out.Cluster = clusterid.Origin(srv.Cluster)
		}
		if m.Name == c.NodeName {
			// A join token names the servers that announce the cluster's ID.
			out.Registered = out.Registered && (!isServer || srv.Cluster == c.Home.ID())
		} else {
			out.Members = append(out.Members, m.Name)
			out.Clusters = append(out.Clusters, clusterid.Origin(srv.Cluster))
		}
	}
	return out
}
