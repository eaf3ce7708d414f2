package state

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"berth"
)

// names finds instances by their further DNS names, see berth.ServiceInstance.DNSNames. Nearly all instances have such names, and a table
// for them would take several times the memory. So names is not part of a snapshot: it has the newest instances.
type names struct {
	mu sync.RWMutex
	m  map[string][]*berth.ServiceInstance // by name in lower case

	// An overlay has only the instances of some nodes, and finds the others in the store below.
	below *names
	nodes map[string]bool // in lower case
}

// update takes pairs of an old and a new row, nil for none. It returns the complete names that an instance got or lost.
func (n *names) update(replaced [][2]*berth.ServiceInstance) []string {
	if len(replaced) == 0 {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.m == nil {
		n.m = map[string][]*berth.ServiceInstance{}
	}
	changed := map[string]bool{}
	for _, pair := range replaced {
		old, now := pair[0], pair[1]
		same := old != nil && now != nil && old.Meta[berth.MetaNames] == now.Meta[berth.MetaNames] && old.Name == now.Name
		for i, row := range pair {
			if row == nil {
				continue
			}
			for name := range row.DNSNames() {
				name = fold(name)
				if i == 0 {
					n.remove(name, row)
				} else {
					n.m[name] = append(n.m[name], row)
				}
				if !same && strings.HasSuffix(name, ".") {
					changed[name] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(changed))
}

func (n *names) remove(name string, row *berth.ServiceInstance) {
	rows := n.m[name]
	if i := slices.Index(rows, row); i >= 0 {
		rows = slices.Delete(rows, i, i+1)
	}
	if n.m[name] = rows; len(rows) == 0 {
		delete(n.m, name)
	}
}

// Claimants returns the instances that have a further DNS name, the oldest first.
func (n *names) Claimants(name string) []*berth.ServiceInstance {
	n.mu.RLock()
	rows := slices.Clone(n.m[fold(name)])
	n.mu.RUnlock()
	if n.below != nil {
		overlaid := func(row *berth.ServiceInstance) bool { return n.nodes[fold(row.Node)] }
		rows = append(rows, slices.DeleteFunc(n.below.Claimants(name), overlaid)...)
	}
	slices.SortFunc(rows, func(a, b *berth.ServiceInstance) int {
		return cmp.Or(cmp.Compare(a.CreateIndex, b.CreateIndex), strings.Compare(a.Node, b.Node), strings.Compare(a.ID, b.ID))
	})
	return rows
}

// Named returns the services to which a further DNS name leads: first the service whose instance has had the name for the longest time.
func (n *names) Named(name string) []string {
	var services []string
	for _, row := range n.Claimants(name) {
		for own, service := range row.DNSNames() {
			if strings.EqualFold(own, name) && !slices.Contains(services, service) {
				services = append(services, service)
			}
		}
	}
	return services
}

// Hosts yields the complete DNS names of all instances.
func (n *names) Hosts() iter.Seq[string] {
	n.mu.RLock()
	defer n.mu.RUnlock()
	var hosts []string
	for name := range n.m {
		if strings.HasSuffix(name, ".") {
			hosts = append(hosts, name)
		}
	}
	if n.below == nil {
		return slices.Values(hosts)
	}
	for name := range n.below.Hosts() {
		if n.m[name] == nil && len(n.Claimants(name)) > 0 { // nobody writes to an overlay, so the second RLock is safe
			hosts = append(hosts, name)
		}
	}
	return slices.Values(hosts)
}
