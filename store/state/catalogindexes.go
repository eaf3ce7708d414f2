package state

import "maps"

// CatalogIndexes has the indexes that a server's reads report after some commits. A replica cannot derive them from
// rows: it gets only the last change of each, and a removal has no index.
type CatalogIndexes struct {
	Tables   []uint64          // in the order of globals.catalog
	Services map[string]uint64 `codec:",omitempty"` // those that have changed, in lower case; 0: it has no instance
	Nodes    map[string]uint64 `codec:",omitempty"` // likewise those with a removal; see nodeRow
}

// catalog lists the indexes that replicas have. Their journals depend on the order.
func (g *globals) catalog() [8]*uint64 {
	return [...]*uint64{
		&g.Nodes, &g.Services, &g.Checks, &g.ServiceNames, &g.Usage, &g.ServiceExtinction, &g.NodeExtinction, &g.ACL,
	}
}

// Add includes a commit, which has led to the state after.
func (x *CatalogIndexes) Add(c Commit, after *Reader) {
	if x.Services == nil {
		x.Services, x.Nodes = map[string]uint64{}, map[string]uint64{}
	}
	x.Tables = x.Tables[:0]
	for _, index := range after.globals(nil).catalog() {
		x.Tables = append(x.Tables, *index)
	}
	for _, change := range c.Changes {
		if change.Service != "" {
			x.Services[change.Service] = after.serviceIndex(change.Service)
		}
	}
	for _, d := range c.Deltas {
		if node := d.removesFrom(); node != "" {
			x.Nodes[fold(node)] = after.removalIndex(node)
		}
	}
}

func (r *Reader) serviceIndex(name string) uint64 {
	if row := r.serviceRow(nil, name); row != nil {
		return row.Index
	}
	return 0
}

func (r *Reader) removalIndex(node string) uint64 {
	if row := get[nodeRow](r.db, nil, tableNodeIndex, nodeKey(node)); row != nil {
		return row.Index
	}
	return 0
}

// removesFrom returns the node that a delta removes, or removes something from; else "".
func (d *Delta) removesFrom() string {
	switch {
	case !d.Deleted:
	case d.Node != nil:
		return d.Node.Name
	case d.Service != nil:
		return d.Service.Node
	case d.Check != nil:
		return d.Check.Node
	}
	return ""
}

// setIndexes replaces the indexes that deltas have raised with those of the server.
func (t *Tx) setIndexes(x *CatalogIndexes) {
	tables := t.g.catalog()
	t.gDirty = true
	if x == nil || len(x.Tables) < len(tables) {
		t.g.RoughIndexes = true
		return
	}
	t.touchServicesOfNodes()
	for name, index := range x.Services {
		if t.services[name] != nil || t.s.Read().serviceIndex(name) != index {
			t.touchService(index, name, 0).index = index
		}
	}
	maps.Copy(t.removals, x.Nodes)
	for i, index := range tables {
		*index = x.Tables[i]
	}
}

// CatalogIndex is the index of the last change of a node, an instance, a check or access control.
func (r *Reader) CatalogIndex() uint64 {
	g := r.globals(nil)
	return max(g.Nodes, g.Services, g.Checks, g.ACL)
}

// HasExactIndexes is false for a replica whose reads may report other indexes than a server's, because it has data
// from a release up to 0.2.0.
func (r *Reader) HasExactIndexes() bool { return !r.globals(nil).RoughIndexes }

// MarkIndexesRough makes HasExactIndexes false.
func (l *Loader) MarkIndexesRough() { l.t.setIndexes(nil) }
