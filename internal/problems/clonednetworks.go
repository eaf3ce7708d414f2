package problems

import (
	"fmt"
	"maps"
	"slices"

	"berth"
)

// clonedNetworks lists the hosts that have a copy of another host's Docker network, with the same engine ID. DNS takes
// both for one network, as with agents that share an engine. The default bridge tells the two cases apart: dockerd
// gives it a new ID at each boot.
func (f *Facts) clonedNetworks() (list []Problem) {
	type network struct{ engine, id string }
	type holder struct{ host, defaultBridge string }
	first := map[network]holder{}
	for _, host := range slices.Sorted(maps.Keys(f.Reports)) {
		bridges := f.Reports[host].Bridges
		if bridges == nil {
			continue
		}
		i := slices.IndexFunc(bridges.List, func(b berth.Bridge) bool { return b.Name == "bridge" })
		if i < 0 {
			continue
		}
		own := holder{host, bridges.List[i].ID}
		var copies, others []string
		for _, b := range bridges.List {
			key := network{bridges.Engine, b.ID}
			if other, known := first[key]; !known {
				first[key] = own
			} else if other.defaultBridge != own.defaultBridge {
				copies, others = append(copies, b.Name), append(others, other.host)
			}
		}
		if len(copies) > 0 {
			list = append(list, clonedNetwork(host, sortedSet(copies), sortedSet(others)))
		}
	}
	return list
}

func clonedNetwork(host string, networks, others []string) Problem {
	why := excerpt(fmt.Sprintf("the IDs of its engine and of %s are those on %s, as after cloning a machine. "+
		"Containers in that network get the other host's container addresses, which lead to their own neighbours",
		Names(networks), Names(others)))
	return KindClonedNetwork.New(Problem{Node: host, Nodes: others, Why: why}, host)
}
