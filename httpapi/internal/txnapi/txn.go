package txnapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/apitypes"
	"berth/internal/limits"
)

// maxTxnOps is how many operations one transaction may have.
const maxTxnOps = 128

// txnOpBody is an operation as clients send it.
type txnOpBody struct {
	KV   *apitypes.TxnKVOp
	Node *struct {
		Verb string
		Node nodeBody
	}
	Service *struct {
		Verb    string
		Node    string
		Service model.InstanceBody
	}
	Check *struct {
		Verb  string
		Check model.CatalogCheckBody
	}
	Session *berth.TxnSessionOp
}

type nodeBody struct {
	berth.Node
	PeerName string
	Locality *struct{}
}

// op returns the operation, and whether it writes.
func (b *txnOpBody) op() (op berth.TxnOp, writes bool, err error) {
	if n := b.members(); n > 1 {
		return op, false, fmt.Errorf("operation has %d of KV, Node, Service, Check and Session; send each as an operation of its own", n)
	}
	switch {
	case b.KV != nil:
		op.KV = &berth.KVOp{Verb: b.KV.Verb, Entry: berth.KVEntry{Key: b.KV.Key, Value: b.KV.Value, Flags: b.KV.Flags,
			Session: b.KV.Session, ModifyIndex: b.KV.Index}}
		return op, txnWrites(b.KV.Verb), nil
	case b.Node != nil:
		op.Node = &berth.TxnNodeOp{Verb: b.Node.Verb, Node: b.Node.Node.Node}
		return op, txnWrites(b.Node.Verb), nil
	case b.Service != nil:
		if w := b.Service.Service.Weights; w != nil && *w == (berth.Weights{}) {
			b.Service.Service.Weights = nil // clients send zeros when they have no weights
		}
		if err := b.Service.Service.Validate(); err != nil {
			return op, false, err
		}
		op.Service = &berth.TxnServiceOp{Verb: b.Service.Verb, Node: b.Service.Node, Service: *b.Service.Service.ToInstance()}
		return op, txnWrites(b.Service.Verb), nil
	case b.Check != nil:
		op.Check = &berth.TxnCheckOp{Verb: b.Check.Verb, Check: *b.Check.Check.ToCheck()}
		return op, txnWrites(b.Check.Verb), nil
	case b.Session != nil:
		op.Session = b.Session
		return op, true, nil
	}
	return op, false, errors.New("operation has none of KV, Node, Service, Check and Session")
}

// members counts the members that are set. Only one is allowed.
func (b *txnOpBody) members() (n int) {
	for _, set := range []bool{b.KV != nil, b.Node != nil, b.Service != nil, b.Check != nil, b.Session != nil} {
		if set {
			n++
		}
	}
	return n
}

// txnWrites tells whether a verb writes. badVerb refuses unknown ones later.
func txnWrites(verb string) bool {
	switch verb {
	case berth.KVSet, berth.KVDelete, berth.KVDeleteCAS, berth.KVDeleteTree, berth.KVCAS, berth.KVLock, berth.KVUnlock:
		return true
	}
	return false
}

// stores reports whether an operation stores what it has. The others may name what was stored
// before there were limits.
func stores(op *berth.TxnOp) bool {
	verb := ""
	switch {
	case op.KV != nil:
		verb = op.KV.Verb
	case op.Node != nil:
		verb = op.Node.Verb
	case op.Service != nil:
		verb = op.Service.Verb
	case op.Check != nil:
		verb = op.Check.Verb
	}
	return verb == berth.KVSet || verb == berth.KVCAS || verb == berth.KVLock
}

// badVerb returns an error text for an unknown verb, or "".
func badVerb(op *berth.TxnOp) string {
	var what, verb string
	switch {
	case op.KV != nil:
		switch op.KV.Verb {
		case berth.KVSet, berth.KVDelete, berth.KVDeleteCAS, berth.KVDeleteTree, berth.KVCAS, berth.KVLock, berth.KVUnlock, berth.KVGet,
			berth.KVGetOrEmpty, berth.KVGetTree, berth.KVCheckSession, berth.KVCheckIndex, berth.KVCheckNotExists:
			return ""
		}
		return "unknown KV operation: " + op.KV.Verb
	case op.Node != nil:
		what, verb = "Node", op.Node.Verb
	case op.Service != nil:
		what, verb = "Service", op.Service.Verb
	case op.Check != nil:
		what, verb = "Check", op.Check.Verb
	case op.Session != nil:
		if op.Session.Verb == berth.KVDelete {
			return ""
		}
		return fmt.Sprintf("unknown Session operation %q", op.Session.Verb)
	}
	switch verb {
	case berth.KVGet, berth.KVSet, berth.KVCAS, berth.KVDelete, berth.KVDeleteCAS:
		return ""
	}
	return fmt.Sprintf("unknown %s operation %q", what, verb)
}

// txn is a transaction that Prepare has read.
type txn struct {
	ops   []berth.TxnOp
	write bool
}

// Prepare reads the operations, because a transaction that only reads is placed like a read.
func (h *Handlers) Prepare(c *web.Call, to *berth.Route) error {
	raw, err := c.Body()
	if err != nil {
		return err
	}
	c.SetBody(raw)
	var bodies []txnOpBody
	if err := c.DecodeJSON(raw, &bodies, web.DecodeStrict); err != nil {
		return berth.Invalid("Failed to parse body: " + err.Error())
	}
	if len(bodies) > maxTxnOps {
		return web.StatusError(http.StatusRequestEntityTooLarge, fmt.Sprintf("Transaction contains too many operations (%d > %d)", len(bodies), maxTxnOps))
	}
	t := &txn{ops: make([]berth.TxnOp, len(bodies))}
	for i := range bodies {
		if s := bodies[i].Service; s != nil {
			if err := h.cfg.Rules.SetDefaultPort(c, &s.Service.Port, s.Service.Ports); err != nil {
				return berth.Invalid(fmt.Sprintf("Failed to parse body: operation %d: %v", i, err))
			}
		}
		op, writes, err := bodies[i].op()
		if op.Node != nil && op.Node.Node.Datacenter == "" {
			op.Node.Node.Datacenter = h.cfg.Datacenter
		}
		if err == nil && stores(&op) {
			err = limits.Check(&op)
		}
		if err != nil {
			return berth.Invalid(fmt.Sprintf("Failed to parse body: operation %d: %v", i, err))
		}
		if limit := h.cfg.KVMaxValueSize; op.KV != nil && int64(len(op.KV.Entry.Value)) > limit {
			return web.StatusError(http.StatusRequestEntityTooLarge,
				fmt.Sprintf("Value for key %q is too large (%d > %d bytes)", op.KV.Entry.Key, len(op.KV.Entry.Value), limit))
		}
		if err := authorizeTxnOp(c, &op, writes); err != nil {
			return err
		}
		t.ops[i] = op
		t.write = t.write || writes
	}
	c.Prepared = t
	if t.write {
		return nil
	}
	if err := c.ParseConsistency(); err != nil {
		return err
	}
	to.Stale = c.Opts.Consistency == berth.ConsistencyStale
	to.Leader, to.MaxStale, to.Servers = !to.Stale, c.MaxStale, to.Stale
	return nil
}

// txnAnswer is the answer to a transaction. QueryMeta is set when it only reads.
type txnAnswer struct {
	Results []*txnResult
	Errors  []*berth.TxnError
	*apitypes.QueryMeta
}

type txnResult struct {
	KV      *berth.KVEntry        `json:",omitempty"`
	Node    *apitypes.Node        `json:",omitempty"`
	Service *apitypes.NodeService `json:",omitempty"`
	Check   *berth.Check          `json:",omitempty"`
}

// Apply answers PUT /v1/txn.
func (h *Handlers) Apply(c *web.Call) (any, error) {
	t := c.Prepared.(*txn)
	var response berth.TxnResponse
	var meta berth.QueryMeta
	var err error
	for i := range t.ops {
		if what := badVerb(&t.ops[i]); what != "" {
			response.Errors = append(response.Errors, &berth.TxnError{OpIndex: i, What: what})
		}
	}
	if len(response.Errors) == 0 {
		if response.Errors, err = h.judgeTxn(c, t.ops); err != nil {
			return nil, err
		}
	}
	if len(response.Errors) == 0 {
		if err := cmp.Or(h.limitTrees(c, t.ops), h.limitTxnInstances(c, t.ops)); err != nil {
			return nil, err
		}
	}
	switch {
	case len(response.Errors) > 0:
	case t.write:
		response, err = h.cfg.Store.Txn(c.Ctx, t.ops)
	default:
		response, meta, err = h.cfg.Store.TxnRead(c.Ctx, t.ops, c.Opts)
	}
	if err != nil {
		return nil, err
	}
	response.Results = web.Visible(c, response.Results, func(r *berth.TxnResult) bool { return readsResult(c, r) })
	answer := newTxnAnswer(response)
	if !t.write {
		web.SetContact(c.Writer.Header(), meta)
		answer.QueryMeta = c.QueryMeta(meta, "")
	}
	delete(c.Writer.Header(), web.HeaderFiltered) // the answer itself says so
	status := http.StatusOK
	if len(response.Errors) > 0 {
		status = http.StatusConflict
	}
	return &web.Reply{Status: status, Value: web.InPieces{Value: answer}}, nil
}

func newTxnAnswer(r berth.TxnResponse) *txnAnswer {
	if len(r.Errors) > 0 {
		return &txnAnswer{Errors: r.Errors}
	}
	a := &txnAnswer{Results: make([]*txnResult, len(r.Results))}
	for i, v := range r.Results {
		out := &txnResult{KV: v.KV, Node: model.NewNode(v.Node)}
		if v.Service != nil {
			out.Service = model.NewNodeService(v.Service)
		}
		out.Check = v.Check // without NewCheck: Consul writes null for missing ServiceTags here
		a.Results[i] = out
	}
	return a
}

// Ops returns the operations that Prepare has read. It returns nil for a request that is no transaction.
func Ops(c *web.Call) []berth.TxnOp {
	if t, ok := c.Prepared.(*txn); ok {
		return t.ops
	}
	return nil
}
