package migrate

import (
	"maps"
	"slices"
	"strings"

	"berth"
)

// The marks by which a mirror knows its copies. It keeps no other state, so they are a stored format.
const (
	metaPrefix = "migrate-"
	metaOrigin = metaPrefix + "origin" // of nodes and instances: the cluster that has the original
	checkMark  = "[mirrored]"          // ends the notes of checks, which have no metadata

	// agentCheckID replaces serfHealth, for which a leader would look for the node in its own gossip.
	agentCheckID = "mirrored:" + berth.NodeHealthCheckID
)

// isCopy reports whether the mirror owns the node. Copies have no ID. An agent that takes one over
// sets its ID first, and removes the mark only later.
func (n *node) isCopy() bool { return n.Meta[metaOrigin] != "" && n.ID == "" && !n.hasAgent() }

func (s *instance) isCopy() bool { return s.Meta[metaOrigin] != "" }

func (c check) isCopy() bool { return strings.HasSuffix(c.Notes, checkMark) }

// original returns the named node without the copies on it, or nil if nothing else is left.
func (c *catalog) original(key string) *node {
	n := c.nodes[key]
	if n == nil {
		return nil
	}
	own := newNode(n.nodeRow)
	own.server = n.server
	for id, s := range n.instances {
		if !s.isCopy() {
			own.instances[id] = s
		}
	}
	for id, check := range n.checks {
		if !check.isCopy() {
			own.checks[id] = check
		}
	}
	if n.isCopy() && len(own.instances)+len(own.checks) == 0 {
		return nil
	}
	return own
}

// hasCopies reports whether a mirror has written to the cluster.
func (c *catalog) hasCopies() bool {
	return slices.ContainsFunc(inOrder(c.nodes), (*node).isCopy)
}

// bareCopy returns a copy of the node without instances and checks. It has no ID, because
// registering an ID deletes any other node that has it.
func (n *node) bareCopy(name, origin string) *node {
	meta := unmarked(n.Meta)
	meta[metaOrigin] = origin
	return newNode(nodeRow{Name: name, Address: n.Address, TaggedAddresses: n.TaggedAddresses, Meta: meta})
}

// copy returns a copy of the node with all that is on it.
func (n *node) copy(name, origin string) *node {
	to := n.bareCopy(name, origin)
	for _, c := range n.checks {
		c = c.copy(name)
		to.checks[fold(c.CheckID)] = c
	}
	for id, s := range n.instances {
		to.instances[id] = s.copy(name, origin)
	}
	return to
}

func (s *instance) copy(nodeName, origin string) *instance {
	to := *s
	to.Meta = unmarked(s.Meta)
	maps.DeleteFunc(to.Meta, func(key, _ string) bool {
		// Consul refuses the first kind and berth drops the second, unless an agent sets them.
		return strings.HasPrefix(key, "consul-") || key == berth.MetaNames
	})
	to.Meta[metaOrigin] = origin
	to.checks = map[string]check{}
	for _, c := range s.checks {
		c = c.copy(nodeName)
		c.ServiceID, c.ServiceName = s.ID, s.Name // Consul's can be out of date
		to.checks[fold(c.CheckID)] = c
	}
	return &to
}

func (c check) copy(nodeName string) check {
	c.Node = nodeName
	if strings.EqualFold(c.CheckID, berth.NodeHealthCheckID) {
		c.CheckID = agentCheckID
	}
	if !c.isCopy() {
		c.Notes = strings.TrimLeft(c.Notes+" "+checkMark, " ")
	}
	if c.Status != berth.StatusPassing && c.Status != berth.StatusCritical {
		c.Status = berth.StatusWarning // Consul's catalog takes any text, and treats it so
	}
	return c
}

// unmarked returns a copy of meta without the mirror's keys.
func unmarked(meta map[string]string) map[string]string {
	rest := make(map[string]string, len(meta)+1)
	for key, value := range meta {
		if key != metaOrigin && !strings.HasPrefix(key, metaHoldPrefix) {
			rest[key] = value
		}
	}
	return rest
}
