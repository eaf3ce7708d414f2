package migrate

import (
	"fmt"
	"maps"
	"time"
)

// copies are the nodes that the mirror wants in one cluster, by their name in lower case.
type copies map[string]*node

// mirrored returns the copies of source's nodes that target needs.
//
// A copy has its original's name if that is free. It is not while target has a node of that name,
// whose agent would remove foreign instances, or while target's gossip remembers one: the leader
// then deregisters the node, or marks it failed, once a minute. The instances go to an alias node.
func mirrored(source, target *catalog) copies {
	want := copies{}
	var aliased []*node
	for _, n := range inOrder(source.nodes) {
		key := fold(n.Name)
		original := source.original(key)
		_, gossiped := target.members[key]
		switch {
		case original == nil:
		case !gossiped && !target.taken(key):
			want[key] = original.copy(n.Name, source.name)
		case !superseded(source, target, key):
			aliased = append(aliased, original)
			want.keepName(target, original, n.Name, source.name)
		}
	}
	for _, original := range aliased {
		alias := original.copy(want.freeName(target, original.Name+"-"+source.name), source.name)
		present := target.registeredOn(fold(original.Name))
		maps.DeleteFunc(alias.instances, func(_ string, s *instance) bool {
			return present[alias.endpoint(s)]
		})
		if len(alias.instances) > 0 {
			want[fold(alias.Name)] = alias
		}
	}
	return want
}

// taken reports whether the cluster has a node of that name that is not the mirror's.
func (c *catalog) taken(key string) bool { return c.nodes[key] != nil && !c.nodes[key].isCopy() }

// superseded reports whether source's node is only what remains of a host that target knows: its
// agent has failed, or it came with a snapshot of target.
func superseded(source, target *catalog, key string) bool {
	n := source.nodes[key]
	_, gossiped := source.members[key]
	return n.agentFailed() || n.hasAgent() && !gossiped && target.alive(key)
}

// registeredOn returns the endpoints that the cluster itself maintains on the named node.
func (c *catalog) registeredOn(key string) map[string]bool {
	endpoints := map[string]bool{}
	if n := c.original(key); n != nil && (c.alive(key) || !n.hasAgent()) {
		for _, s := range n.instances {
			endpoints[n.endpoint(s)] = true
		}
	}
	return endpoints
}

// keepName keeps NAME.node.consul resolving to n's address while the instances are on another node.
func (want copies) keepName(target *catalog, n *node, name, origin string) {
	if key := fold(name); want[key] == nil && !target.taken(key) {
		want[key] = n.bareCopy(name, origin)
	}
}

// freeName returns name, lengthened if somebody has a node of that name.
func (want copies) freeName(target *catalog, name string) string {
	for want[fold(name)] != nil || target.taken(fold(name)) {
		name += "-copy"
	}
	return name
}

// plan has the copies that each cluster should have.
type plan struct {
	berth  copies
	consul copies // nil: Consul is not written
	news   []string
}

// makePlan plans both clusters. While Consul is unreachable, old is nil and only holds advance:
// that is how the move of Consul's last server ends.
func makePlan(old, next *catalog, toConsul bool, now time.Time) plan {
	var p plan
	if old == nil {
		p.berth = unchanged(next)
	} else {
		p.berth = mirrored(old, next)
	}
	if old != nil && toConsul {
		p.consul = mirrored(next, old)
	}
	for _, standIn := range next.standIns() {
		want, news := advanceHold(standIn, old, next, now)
		if news != "" {
			p.news = append(p.news, news)
		}
		if want != nil {
			p.addStandIn(want, old, next)
		}
	}
	return p
}

// unchanged returns the copies that a cluster has, without the stand-ins.
func unchanged(c *catalog) copies {
	want := copies{}
	for key, n := range c.nodes {
		if n.isCopy() && n.Meta[metaHoldNode] == "" {
			want[key] = n
		}
	}
	return want
}

// addStandIn also marks the stand-in as ready, once the clusters were read with all of it.
func (p *plan) addStandIn(standIn *node, old, next *catalog) {
	host := standIn.Meta[metaHoldNode]
	p.berth[fold(standIn.Name)] = standIn
	p.berth.keepName(next, standIn, host, berthName)
	complete := old != nil && next.contains(standIn)
	if p.consul != nil {
		twin := standIn.copy(p.consul.freeName(old, standIn.Name), berthName)
		p.consul[fold(twin.Name)] = twin
		p.consul.keepName(old, standIn, host, berthName)
		complete = complete && old.contains(twin)
	}
	if from := standIn.Meta[metaHoldFrom]; complete && from != "" && !standIn.holdReady() {
		standIn.Meta[metaHoldReady] = "true"
		skipped := old.skipped
		if from == berthName {
			skipped = next.skipped
		}
		if len(skipped) > 0 {
			standIn.Meta[metaHoldSkipped] = fmt.Sprintf("%.500s", quoteSome(skipped))
		}
		p.news = append(p.news, fmt.Sprintf("Holding %s, which may leave %s now", host, title(from)))
	}
}
