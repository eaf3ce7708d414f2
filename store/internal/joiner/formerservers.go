package joiner

import (
	"slices"
	"strings"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
)

// `berth init` writes retry_join once, and the servers that it names may all have been removed since. Serf tries the
// members of the last run too, but only once, which is too early if the servers boot later than this host.
// With host certificates, the roster has the servers.

// lastRun has the gossip addresses of the members of the last run, by name.
type lastRun struct{ lan, wan map[string]string }

// loadLastRun must precede gossip, which rewrites the files.
func (c *Joiner) loadLastRun() lastRun {
	if !c.cfg.Self.SetUpByInit || c.cfg.Credentials.Roster() != nil {
		return lastRun{}
	}
	return lastRun{
		lan: lastaddr.Members(c.cfg.DataDir.Join(datadir.LANMembers.Name)),
		wan: lastaddr.Members(c.cfg.DataDir.Join(datadir.WANMembers.Name)),
	}
}

// formerLANServers returns the addresses of the other servers in the stored catalog.
func (c *Joiner) formerLANServers() (addrs []string) {
	servers := c.cfg.State().View().Servers()
	for name, addr := range c.lastRun.lan {
		if name != c.cfg.Self.NodeName && slices.ContainsFunc(servers, func(n *berth.Node) bool { return n.Name == name }) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// formerWANServers returns the addresses of the servers of the datacenters that this one has pinned.
func (c *Joiner) formerWANServers() (addrs []string) {
	for name, addr := range c.lastRun.wan {
		if dc := name[strings.LastIndex(name, ".")+1:]; c.cfg.State().Read().Pinned(dc) != "" {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
