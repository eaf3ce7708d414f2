package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"berth"
)

func (t *rows) node(name string) *berth.Node {
	return lookup[berth.Node](t, tableNodes, nodeKey(name))
}

func (t *rows) nodeByID(uuid string) *berth.Node {
	if uuid == "" {
		return nil
	}
	return first[berth.Node](t.db, nodesByUUID, uuidKey(uuid))
}

// NodeWithID returns the node with exactly this ID, or nil.
func (r *Reader) NodeWithID(uuid string) *berth.Node {
	if uuid == "" {
		return nil
	}
	return first[berth.Node](r.db, nodesByUUID, uuidKey(uuid))
}

// prepareNode completes n for applyNode: without an ID it gets the one of the stored node. An error means that n's
// name belongs to another node.
func (t command) prepareNode(n *berth.Node) (*berth.Node, error) {
	if n.ID == "" {
		if old := t.node(n.Name); old != nil {
			n.ID = old.ID
		}
		return n, nil
	}
	holder := t.node(n.Name)
	if holder == nil || strings.EqualFold(holder.ID, n.ID) {
		return n, nil
	}
	old := t.nodeByID(n.ID)
	if holder.ID == "" && old == nil {
		return n, nil // the node was registered without an ID and gets it now
	}
	if c := t.check(holder.Name, berth.NodeHealthCheckID); c != nil && c.Status == berth.StatusCritical {
		return n, nil // the other node is dead
	}
	what := "registering node"
	if old != nil {
		what = "renaming node " + old.Name
	}
	return nil, fmt.Errorf("%s with ID %q (%s): Node name %s is reserved by node %s with name %s (%s)",
		what, n.ID, n.Address, n.Name, holder.ID, holder.Name, holder.Address)
}

// applyNode stores a node from prepareNode, which may be the stored row itself, and returns its name as stored. A
// node that has changed its name is deleted under the old one, with all that is on it.
func (t command) applyNode(n *berth.Node) string {
	if byID := t.nodeByID(n.ID); byID != nil && fold(byID.Name) != fold(n.Name) {
		t.deleteNode(byID)
	}
	old := t.node(n.Name)
	if old == n || old != nil && sameNode(old, n) {
		return old.Name
	}
	row := *n
	row.CreateIndex, row.ModifyIndex = t.idx, t.idx
	if old != nil {
		row.CreateIndex, row.Forgotten = old.CreateIndex, old.Forgotten
	}
	t.watchNode(old, &row)
	t.putNode(t.idx, old, &row)
	if old != nil && old.Name != row.Name {
		t.respell(&row)
	}
	return row.Name
}

// sameNode compares what a registration can set.
func sameNode(a, b *berth.Node) bool {
	return a.Name == b.Name && a.ID == b.ID && a.Address == b.Address && a.Datacenter == b.Datacenter &&
		maps.Equal(a.TaggedAddresses, b.TaggedAddresses) && maps.Equal(a.Meta, b.Meta)
}

// respell changes upper and lower case of a node's name in all rows on the node.
func (t command) respell(n *berth.Node) {
	for s := range each[berth.ServiceInstance](t.db, nil, tableServices, nodeKey(n.Name)) {
		row := *s
		row.Node, row.ModifyIndex = n.Name, t.idx
		t.putInstance(t.idx, s, &row)
	}
	for c := range each[berth.Check](t.db, nil, tableChecks, nodeKey(n.Name)) {
		row := *c
		row.Node, row.ModifyIndex = n.Name, t.idx
		t.putCheck(t.idx, c, &row)
	}
}

// putNode stores row in the place of old, nil for none, and raises the indexes that depend on it.
func (t *rows) putNode(idx uint64, old, row *berth.Node) {
	if old == nil {
		t.g.NodeCount++
		t.raise(&t.g.Usage, idx)
	}
	t.insert(tableNodes, nodeKey(row.Name), row)
	t.pending.Deltas = append(t.pending.Deltas, Delta{Node: row})
	t.raise(&t.g.Nodes, idx)
	t.touchServicesOf(idx, row.Name)
	t.changedOn(max(idx, row.ModifyIndex), row.Name)
}

// deleteNode deletes a node with all that is on it.
func (t command) deleteNode(n *berth.Node) {
	t.watchNode(n, nil)
	t.endSessions(sessionsByNode, nodeKey(n.Name))
	for s := range each[berth.ServiceInstance](t.db, nil, tableServices, nodeKey(n.Name)) {
		t.deleteInstance(s)
	}
	for c := range each[berth.Check](t.db, nil, tableChecks, nodeKey(n.Name)) {
		t.deleteCheck(c)
	}
	for c := range each[berth.NodeCoordinate](t.db, nil, tableCoordinates, nodeKey(n.Name)) {
		t.remove(tableCoordinates, instanceKey(c.Node, c.Segment))
		t.raise(&t.g.Coordinates, t.idx)
	}
	t.dropNode(t.idx, n)
}

// dropNode removes only the row of the node.
func (t *rows) dropNode(idx uint64, n *berth.Node) {
	t.remove(tableNodes, nodeKey(n.Name))
	t.remove(tableNodeChanges, nodeKey(n.Name))
	t.pending.Deltas = append(t.pending.Deltas, Delta{Deleted: true, Node: &berth.Node{Name: n.Name}})
	t.g.NodeCount--
	t.raise(&t.g.Nodes, idx)
	t.raise(&t.g.Usage, idx)
	t.raise(&t.g.NodeExtinction, idx)
	t.removals[fold(n.Name)] = 0
	delete(t.nodeTouched, fold(n.Name))
}

// Coordinates sets the network coordinates of nodes. Those of unknown nodes are dropped.
func (t *Tx) Coordinates(idx uint64, updates []berth.NodeCoordinate) {
	for _, u := range updates {
		t.began(idx)
		n := t.node(u.Node)
		if n == nil || u.Coord == nil || berth.ValidateNames("segment", u.Segment) != nil {
			continue
		}
		old := lookup[berth.NodeCoordinate](&t.rows, tableCoordinates, instanceKey(u.Node, u.Segment))
		if old != nil && sameCoordinate(old.Coord, u.Coord) {
			continue
		}
		t.putCoordinate(idx, &berth.NodeCoordinate{Node: n.Name, Segment: u.Segment, Coord: u.Coord})
	}
}

func (t *rows) putCoordinate(idx uint64, row *berth.NodeCoordinate) {
	t.insert(tableCoordinates, instanceKey(row.Node, row.Segment), row)
	t.raise(&t.g.Coordinates, idx)
}

func sameCoordinate(a, b *berth.Coordinate) bool {
	return a.Error == b.Error && a.Adjustment == b.Adjustment && a.Height == b.Height && slices.Equal(a.Vec, b.Vec)
}
