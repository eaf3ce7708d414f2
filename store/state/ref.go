package state

import (
	"berth"

	"github.com/hashicorp/go-memdb"
)

// ref finds an instance or a check by another key than its own. A secondary index would do the same, but is written
// again whenever a row is replaced, and rows are replaced much more often (a new status, a new output) than these keys change.
type ref struct {
	node string
	id   string // of the instance or check
}

// First bytes of the keys of refs.
const (
	refName  = "n" // service name -> instances
	refAddr  = "a" // address -> instances
	refCheck = "c" // node and instance ID, "" for the node itself -> checks
)

func nameRefs(service string) key { return joinKey(refName + fold(service)) }

func addrRefs(ip key) key { return append(key(refAddr), ip...) }

func checkRefs(node, serviceID string) key { return joinKey(refCheck+fold(node), fold(serviceID)) }

func nameRef(s *berth.ServiceInstance) key {
	return append(nameRefs(s.Name), instanceKey(s.Node, s.ID)...)
}

// addrRef is nil for an instance without an IP address of its own.
func addrRef(s *berth.ServiceInstance) key {
	ip := addrKey(s.Address)
	if ip == nil {
		return nil
	}
	return append(addrRefs(ip), instanceKey(s.Node, s.ID)...)
}

func checkRef(c *berth.Check) key {
	return append(checkRefs(c.Node, c.ServiceID), joinKey(fold(c.CheckID))...)
}

func (t *rows) addRef(k key, node, id string) {
	if k != nil {
		t.insert(tableRefs, k, &ref{node: node, id: id})
	}
}

func (t *rows) dropRef(k key) {
	if k != nil {
		t.remove(tableRefs, k)
	}
}

// checksOf returns the checks of an instance, or those of the node itself for "".
func (t *rows) checksOf(node, serviceID string) []*berth.Check {
	return t.db.checksOf(nil, node, serviceID)
}

// checksOf appends the checks of an instance, or those of the node itself for "", to checks.
func (db *tables) checksOf(checks []*berth.Check, node, serviceID string) []*berth.Check {
	for f := range each[ref](db, nil, tableRefs, checkRefs(node, serviceID)) {
		if c := get[berth.Check](db, nil, tableChecks, instanceKey(f.node, f.id)); c != nil {
			checks = append(checks, c)
		}
	}
	return checks
}

// instances calls f for the instances under a key of refs, by node and ID.
func (r *Reader) instances(ws memdb.WatchSet, k key, f func(*berth.ServiceInstance)) {
	for x := range each[ref](r.db, ws, tableRefs, k) {
		if s := r.Instance(x.node, x.id); s != nil {
			f(s)
		}
	}
}
