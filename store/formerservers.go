package store

import (
	"slices"
	"strings"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
)

// `berth init` writes retry_join once, and the servers that it names may all have been removed since. Serf tries the
// members of the last run too, but only once, which is too early if the servers boot later than this host.

// lastRun has the gossip addresses of the members of the last run, by name.
type lastRun struct{ lan, wan map[string]string }

// loadLastRun must precede gossip, which rewrites the files.
func (c *cluster) loadLastRun() lastRun {
	if !c.cfg.SetUpByInit {
		return lastRun{}
	}
	return lastRun{
		lan: lastaddr.Members(c.dir.join(datadir.LANMembers.Name)),
		wan: lastaddr.Members(c.dir.join(datadir.WANMembers.Name)),
	}
}

// formerLANServers returns the addresses of the other servers in the stored catalog.
func (s *Store) formerLANServers() (addrs []string) {
	servers := s.View().Servers()
	for name, addr := range s.lastRun.lan {
		if name != s.cfg.NodeName && slices.ContainsFunc(servers, func(n *berth.Node) bool { return n.Name == name }) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// formerWANServers returns the addresses of the servers of the datacenters that this one has pinned.
func (s *Store) formerWANServers() (addrs []string) {
	for name, addr := range s.lastRun.wan {
		if dc := name[strings.LastIndex(name, ".")+1:]; s.state().Read().Pinned(dc) != "" {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
