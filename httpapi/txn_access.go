package httpapi

import (
	"cmp"
	"errors"

	"berth"
	"berth/internal/acl"
)

// judgeTxn judges all operations of a transaction before any of them runs. Reads are always allowed: what the token may not see
// is left out of the results.
func judgeTxn(c *call, ops []berth.TxnOp) ([]*berth.TxnError, error) {
	var refused []*berth.TxnError
	for i := range ops {
		err := mayRun(c, ops, i)
		if errors.Is(err, berth.ErrPermissionDenied) {
			refused = append(refused, &berth.TxnError{OpIndex: i, What: err.Error()})
		} else if err != nil {
			return nil, err
		}
	}
	return refused, nil
}

func mayRun(c *call, ops []berth.TxnOp, i int) error {
	switch op := &ops[i]; {
	case c.rights.Off:
		return nil
	case op.KV != nil:
		return mayRunKV(c, op.KV)
	case op.Node != nil && op.Node.Verb != berth.KVGet:
		if err := mayTakeID(c, op.Node.Node.ID, op.Node.Node.Name); err != nil {
			return err
		}
		return c.may(acl.Node, acl.Write, op.Node.Node.Name)
	case op.Service != nil && op.Service.Verb != berth.KVGet:
		return mayRunService(c, op.Service)
	case op.Check != nil && op.Check.Verb != berth.KVGet:
		return mayRunCheck(c, &op.Check.Check, ops[:i])
	case op.Session != nil:
		s, _, err := c.s.cfg.Store.Session(c.ctx, op.Session.Session.ID, berth.QueryOptions{})
		if err != nil {
			return err
		}
		if s == nil { // no node's right is enough, or everybody could fill the log with such transactions
			s = &berth.Session{}
		}
		return c.may(acl.Session, acl.Write, s.Node)
	}
	return nil
}

func mayRunKV(c *call, op *berth.KVOp) error {
	switch op.Verb {
	case berth.KVGet, berth.KVGetOrEmpty, berth.KVGetTree:
		return nil
	case berth.KVCheckIndex, berth.KVCheckSession:
		return c.may(acl.Key, acl.Read, op.Entry.Key)
	}
	return c.mayWriteKeys(op.Entry.Key, op.Verb == berth.KVDeleteTree)
}

// mayRunService judges by the name that an instance gets, and by the one that it has in the catalog.
func mayRunService(c *call, op *berth.TxnServiceOp) error {
	have, err := catalogEntries(c, op.Node, &op.Service)
	if err != nil {
		return err
	}
	s := &op.Service
	if old := instanceOf(have, cmp.Or(s.ID, s.Name)); old != nil && old.Name != s.Name {
		if err := c.may(acl.Service, acl.Write, old.Name); err != nil || s.Name == "" { // a deletion needs no name
			return err
		}
	}
	return c.may(acl.Service, acl.Write, s.Name)
}

// mayRunCheck also knows the instances that earlier operations of the transaction register.
func mayRunCheck(c *call, k *berth.Check, earlier []berth.TxnOp) error {
	have, err := catalogEntries(c, k.Node, nil, k)
	if err != nil {
		return err
	}
	r := &berth.Registration{Node: k.Node}
	for _, op := range earlier {
		if s := op.Service; s != nil && s.Verb != berth.KVGet && sameID(s.Node, k.Node) && sameID(cmp.Or(s.Service.ID, s.Service.Name), k.ServiceID) {
			r.Service = &berth.ServiceInstance{ID: k.ServiceID, Name: s.Service.Name}
		}
	}
	return mayRegisterCheck(c, r, have, k)
}

// readsResult tells whether the token may see one result of a transaction.
func (c *call) readsResult(r *berth.TxnResult) bool {
	switch {
	case r.KV != nil:
		return c.reads(acl.Key, r.KV.Key)
	case r.Node != nil:
		return c.reads(acl.Node, r.Node.Name)
	case r.Service != nil:
		return c.readsOn(r.Service.Node, r.Service.Name)
	case r.Check != nil:
		return c.readsOn(r.Check.Node, r.Check.ServiceName)
	}
	return true
}
