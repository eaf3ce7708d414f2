package store

import (
	"slices"
	"strings"

	"berth"
	"berth/store/member"
)

// Members lists the members of the LAN pool, or of the WAN pool (nil on clients). It omits removed hosts that gossip
// still has as failed: serf announces a prune only once, and this agent may have been cut off then.
func (s *Store) Members(wan bool) []berth.Member {
	all, roster := s.directory.Members(wan), s.credentials.Roster()
	return slices.DeleteFunc(all, func(m berth.Member) bool {
		switch dc := m.Tags["dc"]; {
		case roster == nil, m.Status != berth.MemberFailed:
			return false
		case wan:
			node := strings.TrimSuffix(m.Name, "."+dc)
			host, listed := roster.Named(dc, node)
			isClient := listed && !host.Server // it takes no former server's place in this pool
			return isClient || roster.Removed(dc, node)
		case s.cfg.Server, m.Tags["role"] == member.RoleServer:
			return roster.Removed(dc, m.Name)
		}
		catalog := s.View() // a client's roster has only the servers
		_, listed := catalog.Node(m.Name)
		return catalog.Synced() && !listed
	})
}

// LocalMember is this agent in the LAN pool.
func (s *Store) LocalMember() berth.Member { return s.directory.LAN.Local() }

// DatacenterCoordinates returns the positions of all datacenters' servers in the WAN.
func (s *Store) DatacenterCoordinates() []berth.DatacenterCoordinates {
	return s.directory.DatacenterCoordinates()
}

// WantACLMode changes the mode of access control that this server's configuration asks for. The mode in force follows when all
// living servers want the same.
func (s *Store) WantACLMode(mode string) { s.announcer.WantACLMode(mode) }

// AnnounceNotifier tells the other agents how fit this one is to send notifications; "": not at all.
func (s *Store) AnnounceNotifier(value string) { s.announcer.AnnounceNotifier(value) }

// AnnounceOnlyPassing tells the other agents whether this one's DNS omits instances in warning.
func (s *Store) AnnounceOnlyPassing(is bool) { s.announcer.AnnounceOnlyPassing(is) }

// Join contacts the addresses and merges with their pools; it returns how many answered.
func (s *Store) Join(addrs []string, wan bool) (int, error) {
	if s.absence != "" {
		return 0, s.comeBack(addrs, wan)
	}
	return s.joiner.Join(addrs, wan)
}

// serverNames has the servers' names by their IDs. A peer of raft that it lacks belongs to no host.
func (s *server) serverNames() map[string]string {
	names := map[string]string{}
	for _, n := range s.state().View().Servers() { // gossip may have reaped it
		names[n.ID] = n.Name
	}
	for _, h := range s.credentials.Roster().Expected(s.cfg.Datacenter) { // a restored catalog may lack it
		if h.Server {
			names[h.NodeID] = h.Node
		}
	}
	for _, srv := range s.directory.Servers() {
		names[srv.ID] = srv.Name
	}
	return names
}
