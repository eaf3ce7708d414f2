package state

import (
	"maps"
	"slices"
	"strings"

	"berth"

	"github.com/hashicorp/go-memdb"
)

// Reader is one immutable snapshot of the tables. Any number of goroutines may use it.
//
// Each read returns the raft index at which its result last changed, or may have changed; it can be 0. It adds
// watches to ws, unless ws is nil, that fire when the result changes. They may fire without a change: a blocking query
// then reads from a new Reader and waits again while the index is not larger.
type Reader struct {
	db     *tables
	index  uint64
	loaded uint64 // see Store
}

// Index is the raft index up to which the snapshot is complete.
func (r *Reader) Index() uint64 { return r.index }

func (r *Reader) globals(ws memdb.WatchSet) *globals {
	if g := get[globals](r.db, ws, tableGlobals, globalsKey()); g != nil {
		return g
	}
	return &globals{}
}

// Nodes returns all nodes, by name.
func (r *Reader) Nodes(ws memdb.WatchSet) (uint64, []*berth.Node) {
	nodes := make([]*berth.Node, 0, r.globals(nil).NodeCount)
	for n := range each[berth.Node](r.db, ws, tableNodes, nil) {
		nodes = append(nodes, n)
	}
	return r.globals(nil).Nodes, nodes
}

// Node returns one node by its name, nil when there is none. The index does not count what is on the node.
func (r *Reader) Node(ws memdb.WatchSet, name string) (uint64, *berth.Node) {
	n := get[berth.Node](r.db, ws, tableNodes, nodeKey(name))
	if n == nil {
		return r.globals(nil).NodeExtinction, nil
	}
	return n.ModifyIndex, n
}

// minIDPrefix is how many characters of a node's ID are needed to find the node.
const minIDPrefix = 4

// nodeByIDPrefix returns the node whose ID starts with prefix; nil when there is none or more than one.
func (r *Reader) nodeByIDPrefix(ws memdb.WatchSet, prefix string) *berth.Node {
	if len(prefix) < minIDPrefix {
		return nil
	}
	var found *berth.Node
	for n := range each[berth.Node](r.db, ws, nodesByUUID, key(fold(prefix))) {
		if found != nil {
			return nil
		}
		found = n
	}
	return found
}

// NodeServices returns a node, by its name or a prefix of its ID, with the services and checks on it; nil when there
// is none. When the name is not found, any change of a node may change the result, so the index is at least
// that of all nodes.
func (r *Reader) NodeServices(ws memdb.WatchSet, name string) (uint64, *berth.NodeServices) {
	n := get[berth.Node](r.db, ws, tableNodes, nodeKey(name))
	var idx uint64
	if n == nil {
		n, idx = r.nodeByIDPrefix(ws, name), r.globals(nil).Nodes
	}
	if n == nil {
		return idx, nil
	}
	name = n.Name
	onNode, checks := r.NodeChecks(ws, name)
	idx = max(idx, onNode)
	ns := &berth.NodeServices{Node: n, Checks: checks}
	for s := range each[berth.ServiceInstance](r.db, ws, tableServices, nodeKey(name)) {
		ns.Services = append(ns.Services, s)
		idx = max(idx, s.ModifyIndex)
	}
	return max(idx, n.ModifyIndex), ns
}

// NodePart is NodeServices with only the instances and checks that have these IDs, in the order of the IDs.
func (r *Reader) NodePart(name string, serviceIDs, checkIDs []string) *berth.NodeServices {
	_, n := r.Node(nil, name)
	if n == nil {
		n = r.nodeByIDPrefix(nil, name)
	}
	if n == nil {
		return nil
	}
	part := &berth.NodeServices{Node: n}
	for _, id := range serviceIDs {
		if s := r.Instance(n.Name, id); s != nil {
			part.Services = append(part.Services, s)
		}
	}
	for _, id := range checkIDs {
		if c := r.Check(n.Name, id); c != nil {
			part.Checks = append(part.Checks, c)
		}
	}
	return part
}

// InstanceChecks returns an instance, or nil, with its own checks.
func (r *Reader) InstanceChecks(node, id string) (*berth.ServiceInstance, []*berth.Check) {
	return r.Instance(node, id), r.db.checksOf(nil, node, id)
}

// Fleet returns the whole catalog, or only the nodes on which something has changed after the index since.
func (r *Reader) Fleet(ws memdb.WatchSet, since uint64) (uint64, berth.Fleet) {
	each[berth.ServiceInstance](r.db, ws, tableServices, nil)
	each[berth.Check](r.db, ws, tableChecks, nil)
	g := r.globals(nil)
	idx := max(g.Nodes, g.Services, g.Checks)
	if idx > r.index { // a part of a large commit: the rest of it must end the wait
		r.globals(ws)
		idx = r.index
	}
	out := berth.Fleet{Whole: since <= r.loaded || since < g.NodeExtinction}
	for n := range each[berth.Node](r.db, ws, tableNodes, nil) {
		// The key is that of nodeKey, which would allocate for each node.
		if !out.Whole && get[nodeChange](r.db, nil, tableNodeChanges, joinKey(fold(n.Name))).index <= since {
			continue
		}
		if changed, ns := r.NodeServices(nil, n.Name); out.Whole || changed > since {
			out.Nodes = append(out.Nodes, ns)
		}
	}
	return idx, out
}

// NodeNamed is a node with all that is on it; nil when no node has that very name.
func (r *Reader) NodeNamed(name string) *berth.NodeServices {
	if _, n := r.Node(nil, name); n == nil {
		return nil
	}
	_, ns := r.NodeServices(nil, name)
	return ns
}

// Services returns the names of all services, in their upper and lower case, with the tags of their instances. The
// index is that of AnyInstance: proxies take it as the signal to read addresses and ports again.
func (r *Reader) Services(ws memdb.WatchSet) (uint64, map[string][]string) {
	names := make(map[string][]string, r.globals(nil).ServiceCount)
	for row := range each[serviceRow](r.db, nil, tableServiceIndex, nil) {
		for _, nt := range row.namesAndTags(r) {
			names[nt.name] = nt.tags
		}
	}
	return r.AnyInstance(ws), names
}

// AnyNode is the index of all nodes without what is on them, for results that are filtered by properties of nodes.
func (r *Reader) AnyNode(ws memdb.WatchSet) uint64 {
	each[berth.Node](r.db, ws, tableNodes, nil)
	return r.globals(nil).Nodes
}

// AnyInstance is the index of all instances and nodes, without their checks.
func (r *Reader) AnyInstance(ws memdb.WatchSet) uint64 {
	each[berth.ServiceInstance](r.db, ws, tableServices, nil)
	return max(r.globals(nil).Services, r.AnyNode(ws))
}

func (row *serviceRow) namesAndTags(r *Reader) []nameTags {
	if memo := row.tags.Load(); memo != nil {
		return *memo
	}
	tagsOf := map[string]map[string]bool{}
	for s := range each[berth.ServiceInstance](r.db, nil, servicesByName, joinKey(row.key)) {
		if tagsOf[s.Name] == nil {
			tagsOf[s.Name] = map[string]bool{}
		}
		for _, tag := range s.Tags {
			tagsOf[s.Name][tag] = true
		}
	}
	all := make([]nameTags, 0, len(tagsOf))
	for name, set := range tagsOf {
		tags := slices.AppendSeq(make([]string, 0, len(set)), maps.Keys(set))
		slices.Sort(tags) // Traefik believes the last of two that differ in their value: true comes after false
		all = append(all, nameTags{name, tags})
	}
	row.tags.Store(&all)
	return all
}

// Service returns all instances of a service, healthy or not, by node and ID. Upper and lower case in name are the
// same.
func (r *Reader) Service(ws memdb.WatchSet, name string) (uint64, []*berth.HealthEntry) {
	row := r.serviceRow(ws, name)
	if row == nil {
		return r.globals(nil).missingService(), nil
	}
	return row.Index, row.health(r)
}

func (r *Reader) serviceRow(ws memdb.WatchSet, name string) *serviceRow {
	return get[serviceRow](r.db, ws, tableServiceIndex, joinKey(fold(name)))
}

// missingService is the index of a service that has no instance.
func (g *globals) missingService() uint64 {
	if g.ServiceExtinction > 0 {
		return g.ServiceExtinction
	}
	return g.Services
}

// Instance returns one instance, nil when there is none.
func (r *Reader) Instance(node, id string) *berth.ServiceInstance {
	return get[berth.ServiceInstance](r.db, nil, tableServices, instanceKey(node, id))
}

// Check returns one check, nil when there is none.
func (r *Reader) Check(node, id string) *berth.Check {
	return get[berth.Check](r.db, nil, tableChecks, instanceKey(node, id))
}

// NodeChecks returns the checks of a node and of the services on it.
func (r *Reader) NodeChecks(ws memdb.WatchSet, node string) (uint64, []*berth.Check) {
	n := get[berth.Node](r.db, ws, tableNodes, nodeKey(node))
	if n == nil {
		return r.globals(nil).NodeExtinction, nil
	}
	idx := n.CreateIndex
	if row := get[nodeRow](r.db, nil, tableNodeIndex, nodeKey(node)); row != nil {
		idx = max(idx, row.Index)
	}
	var checks []*berth.Check
	for c := range each[berth.Check](r.db, ws, tableChecks, nodeKey(node)) {
		checks = append(checks, c)
		idx = max(idx, c.ModifyIndex)
	}
	return idx, checks
}

// ServiceChecks returns the checks of a service's instances, without those of their nodes.
func (r *Reader) ServiceChecks(ws memdb.WatchSet, service string) (uint64, []*berth.Check) {
	idx, entries := r.LookupService(ws, service)
	var checks []*berth.Check
	for _, e := range entries {
		for _, c := range e.Checks {
			if c.ServiceID != "" {
				checks = append(checks, c)
			}
		}
	}
	return idx, checks
}

// StateChecks returns the checks with a status, or all for berth.StatusAny.
func (r *Reader) StateChecks(ws memdb.WatchSet, status string) (uint64, []*berth.Check) {
	status = strings.ToLower(status)
	index, k := checksByStatus, joinKey(status)
	if status == berth.StatusAny || status == berth.StatusPassing {
		index, k = tableChecks, nil
	}
	var checks []*berth.Check
	for c := range each[berth.Check](r.db, ws, index, k) {
		if status == berth.StatusAny || c.Status == status {
			checks = append(checks, c)
		}
	}
	return r.globals(nil).Checks, checks
}

// Usage returns the numbers of nodes, services and instances.
func (r *Reader) Usage(ws memdb.WatchSet) (uint64, berth.Usage) {
	g := r.globals(nil)
	get[signal](r.db, ws, tableSignals, joinKey(signalUsage))
	return g.Usage, berth.Usage{Nodes: g.NodeCount, Services: g.ServiceCount, ServiceInstances: g.InstanceCount}
}
