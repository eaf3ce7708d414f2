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
