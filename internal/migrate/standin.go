package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A stand-in is a node in berth's catalog that carries the healthy instances of a host while no
// agent runs there. Hold creates it empty, and the mirror does the rest. This is its metadata.
const (
	metaHoldPrefix = metaPrefix + "hold-"
	metaHoldNode   = metaHoldPrefix + "node"  // the host's node name
	metaHoldUntil  = metaHoldPrefix + "until" // RFC 3339
	metaHoldFrom   = metaHoldPrefix + "from"  // the cluster that the host is leaving
	metaHoldReady  = metaHoldPrefix + "ready" // "true" once every cluster has the instances

	standInSuffix = "-moving"
)

// standIns returns the stand-ins in berth's catalog.
func (c *catalog) standIns() []*node {
	return slices.DeleteFunc(inOrder(c.nodes), func(n *node) bool {
		return !n.isCopy() || n.Meta[metaHoldNode] == ""
	})
}

func (n *node) heldUntil() time.Time {
	until, _ := time.Parse(time.RFC3339, n.Meta[metaHoldUntil]) // an unreadable time has passed
	return until
}

func (n *node) holdReady() bool { return n.Meta[metaHoldReady] != "" }

// serviceNames lists the services on a node.
func (n *node) serviceNames() string {
	var names []string
	for _, s := range n.instances {
		names = append(names, s.Name)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// advanceHold returns what a stand-in becomes, nil at its end, and a line for the log if that is
// news. old is nil while Consul is unreachable.
func advanceHold(standIn *node, old, next *catalog, now time.Time) (*node, string) {
	name := standIn.Meta[metaHoldNode]
	if now.After(standIn.heldUntil()) {
		return nil, fmt.Sprintf("The hold of %s has expired while it waited for %s",
			name, cmp.Or(standIn.serviceNames(), "the new agent"))
	}
	want := standIn.copy(standIn.Name, berthName)
	want.Meta = maps.Clone(standIn.Meta)
	if !standIn.holdReady() {
		if old != nil {
			fill(want, old, next)
		}
		return want, ""
	}
	from, to := old, next
	if standIn.Meta[metaHoldFrom] == berthName {
		from, to = next, old
	}
	// The former agent must be gone too, or its instances would count as the mirror's copies.
	if to == nil || !to.alive(fold(name)) || from != nil && from.alive(fold(name)) {
		return want, ""
	}
	arrived := to.original(fold(name))
	maps.DeleteFunc(want.instances, func(_ string, s *instance) bool { return arrived.serves(s) })
	if len(want.instances) == 0 {
		return nil, fmt.Sprintf("%s has moved to %s", name, title(to.name))
	}
	return want, ""
}

// fill adds the healthy instances of the host's running agent to its stand-in. What an earlier hold
// left there stays, so a host can turn back in the middle of a move.
func fill(standIn *node, clusters ...*catalog) {
	key := fold(standIn.Meta[metaHoldNode])
	i := slices.IndexFunc(clusters, func(c *catalog) bool { return c.alive(key) })
	if i < 0 {
		return
	}
	host := clusters[i].original(key)
	marks := standIn.Meta
	standIn.nodeRow = host.bareCopy(standIn.Name, berthName).nodeRow
	for _, mark := range []string{metaHoldNode, metaHoldUntil} {
		standIn.Meta[mark] = marks[mark]
	}
	standIn.Meta[metaHoldFrom] = clusters[i].name
	for id, s := range host.instances {
		if host.healthy(s) {
			standIn.instances[id] = s.copy(standIn.Name, berthName)
		}
	}
}

// serves reports whether n has a healthy instance in the place of s. The ID and the address may
// differ, because registrator and berth do not always choose the same.
func (n *node) serves(s *instance) bool {
	for _, own := range n.instances {
		if fold(own.Name) == fold(s.Name) && own.Port == s.Port && n.healthy(own) {
			return true
		}
	}
	return false
}
