package state

import (
	"maps"
	"slices"

	"berth"
)

// Tx is a write to the store: any number of commands from consecutive log entries, which readers see together
// after Commit. It is for the goroutine that applies the log; there is one Tx at a time (Begin waits for the
// previous one).
//
// The outcome of a command must not depend on which commands share a Tx: that differs between servers.
type Tx struct {
	rows
	s       *Store
	was     globals // g at the last flush
	changed map[berth.Change]bool
	flushed int    // length of pending.Deltas at the last flush
	ops     int    // since the last flush
	last    uint64 // index of the last operation

	// What the present operation changes, for the history; see watch.
	watched  map[slot]int
	subjects []subject
}

// command is one command that is applied in a Tx, at the raft index idx. now is the leader's wall clock in Unix
// nanoseconds.
type command struct {
	*Tx
	idx uint64
	now int64
}

// rows stores and removes single rows, and raises the indexes that depend on them.
type rows struct {
	db      *tables
	overlay bool // see Store.Overlay

	g        globals
	gDirty   bool
	services map[string]*touchedService // by lower-cased name
	removals map[string]uint64          // node -> index of the last removal from it, 0 when the node was removed

	// nodeTouched has the nodes whose row or own checks changed. That changes all services on them, which
	// complete works out once per node.
	nodeTouched map[string]uint64

	replaced [][2]*berth.ServiceInstance // rows with further DNS names: the old one and the new one, nil for none

	queries []*preparedQuery // the old and new rows of those that changed

	history  []*berth.HistoryEntry // see the type history
	recorded bool                  // history has new entries

	pending Commit // for onCommit
}

// opsPerFlush bounds how many replaced rows a Tx keeps in memory.
const opsPerFlush = 400

// Begin starts a Tx.
func (s *Store) Begin() *Tx {
	s.writing.Lock()
	t := &Tx{s: s, changed: make(map[berth.Change]bool), watched: make(map[slot]int)}
	t.reset()
	return t
}

func (t *Tx) reset() {
	t.rows = rows{
		db: &tables{t.s.Read().db.trees, &t.s.writer}, g: *t.s.Read().globals(nil), pending: t.pending,
		services: make(map[string]*touchedService),
		removals: make(map[string]uint64), nodeTouched: make(map[string]uint64), history: t.s.Read().history(nil),
	}
	t.was, t.ops = t.g, 0
}

// Commit makes everything visible as the state at index and calls the store's onCommit.
func (t *Tx) Commit(index uint64) {
	t.complete()
	t.pending.Index = index
	r := t.read()
	for _, c := range t.pending.Changes {
		if c.Service != "" {
			r.serviceRow(nil, c.Service).prepare(r)
		}
	}
	t.s.show(t.db, index)
	t.s.whole.Store(t.s.Read())
	if t.s.onCommit != nil {
		t.s.onCommit(t.pending)
	}
	t.wakeReaders()
	t.s.writing.Unlock()
}

// wakeReaders ends the waits of readers for what has changed.
func (t *Tx) wakeReaders() {
	t.s.writer.Notify()
	if t.recorded && t.was.History != nil {
		close(t.was.History.next)
	}
}

// flush makes the changes so far visible without raising the store's index.
func (t *Tx) flush() {
	t.complete()
	t.s.show(t.db, t.s.Index())
	t.wakeReaders()
	t.reset()
}

// began must be called before each operation, with the index of its command. It flushes only
// between commands: readers must not see two states under one index.
func (t *Tx) began(idx uint64) {
	if t.ops++; t.ops > opsPerFlush && idx != t.last {
		t.flush()
	}
	t.last = idx
}

// discard drops all changes since the last flush.
func (t *Tx) discard() {
	t.s.writer.Discard()
	t.pending.Deltas = t.pending.Deltas[:t.flushed]
	t.reset()
}

// complete writes the indexes that follow from the changed rows, and lists what changed.
func (t *Tx) complete() {
	t.touchServicesOfNodes()
	for _, name := range slices.Sorted(maps.Keys(t.services)) {
		t.writeServiceRow(name, t.services[name])
		t.change(berth.Change{Service: name})
	}
	for name, index := range t.removals {
		t.writeNodeRow(name, index)
	}
	if slices.ContainsFunc(t.pending.Deltas[t.flushed:], func(d Delta) bool { return d.forACL() }) {
		t.change(berth.Change{ACL: true})
		t.insert(tableSignals, joinKey(signalACL), &signal{})
	}
	t.completeQueries()
	if t.recorded {
		t.g.History, t.gDirty = &history{t.history, make(chan struct{})}, true
	}
	if t.gDirty {
		g := t.g
		t.insert(tableGlobals, globalsKey(), &g)
		if g.Usage != t.was.Usage {
			t.insert(tableSignals, joinKey(signalUsage), &signal{})
		}
	}
	for _, d := range t.pending.Deltas[t.flushed:] {
		switch {
		case d.Node != nil:
			t.change(berth.Change{Node: fold(d.Node.Name)})
		case d.Check != nil && d.Check.CheckID == berth.NodeHealthCheckID:
			t.change(berth.Change{Node: fold(d.Check.Node)})
		case d.forACL():
			t.change(berth.Change{ACLObject: d.aclObject()})
		}
	}
	for _, host := range t.s.names.update(t.replaced) {
		t.change(berth.Change{Host: host})
	}
	t.flushed = len(t.pending.Deltas)
}

// touchServicesOfNodes does what touchServicesOf has put off.
func (t *rows) touchServicesOfNodes() {
	for node, idx := range t.nodeTouched {
		for s := range each[berth.ServiceInstance](t.db, nil, tableServices, nodeKey(node)) {
			t.touchInstance(idx, s, 0)
		}
	}
	clear(t.nodeTouched)
}

func (t *Tx) change(c berth.Change) {
	if !t.changed[c] {
		t.changed[c] = true
		t.pending.Changes = append(t.pending.Changes, c)
	}
}

func (t *rows) writeServiceRow(name string, touched *touchedService) {
	old := lookup[serviceRow](t, tableServiceIndex, joinKey(name))
	if touched.instances == 0 {
		if old != nil {
			t.remove(tableServiceIndex, joinKey(name))
		}
		return
	}
	row := &serviceRow{key: name, Index: touched.index, instances: touched.instances}
	if old != nil {
		row.inherit(old, touched.dirty, t.overlay)
		if !touched.tags {
			row.tags.Store(old.tags.Load())
		}
	}
	t.insert(tableServiceIndex, joinKey(name), row)
}

func (t *rows) writeNodeRow(name string, index uint64) {
	old := lookup[nodeRow](t, tableNodeIndex, joinKey(name))
	switch {
	case index > 0:
		if old != nil {
			index = max(index, old.Index)
		}
		t.insert(tableNodeIndex, joinKey(name), &nodeRow{key: name, Index: index})
	case old != nil:
		t.remove(tableNodeIndex, joinKey(name))
	}
}

// touchInstance is touchService for a change of one instance or its checks.
func (t *rows) touchInstance(idx uint64, s *berth.ServiceInstance, n int) *touchedService {
	touched := t.touchService(idx, s.Name, n)
	touched.dirty[slot{fold(s.Node), fold(s.ID)}] = true
	return touched
}

// touchService raises the index of a service name and changes its number of instances by n.
func (t *rows) touchService(idx uint64, name string, n int) *touchedService {
	k := fold(name)
	s := t.services[k]
	if s == nil {
		s = &touchedService{dirty: dirt{}}
		if row := lookup[serviceRow](t, tableServiceIndex, joinKey(k)); row != nil {
			s.index, s.instances = row.Index, row.instances
		}
		t.services[k] = s
	}
	was := s.instances
	s.index = max(s.index, idx)
	s.instances += n
	if (was == 0) != (s.instances == 0) {
		t.g.ServiceCount += n
		t.gDirty = true
		if n < 0 {
			t.raise(&t.g.ServiceExtinction, idx)
		}
	}
	return s
}

// touchTags is called when the set of service names and tags changes.
func (t *rows) touchTags(idx uint64, s *touchedService) {
	s.tags = true
	t.raise(&t.g.ServiceNames, idx)
}

// removedFrom is called after the removal of an instance or a check from a node.
func (t *rows) removedFrom(idx uint64, node string) {
	k := fold(node)
	t.removals[k] = max(t.removals[k], idx)
	t.changedOn(idx, node)
}

// changedOn is called after each change of a node, or of an instance or a check on it.
func (t *rows) changedOn(idx uint64, node string) {
	k := nodeKey(node)
	if last := lookup[nodeChange](t, tableNodeChanges, k); last == nil || last.index < idx {
		t.insert(tableNodeChanges, k, &nodeChange{idx})
	}
}

// touchServicesOf raises the index of all services with an instance on a node.
func (t *rows) touchServicesOf(idx uint64, node string) {
	k := fold(node)
	t.nodeTouched[k] = max(t.nodeTouched[k], idx)
}

// raise sets an index in t.g to idx unless it is larger already.
func (t *rows) raise(index *uint64, idx uint64) {
	*index = max(*index, idx)
	t.gDirty = true
}
