package gossip

import (
	"maps"
	"slices"

	"berth/internal/datadir/lastaddr"
)

// othersIn returns the addresses in a snapshot file, without this agent's.
func (p *Pool) othersIn(file string) []string {
	members := lastaddr.Members(file)
	delete(members, p.cfg.Name)
	return slices.Collect(maps.Values(members))
}

// lastAlive returns the addresses of the members that are alive at the end of a snapshot file, by name.
func lastAlive(file string) map[string]string {
	members := lastaddr.Members(file)
	for _, name := range lastaddr.Gone(file) {
		delete(members, name)
	}
	return members
}
