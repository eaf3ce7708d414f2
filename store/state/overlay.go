package state

import (
	"cmp"
	"maps"
	"net"
	"slices"

	"berth"
	"berth/store/radix"
)

// NodeContent is all that a node's agent has on it. The rows are not changed.
type NodeContent struct {
	Node     *berth.Node // only its name counts if the store has the node
	Services []*berth.ServiceInstance
	Checks   []*berth.Check // CriticalSince dates those that the store does not have as critical
	Awaited  string         // the store's instances from this source stay
	Alive    bool           // the agent responds now, whatever the node's serfHealth says
	Address  string         // replaces the node's, if it is an IP address
}

// Overlay returns the present state with other contents on some nodes, and reports whether that is a difference. The
// result is for reading, and has no watches. Each row passes the rules of a registration, so a row that a leader would
// refuse is left out.
func (s *Store) Overlay(nodes ...NodeContent) (_ *Store, differs bool) {
	base := s.Read()
	o := &Store{writer: radix.Fork(), loaded: s.loaded}
	o.latest.Store(base)
	t := o.Begin()
	t.overlay = true
	for _, n := range nodes {
		command{Tx: t, idx: base.index + 1}.replaceContent(n)
	}
	t.replaced = nil // names are filled below
	t.complete()
	o.show(t.db, base.index)
	o.whole.Store(o.Read())

	o.names.below, o.names.nodes = &s.names, make(map[string]bool, len(nodes))
	var rows [][2]*berth.ServiceInstance
	for _, n := range nodes {
		o.names.nodes[fold(n.Node.Name)] = true
		for row := range each[berth.ServiceInstance](t.db, nil, tableServices, nodeKey(n.Node.Name)) {
			rows = append(rows, [2]*berth.ServiceInstance{nil, row})
		}
	}
	o.names.update(rows)
	return o, len(t.pending.Deltas) > 0
}

// replaceContent leaves alone what the leader writes for a node: the service consul, and serfHealth.
func (t command) replaceContent(n NodeContent) {
	name := n.Node.Name
	if n.Alive || t.node(name) == nil {
		alive := &berth.Check{CheckID: berth.NodeHealthCheckID, Name: berth.NodeHealthCheckName, Status: berth.StatusPassing}
		t.overlayCheck(n.Node, alive)
	}
	t.overlayAddress(name, n.Address)
	services, checks := map[string]bool{berth.ConsulServiceID: true}, map[string]bool{fold(berth.NodeHealthCheckID): true}
	for _, s := range n.Services {
		if s != nil && !services[fold(instanceID(s))] {
			err := t.register(&berth.Registration{Node: name, SkipNodeUpdate: true, Service: s})
			services[fold(instanceID(s))] = err == nil
		}
	}
	var awaited []string
	for s := range each[berth.ServiceInstance](t.db, nil, tableServices, nodeKey(name)) {
		switch {
		case services[fold(s.ID)]:
		case n.Awaited != "" && s.Meta[berth.MetaSource] == n.Awaited:
			awaited = append(awaited, s.ID)
		default:
			t.deleteInstance(s)
		}
	}
	for _, c := range n.Checks {
		if c != nil && !checks[fold(checkID(c))] {
			checks[fold(checkID(c))] = t.overlayCheck(n.Node, c)
		}
	}
	for c := range each[berth.Check](t.db, nil, tableChecks, nodeKey(name)) {
		if !checks[fold(c.CheckID)] && !slices.Contains(awaited, c.ServiceID) {
			t.deleteCheck(c)
		}
	}
}

// overlayAddress moves a node, and drops the tagged addresses that repeat its former address.
func (t command) overlayAddress(name, address string) {
	old, ip := t.node(name), net.ParseIP(address)
	if old == nil || ip == nil || ip.Equal(net.ParseIP(old.Address)) {
		return
	}
	moved := *old
	moved.Address, moved.TaggedAddresses = address, maps.Clone(old.TaggedAddresses)
	maps.DeleteFunc(moved.TaggedAddresses, func(_, tagged string) bool { return tagged == old.Address })
	t.applyNode(&moved)
}

// overlayCheck reports whether the check is valid. A check without an output keeps the one that it has in that status.
func (t command) overlayCheck(node *berth.Node, c *berth.Check) bool {
	row := *c
	row.Node = node.Name
	if old := t.check(node.Name, checkID(c)); old != nil && old.Status == c.Status {
		row.Output = cmp.Or(c.Output, old.Output)
	}
	t.now = c.CriticalSince
	return t.register(&berth.Registration{
		Node: node.Name, Address: node.Address, Datacenter: node.Datacenter, SkipNodeUpdate: true, Check: &row,
	}) == nil
}
