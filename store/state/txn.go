package state

import (
	"errors"
	"fmt"
	"strings"

	"berth"
)

// Txn applies all ops, in order, or none of them; later ops see what earlier ones did. The
// response has an error for each op that failed. now is the leader's wall clock in Unix
// nanoseconds, and by the accessor of the token that asked.
func (t *Tx) Txn(idx uint64, now int64, by string, ops []berth.TxnOp) berth.TxnResponse {
	t.flush() // earlier commands stay when this one fails
	x := txnRun{t: command{t, idx, now}, r: t.read()}
	res := x.run(ops)
	x.t.record(berth.Origin{Cause: berth.CauseAPI, By: by})
	if res.Errors != nil {
		t.discard()
	}
	return res
}

// TxnRead runs ops that only read; others fail.
func (r *Reader) TxnRead(ops []berth.TxnOp) berth.TxnResponse {
	x := txnRun{r: r}
	return x.run(ops)
}

var (
	errTxnWrites  = errors.New("operation writes: send it in a transaction that is not read-only")
	errTxnEmptyOp = errors.New("transaction operation is empty; set one of KV, Node, Service, Check or Session")
)

// txnRun is one run of a transaction; t.Tx is nil for one that only reads.
type txnRun struct {
	t       command
	r       *Reader
	results []*berth.TxnResult
}

func (x *txnRun) run(ops []berth.TxnOp) (res berth.TxnResponse) {
	for i := range ops {
		err := errTxnWrites
		if x.t.Tx != nil || reads(&ops[i]) {
			err = x.op(&ops[i])
		}
		if err != nil {
			res.Errors = append(res.Errors, &berth.TxnError{OpIndex: i, What: err.Error()})
		}
	}
	if res.Errors == nil {
		res.Results = x.results
	}
	return res
}

func reads(op *berth.TxnOp) bool {
	switch {
	case op.KV != nil:
		return kvReads(op.KV.Verb)
	case op.Node != nil:
		return op.Node.Verb == berth.KVGet
	case op.Service != nil:
		return op.Service.Verb == berth.KVGet
	case op.Check != nil:
		return op.Check.Verb == berth.KVGet
	}
	return false
}

func (x *txnRun) op(op *berth.TxnOp) error {
	switch {
	case op.KV != nil:
		return x.kv(op.KV)
	case op.Node != nil:
		return x.node(op.Node)
	case op.Service != nil:
		return x.service(op.Service)
	case op.Check != nil:
		return x.check(op.Check)
	case op.Session != nil:
		return x.session(op.Session)
	}
	return errTxnEmptyOp
}

func kvReads(verb string) bool {
	switch verb {
	case berth.KVGet, berth.KVGetOrEmpty, berth.KVGetTree, berth.KVCheckSession, berth.KVCheckIndex, berth.KVCheckNotExists:
		return true
	}
	return false
}

func (x *txnRun) kv(op *berth.KVOp) error {
	if kvReads(op.Verb) {
		return x.kvRead(op)
	}
	ok, e, err := x.t.kvOp(op)
	if err != nil {
		return err
	}
	k := op.Entry.Key
	if ok {
		if e != nil {
			x.kvResult(e, false)
		}
		return nil
	}
	switch op.Verb {
	case berth.KVCAS:
		return fmt.Errorf("failed to set key %q, index is stale", k)
	case berth.KVDeleteCAS:
		return fmt.Errorf("failed to delete key %q, index is stale", k)
	case berth.KVUnlock:
		return fmt.Errorf("failed to unlock key %q, lock isn't held, or is held by another session", k)
	}
	if e != nil && e.Session != "" {
		return fmt.Errorf("failed to lock key %q, lock is already held", k)
	}
	return fmt.Errorf("failed to lock key %q due to lock delay", k)
}

func (x *txnRun) kvRead(op *berth.KVOp) error {
	k := op.Entry.Key
	if op.Verb == berth.KVGetTree {
		_, entries := x.r.KVList(nil, k)
		for _, e := range entries {
			x.kvResult(e, true)
		}
		return nil
	}
	_, e := x.r.KVGet(nil, k)
	switch {
	case op.Verb == berth.KVCheckNotExists:
		if e != nil {
			return fmt.Errorf("key %q exists", k)
		}
		return nil
	case op.Verb == berth.KVGetOrEmpty && e == nil:
		e = &berth.KVEntry{Key: k}
	case e == nil:
		return fmt.Errorf("key %q doesn't exist", k)
	}
	switch op.Verb {
	case berth.KVCheckSession:
		if !strings.EqualFold(e.Session, op.Entry.Session) {
			return fmt.Errorf("failed session check for key %q, current session %q != %q", k, e.Session, op.Entry.Session)
		}
	case berth.KVCheckIndex:
		if e.ModifyIndex != op.Entry.ModifyIndex {
			return fmt.Errorf("failed index check for key %q, current modify index %d != %d", k, e.ModifyIndex, op.Entry.ModifyIndex)
		}
	}
	x.kvResult(e, op.Verb == berth.KVGet || op.Verb == berth.KVGetOrEmpty)
	return nil
}

func (x *txnRun) kvResult(e *berth.KVEntry, withValue bool) {
	if !withValue {
		c := *e
		c.Value = nil
		e = &c
	}
	x.results = append(x.results, &berth.TxnResult{KV: e})
}

func (x *txnRun) session(op *berth.TxnSessionOp) error {
	if op.Verb != berth.KVDelete {
		return fmt.Errorf("unknown Session operation: %s", op.Verb)
	}
	if s := x.t.session(op.Session.ID); s != nil {
		x.t.endSession(s)
	}
	return nil
}

// rowOp is an operation on a node, an instance or a check.
type rowOp struct {
	verb   string
	kind   string           // "Node", "Service" or "Check"
	name   string           // of the row, for errors
	old    *berth.TxnResult // the row, nil when there is none
	have   uint64           // its index, 0 when there is none
	want   uint64           // the index that the client compares with; 0: there must be no row
	set    func() error
	remove func()
}

func (x *txnRun) row(op rowOp) error {
	switch op.verb {
	case berth.KVGet:
		if op.old == nil {
			return fmt.Errorf("%s doesn't exist", op.name)
		}
		x.results = append(x.results, op.old)
		return nil
	case berth.KVCAS:
		if op.have != op.want {
			return fmt.Errorf("failed to set %s, index is stale", op.name)
		}
		return op.set()
	case berth.KVSet:
		return op.set()
	case berth.KVDeleteCAS:
		if op.old == nil || op.have != op.want {
			return fmt.Errorf("failed to delete %s, index is stale", op.name)
		}
		op.remove()
		return nil
	case berth.KVDelete:
		if op.old != nil {
			op.remove()
		}
		return nil
	}
	return fmt.Errorf("unknown %s operation: %s", op.kind, op.verb)
}

func (x *txnRun) node(op *berth.TxnNodeOp) error {
	n := &op.Node
	_, old := x.r.Node(nil, n.Name)
	if n.ID != "" {
		old = first[berth.Node](x.r.db, nodesByUUID, uuidKey(n.ID))
	}
	row := rowOp{verb: op.Verb, kind: "Node", name: fmt.Sprintf("node %q", n.Name), want: n.ModifyIndex}
	if old != nil {
		row.old, row.have = &berth.TxnResult{Node: old}, old.ModifyIndex
	}
	row.set = func() error { return x.setNode(n) }
	row.remove = func() { x.t.deleteNode(old) }
	return x.row(row)
}

func (x *txnRun) setNode(n *berth.Node) error {
	r := &berth.Registration{
		ID: n.ID, Node: n.Name, Address: n.Address, Datacenter: n.Datacenter,
		TaggedAddresses: n.TaggedAddresses, NodeMeta: n.Meta,
		SkipNodeUpdate: true, // clients may set nodes without an address here
	}
	if err := r.Validate(); err != nil {
		return err
	}
	row, err := x.t.prepareNode(registeredNode(r))
	if err != nil {
		return err
	}
	name := x.t.applyNode(row)
	x.results = append(x.results, &berth.TxnResult{Node: x.t.node(name)})
	return nil
}

func (x *txnRun) service(op *berth.TxnServiceOp) error {
	s := &op.Service
	id := instanceID(s)
	old := x.r.Instance(op.Node, id)
	row := rowOp{verb: op.Verb, kind: "Service", name: fmt.Sprintf("service %q on node %q", id, op.Node), want: s.ModifyIndex}
	if old != nil {
		row.old, row.have = &berth.TxnResult{Service: old}, old.ModifyIndex
	}
	row.set = func() error { return x.setService(op.Node, s) }
	row.remove = func() {
		x.t.deleteInstance(old)
		x.t.forgetInstance(old)
	}
	return x.row(row)
}

func (x *txnRun) setService(node string, s *berth.ServiceInstance) error {
	n := x.t.node(node)
	if n == nil {
		return errNoNode
	}
	if err := (&berth.Registration{Node: n.Name, SkipNodeUpdate: true, Service: s}).Validate(); err != nil {
		return err
	}
	row := x.t.applyInstance(n.Name, s)
	x.results = append(x.results, &berth.TxnResult{Service: row})
	return nil
}

func (x *txnRun) check(op *berth.TxnCheckOp) error {
	c := &op.Check
	id := checkID(c)
	old := x.r.Check(c.Node, id)
	row := rowOp{verb: op.Verb, kind: "Check", name: fmt.Sprintf("check %q on node %q", id, c.Node), want: c.ModifyIndex}
	if old != nil {
		row.old, row.have = &berth.TxnResult{Check: old}, old.ModifyIndex
	}
	row.set = func() error { return x.setCheck(c) }
	row.remove = func() {
		x.t.deleteCheck(old)
		x.t.forgetCheck(old)
	}
	return x.row(row)
}

func (x *txnRun) setCheck(c *berth.Check) error {
	n := x.t.node(c.Node)
	if n == nil {
		return errNoNode
	}
	if err := (&berth.Registration{Node: n.Name, SkipNodeUpdate: true, Check: c}).Validate(); err != nil {
		return err
	}
	if err := x.t.knownServices(n, nil, []*berth.Check{c}); err != nil {
		return err
	}
	row := x.t.applyCheck(n.Name, c)
	x.results = append(x.results, &berth.TxnResult{Check: row})
	return nil
}
