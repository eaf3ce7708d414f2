package txnapi

import (
	"cmp"
	"errors"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// judgeTxn judges all operations of a transaction before any of them runs. Reads are always allowed: what the token may not see
// is left out of the results.
func (h *Handlers) judgeTxn(c *web.Call, ops []berth.TxnOp) ([]*berth.TxnError, error) {
	var refused []*berth.TxnError
	for i := range ops {
		err := h.mayRun(c, ops, i)
		if errors.Is(err, berth.ErrPermissionDenied) {
			refused = append(refused, &berth.TxnError{OpIndex: i, What: err.Error()})
		} else if err != nil {
			return nil, err
		}
	}
	return refused, nil
}

func (h *Handlers) mayRun(c *web.Call, ops []berth.TxnOp, i int) error {
	switch op := &ops[i]; {
	case c.Rights.Off:
		return nil
	case op.KV != nil:
		return mayRunKV(c, op.KV)
	case op.Node != nil && op.Node.Verb != berth.KVGet:
		if err := h.cfg.Rules.MayTakeID(c, op.Node.Node.ID, op.Node.Node.Name); err != nil {
			return err
		}
		return c.May(acl.Node, acl.Write, op.Node.Node.Name)
	case op.Service != nil && op.Service.Verb != berth.KVGet:
		return h.mayRunService(c, op.Service)
	case op.Check != nil && op.Check.Verb != berth.KVGet:
		return h.mayRunCheck(c, &op.Check.Check, ops[:i])
	case op.Session != nil:
		s, _, err := h.cfg.Store.Session(c.Ctx, op.Session.Session.ID, berth.QueryOptions{})
		if err != nil {
			return err
		}
		if s == nil { // no node's right is enough, or everybody could fill the log with such transactions
			s = &berth.Session{}
		}
		return c.May(acl.Session, acl.Write, s.Node)
	}
	return nil
}

func mayRunKV(c *web.Call, op *berth.KVOp) error {
	switch op.Verb {
	case berth.KVGet, berth.KVGetOrEmpty, berth.KVGetTree:
		return nil
	case berth.KVCheckIndex, berth.KVCheckSession:
		return c.May(acl.Key, acl.Read, op.Entry.Key)
	}
	return model.MayWriteKeys(c, op.Entry.Key, op.Verb == berth.KVDeleteTree)
}

// mayRunService judges by the name that an instance gets, and by the one that it has in the catalog.
func (h *Handlers) mayRunService(c *web.Call, op *berth.TxnServiceOp) error {
	have, err := h.cfg.Rules.Entries(c, op.Node, &op.Service)
	if err != nil {
		return err
	}
	s := &op.Service
	if old := model.InstanceOf(have, cmp.Or(s.ID, s.Name)); old != nil && old.Name != s.Name {
		if err := c.May(acl.Service, acl.Write, old.Name); err != nil || s.Name == "" { // a deletion needs no name
			return err
		}
	}
	return c.May(acl.Service, acl.Write, s.Name)
}

// mayRunCheck also knows the instances that earlier operations of the transaction register.
func (h *Handlers) mayRunCheck(c *web.Call, k *berth.Check, earlier []berth.TxnOp) error {
	have, err := h.cfg.Rules.Entries(c, k.Node, nil, k)
	if err != nil {
		return err
	}
	r := &berth.Registration{Node: k.Node}
	for _, op := range earlier {
		if s := op.Service; s != nil && s.Verb != berth.KVGet && model.SameID(s.Node, k.Node) && model.SameID(cmp.Or(s.Service.ID, s.Service.Name), k.ServiceID) {
			r.Service = &berth.ServiceInstance{ID: k.ServiceID, Name: s.Service.Name}
		}
	}
	return model.MayRegisterCheck(c, r, have, k)
}

// readsResult tells whether the token may see one result of a transaction.
func readsResult(c *web.Call, r *berth.TxnResult) bool {
	switch {
	case r.KV != nil:
		return c.Reads(acl.Key, r.KV.Key)
	case r.Node != nil:
		return c.Reads(acl.Node, r.Node.Name)
	case r.Service != nil:
		return c.ReadsOn(r.Service.Node, r.Service.Name)
	case r.Check != nil:
		return c.ReadsOn(r.Check.Node, r.Check.ServiceName)
	}
	return true
}

func authorizeTxnOp(c *web.Call, op *berth.TxnOp, writes bool) error {
	verb := web.VerbRead
	if writes {
		verb = web.VerbWrite
	}
	switch {
	case op.KV != nil:
		return c.AskAuthorizer("key", verb, op.KV.Entry.Key)
	case op.Node != nil:
		return c.AskAuthorizer("node", verb, op.Node.Node.Name)
	case op.Service != nil:
		return c.AskAuthorizer("service", verb, op.Service.Service.Name)
	case op.Check != nil:
		return c.AskAuthorizer("node", verb, op.Check.Check.Node)
	}
	return c.AskAuthorizer("session", verb, op.Session.Session.Node)
}
