package state

import (
	"errors"
	"fmt"
	"strings"

	"berth"
)

var (
	errNoNode  = errors.New("Missing node registration") // HTTP clients match on this text
	errEmptyOp = errors.New("catalog operation has neither Register nor Deregister; set exactly one of them")
)

// Catalog applies ops in order. errs[i] is why op i was refused; nothing of that op was written. errs is
// nil when all were applied. now is the leader's wall clock in Unix nanoseconds: lock-delays of sessions
// that end start then.
func (t *Tx) Catalog(idx uint64, now int64, ops []berth.CatalogOp) (errs []error) {
	for i := range ops {
		t.began(idx)
		var err error
		switch op := &ops[i]; {
		case op.Register != nil:
			err = command{t, idx, now}.register(op.Register)
		case op.Deregister != nil:
			err = command{t, idx, now}.deregister(op.Deregister)
		default:
			err = errEmptyOp
		}
		command{t, idx, now}.record(ops[i].Origin)
		if err != nil {
			if errs == nil {
				errs = make([]error, len(ops))
			}
			errs[i] = err
		}
	}
	return errs
}

// register writes nothing when any part of r is refused.
func (t command) register(r *berth.Registration) error {
	if err := r.Validate(); err != nil {
		return err
	}
	old := t.node(r.Node)
	node := old
	if old == nil || !r.SkipNodeUpdate && !r.SameNode(old) {
		var err error
		if node, err = t.prepareNode(registeredNode(r)); err != nil {
			return err
		}
	}
	checks := r.Checks
	if r.Check != nil {
		checks = append([]*berth.Check{r.Check}, checks...)
	}
	if err := t.knownServices(node, r.Service, checks); err != nil {
		return err
	}
	name := node.Name
	if node != old {
		name = t.applyNode(node)
	}
	if r.Service != nil {
		t.applyInstance(name, r.Service)
	}
	for _, c := range checks {
		t.applyCheck(name, c)
	}
	return nil
}

func registeredNode(r *berth.Registration) *berth.Node {
	return &berth.Node{
		ID:              r.ID,
		Name:            r.Node,
		Address:         r.Address,
		Datacenter:      r.Datacenter,
		TaggedAddresses: r.TaggedAddresses,
		Meta:            r.NodeMeta,
	}
}

// knownServices refuses checks of instances that are neither on the node nor s.
func (t command) knownServices(node *berth.Node, s *berth.ServiceInstance, checks []*berth.Check) error {
	for _, c := range checks {
		if c.ServiceID == "" || s != nil && namesInstance(c.ServiceID, s) {
			continue
		}
		if t.instance(node.Name, c.ServiceID) == nil {
			return fmt.Errorf("Unknown service ID '%s' for check ID '%s'", c.ServiceID, checkID(c))
		}
	}
	return nil
}

// namesInstance reports whether id is that of s. The comparisons differ for letters such as ſ and İ. The table finds s only by
// fold, and servers of all releases must refuse what fails strings.EqualFold.
func namesInstance(id string, s *berth.ServiceInstance) bool {
	return fold(id) == fold(instanceID(s)) && strings.EqualFold(id, instanceID(s))
}

func (t command) deregister(d *berth.Deregistration) error {
	if err := d.Validate(); err != nil {
		return err
	}
	switch {
	case d.Forgotten:
		t.agentKnows(d)
	case d.Overdue:
		t.deleteOverdue(d.Node, d.CheckID)
	case d.ServiceID != "":
		s := t.instance(d.Node, d.ServiceID)
		if s != nil && (d.Owner == "" || s.Meta[berth.MetaOwner] == d.Owner) {
			t.deleteInstance(s)
			if d.Forget {
				t.forgetInstance(s)
			}
		}
	case d.CheckID != "":
		if c := t.check(d.Node, d.CheckID); c != nil {
			t.deleteCheck(c)
			if d.Forget {
				t.forgetCheck(c)
			}
		}
	default:
		if n := t.node(d.Node); n != nil {
			t.deleteNode(n)
		}
	}
	return nil
}
