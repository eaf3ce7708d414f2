package state

import (
	"net/netip"

	"berth"
)

// View is one immutable snapshot for DNS. No method blocks.
type View struct {
	r *Reader
	*names
}

// Index is the raft index up to which the snapshot is complete.
func (v View) Index() uint64 { return v.r.index }

// Service returns all instances of a service, healthy or not, by node and ID. Upper and lower case in name are the
// same.
func (v View) Service(name string) []*berth.HealthEntry {
	row := v.r.serviceRow(nil, name)
	if row == nil {
		return nil
	}
	return row.health(v.r)
}

// ServiceTags returns the tags of each service's instances. The caller must not change the lists.
func (v View) ServiceTags() map[string][]string {
	_, tags := v.r.Services(nil)
	return tags
}

// Instance returns an instance by its node and ID, or nil.
func (v View) Instance(node, id string) *berth.ServiceInstance {
	return get[berth.ServiceInstance](v.r.db, nil, tableServices, instanceKey(node, id))
}

// Node returns a node by its name; upper and lower case are the same.
func (v View) Node(name string) (*berth.Node, bool) {
	n := get[berth.Node](v.r.db, nil, tableNodes, nodeKey(name))
	return n, n != nil
}

// Servers returns the nodes with an instance of service "consul": the datacenter's servers.
func (v View) Servers() []*berth.Node {
	var nodes []*berth.Node
	for _, e := range v.Service(berth.ConsulServiceName) {
		if n := len(nodes); n == 0 || nodes[n-1] != e.Node { // entries are ordered by node
			nodes = append(nodes, e.Node)
		}
	}
	return nodes
}

// Addr returns the nodes with an address, then the services with an address of their own that is ip, by node and ID.
func (v View) Addr(ip netip.Addr) []berth.Name {
	if !ip.IsValid() {
		return nil
	}
	var names []berth.Name
	for n := range each[berth.Node](v.r.db, nil, nodesByAddr, ipKey(ip)) {
		names = append(names, berth.Name{Node: n.Name})
	}
	for s := range each[berth.ServiceInstance](v.r.db, nil, servicesByAddr, ipKey(ip)) {
		names = append(names, berth.Name{Node: s.Node, Service: s.Name})
	}
	return names
}
