package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/client"
)

// op is an operation of /v1/txn.
type op struct {
	Node    *nodeOp    `json:",omitempty"`
	Service *serviceOp `json:",omitempty"`
	Check   *checkOp   `json:",omitempty"`
}

type nodeOp struct {
	Verb string
	Node nodeRow
}

type serviceOp struct {
	Verb, Node string
	Service    instance
}

type checkOp struct {
	Verb  string
	Check check
}

// errConflict says that a node changed after it was read. The next pass plans again.
var errConflict = errors.New("it was changed at the same time")

// txn runs ops after an operation on their node that compares its index. So nothing is written to
// a node that an agent has taken over since it was read. txn returns the node's new index.
func (c cluster) txn(ctx context.Context, verb string, row nodeRow, ops ...op) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var response struct {
		Results []struct {
			Node    *nodeRow
			Service *instance
		}
	}
	all := append([]op{{Node: &nodeOp{verb, row}}}, ops...)
	err := c.api.Put(ctx, "/v1/txn", nil, all, &response)
	switch status, refused := errors.AsType[*client.StatusError](err); {
	case errors.Is(err, client.ErrStaleIndex):
		err = errConflict
	case refused && status.TxnFailure() != "":
		err = errors.New(status.TxnFailure())
	}
	if err != nil || len(response.Results) == 0 || response.Results[0].Node == nil {
		return row.ModifyIndex, err
	}
	sent := slices.ContainsFunc(ops, func(o op) bool {
		return o.Service != nil && len(o.Service.Service.TaggedAddresses) > 0
	})
	for _, stored := range response.Results { // a change has at most one instance
		if sent && stored.Service != nil && len(stored.Service.TaggedAddresses) == 0 {
			c.dropsAddresses.Store(true)
		}
	}
	return response.Results[0].Node.ModifyIndex, nil
}

// change is one transaction about a node or one of its instances.
type change struct {
	what      string // for messages
	ops       []op
	endpoints []string // that it registers or removes
}

// nodeWrites returns what brings a node's row and its own checks from have to want.
func nodeWrites(have, want *node) (ops []op, needed bool) {
	ops = checkWrites(have.checks, want.checks)
	return ops, len(ops) > 0 || !have.nodeRow.same(want.nodeRow)
}

// instanceWrites has one change for each instance, so that it never appears without its checks,
// and a refused one does not keep the others out.
func (c *catalog) instanceWrites(have, want *node) []change {
	var changes []change
	for _, s := range inOrder(want.instances) {
		old, row := have.instances[fold(s.ID)], *s
		if old == nil {
			old = &instance{}
		} else if !old.isCopy() {
			continue
		}
		ops := append(checkWrites(old.checks, s.checks), checkRemovals(old.checks, s.checks)...)
		if c.dropsAddresses {
			row.TaggedAddresses = nil
		}
		if !old.same(&row) {
			row.ModifyIndex = old.ModifyIndex
			ops = slices.Insert(ops, 0, op{Service: &serviceOp{berth.KVCAS, want.Name, row}})
		}
		if len(ops) > 0 {
			what := fmt.Sprintf("instance %s on node %s", s.ID, want.Name)
			changes = append(changes, change{what, ops, []string{want.endpoint(s)}})
		}
	}
	return changes
}

func checkWrites(have, want map[string]check) (ops []op) {
	for _, c := range inOrder(want) {
		if old, ok := have[fold(c.CheckID)]; !ok || old.isCopy() && !old.matches(c) {
			ops = append(ops, op{Check: &checkOp{berth.KVSet, c}})
		}
	}
	return ops
}

func checkRemovals(have, want map[string]check) (ops []op) {
	for _, c := range inOrder(have) {
		if _, wanted := want[fold(c.CheckID)]; !wanted && c.isCopy() {
			ops = append(ops, op{Check: &checkOp{berth.KVDelete, c}})
		}
	}
	return ops
}

// writer brings the copies in one cluster to what is wanted.
type writer struct {
	cluster
	have *catalog
	want copies

	mu        sync.Mutex // guards the fields below
	rows      map[string]nodeRow
	unwritten map[string]bool // endpoints
	errs      []error
}

// apply writes first and removes afterwards, so an instance that passes from one node to another
// is never missing. It goes on after an error, and returns them all.
func (c cluster) apply(ctx context.Context, have *catalog, want copies) []error {
	w := &writer{cluster: c, have: have, want: want, rows: map[string]nodeRow{}, unwritten: map[string]bool{}}
	eachNode(want, func(n *node) { w.write(ctx, n) })
	eachNode(have.nodes, func(n *node) { w.prune(ctx, n) })
	return w.errs
}

func eachNode(nodes map[string]*node, do func(*node)) {
	var group errgroup.Group
	group.SetLimit(parallel)
	for n := range maps.Values(nodes) {
		group.Go(func() error {
			do(n)
			return nil
		})
	}
	_ = group.Wait()
}

// run sends one change, and keeps row's index current.
func (w *writer) run(ctx context.Context, verb string, row *nodeRow, c change) (ok bool) {
	index, err := w.txn(ctx, verb, *row, c.ops...)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.errs = append(w.errs, fmt.Errorf("write %s to %s: %w", c.what, title(w.name), err))
		for _, endpoint := range c.endpoints {
			w.unwritten[endpoint] = true
		}
		return false
	}
	row.ModifyIndex = index
	w.rows[fold(row.Name)] = *row
	return true
}

func (w *writer) write(ctx context.Context, want *node) {
	have := w.have.nodes[fold(want.Name)]
	if have == nil {
		have = newNode(nodeRow{})
	}
	row := want.nodeRow
	row.ModifyIndex = have.ModifyIndex
	if ops, needed := nodeWrites(have, want); needed {
		c := change{what: "node " + want.Name, ops: ops}
		for _, s := range want.instances {
			c.endpoints = append(c.endpoints, want.endpoint(s))
		}
		if !w.run(ctx, berth.KVCAS, &row, c) {
			return
		}
	}
	for _, c := range w.have.instanceWrites(have, want) {
		w.run(ctx, berth.KVCAS, &row, c)
	}
}

// prune removes the copies on a node that are not wanted. An agent does that itself, and berth's
// would take a removal for the order to drop its own instance of the same ID.
func (w *writer) prune(ctx context.Context, have *node) {
	if have.hasAgent() {
		return
	}
	key := fold(have.Name)
	want, wanted := w.want[key]
	if !wanted {
		want = newNode(nodeRow{})
	}
	row, removals, waiting := w.removals(have, want)
	if !wanted && !waiting && w.have.original(key) == nil {
		w.run(ctx, berth.KVDeleteCAS, &row, change{what: "the removal of node " + have.Name})
		return
	}
	for _, c := range removals {
		waiting = !w.run(ctx, berth.KVCAS, &row, c) || waiting
	}
	// The node's checks go last: a critical one may be all that keeps its instances out of DNS.
	ops := checkRemovals(have.checks, want.checks)
	disown := !wanted && have.isCopy() // somebody has registered more on it
	if disown {
		row.Meta = unmarked(row.Meta)
	}
	if !waiting && (disown || len(ops) > 0) {
		w.run(ctx, berth.KVCAS, &row, change{what: "node " + have.Name, ops: ops})
	}
}

// removals returns the node's present row and the removals of its instances. waiting reports that
// one stays, because its replacement on another node could not be written.
func (w *writer) removals(have, want *node) (row nodeRow, changes []change, waiting bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, s := range have.instances {
		switch {
		case !s.isCopy() || want.instances[id] != nil:
		case w.unwritten[have.endpoint(s)]:
			waiting = true
		default:
			changes = append(changes, change{
				what: fmt.Sprintf("the removal of instance %s on node %s", s.ID, have.Name),
				ops:  []op{{Service: &serviceOp{berth.KVDeleteCAS, have.Name, *s}}},
			})
		}
	}
	row, written := w.rows[fold(have.Name)]
	if !written {
		row = have.nodeRow
	}
	return row, changes, waiting
}

// contains reports whether the cluster has everything of a copy.
func (c *catalog) contains(want *node) bool {
	have := c.nodes[fold(want.Name)]
	if have == nil {
		return false
	}
	_, needed := nodeWrites(have, want)
	return !needed && len(c.instanceWrites(have, want)) == 0
}
