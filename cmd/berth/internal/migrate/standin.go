package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"berth/internal/text/plain"
)

// A stand-in is a node in berth's catalog that carries the healthy instances of a host while no
// agent runs there. Hold creates it empty, and the mirror does the rest. This is its metadata.
const (
	metaHoldPrefix = metaPrefix + "hold-"
	metaHoldNode   = metaHoldPrefix + "node"  // the host's node name
	metaHoldUntil  = metaHoldPrefix + "until" // RFC 3339
	metaHoldFrom   = metaHoldPrefix + "from"  // the cluster that the host is leaving
	metaHoldReady  = metaHoldPrefix + "ready" // "true" once every cluster has the instances

	// metaHoldSkipped names, for the user, the services of that cluster that the mirror cannot read.
	metaHoldSkipped = metaHoldPrefix + "skipped"

	// metaHoldStale is set if the other cluster has old instances of the host, from a snapshot or
	// an earlier agent. It is "true" until the new agent runs, and then the time to trust them from.
	metaHoldStale = metaHoldPrefix + "stale"

	standInSuffix = "-moving"

	// firstSync is how long a new agent may take to replace old instances. Consul's waits up to 3 s.
	firstSync = 5 * time.Second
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
	names := plain.Each(inOrder(n.instances), func(s *instance) string { return s.Name })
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
	if !standIn.holdReady() && old != nil {
		fill(want, old, next)
	}
	from, to := old, next
	if want.Meta[metaHoldFrom] == berthName {
		from, to = next, old
	}
	if to == nil || !awaitAgent(want, to, now) || !standIn.holdReady() {
		return want, ""
	}
	if from != nil && from.alive(fold(name)) {
		return want, "" // while its node looks alive there, that cluster gets no copies
	}
	arrived := to.original(fold(name))
	maps.DeleteFunc(want.instances, func(_ string, s *instance) bool { return arrived.serves(s) })
	if len(want.instances) == 0 {
		return nil, fmt.Sprintf("%s has moved to %s", name, title(to.name))
	}
	return want, ""
}

// awaitAgent reports whether the host's new agent runs, and the instances on its node are its own.
// Old ones look healthy from when it joins until it has registered its checks.
func awaitAgent(standIn *node, to *catalog, now time.Time) bool {
	key := fold(standIn.Meta[metaHoldNode])
	if !to.alive(key) {
		if n := to.original(key); n != nil && len(n.instances) > 0 {
			standIn.Meta[metaHoldStale] = "true"
		}
		return false
	}
	if standIn.Meta[metaHoldStale] == "true" {
		standIn.Meta[metaHoldStale] = now.Add(firstSync).UTC().Format(time.RFC3339Nano)
	}
	if trusted, _ := time.Parse(time.RFC3339, standIn.Meta[metaHoldStale]); now.Before(trusted) {
		return false
	}
	delete(standIn.Meta, metaHoldStale)
	return true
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
