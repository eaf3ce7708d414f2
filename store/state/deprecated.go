package state

import (
	"github.com/hashicorp/go-memdb"

	"berth"
)

// CheckRegistration validates a registration.
//
// Deprecated: use [berth.Registration.Validate].
func CheckRegistration(r *berth.Registration) error { return r.Validate() }

// CheckDeregistration validates a deregistration.
//
// Deprecated: use [berth.Deregistration.Validate].
func CheckDeregistration(d *berth.Deregistration) error { return d.Validate() }

// CheckQuery validates a prepared query and its regular expression.
//
// Deprecated: use [berth.PreparedQuery.Validate] and regexp.Compile.
func CheckQuery(q *berth.PreparedQuery) error {
	if err := q.Validate(); err != nil {
		return err
	}
	_, err := compileQuery(q)
	return err
}

// TxnReadOnly reports whether ops only read.
//
// Deprecated: [Reader.TxnRead] refuses operations that write.
func TxnReadOnly(ops []berth.TxnOp) bool {
	for _, op := range ops {
		switch {
		case op.KV != nil:
			if !kvReads(op.KV.Verb) {
				return false
			}
		case op.Node != nil && op.Node.Verb == berth.KVGet:
		case op.Service != nil && op.Service.Verb == berth.KVGet:
		case op.Check != nil && op.Check.Verb == berth.KVGet:
		default:
			return false
		}
	}
	return true
}

// NodeByIDPrefix returns the only node whose ID starts with prefix, or nil.
//
// Deprecated: the store's Node takes a name or an ID prefix.
func (r *Reader) NodeByIDPrefix(ws memdb.WatchSet, prefix string) *berth.Node {
	return r.nodeByIDPrefix(ws, prefix)
}

// ServiceExists reports whether a service has instances, healthy or not.
//
// Deprecated: use [View.Service].
func (v View) ServiceExists(name string) bool { return len(v.Service(name)) > 0 }
