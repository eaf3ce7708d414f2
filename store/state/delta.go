package state

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"berth"
)

// Delta is one new or changed row of the catalog or, with Deleted, a removed one, of which only the key is set
// (Node.Name; Service.Node and ID; Check.Node and CheckID; the ID of a policy, role or token). Exactly one row is set.
type Delta struct {
	Deleted bool                   `codec:",omitempty"`
	Node    *berth.Node            `codec:",omitempty"`
	Service *berth.ServiceInstance `codec:",omitempty"`
	Check   *berth.Check           `codec:",omitempty"`

	Policy      *berth.ACLPolicy `codec:",omitempty"`
	Role        *berth.ACLRole   `codec:",omitempty"`
	Token       *berth.ACLToken  `codec:",omitempty"` // without its SecretID
	ACLSettings *ACLSettings     `codec:",omitempty"`
}

// forACL tells whether the row is one of access control.
func (d *Delta) forACL() bool {
	return d.Policy != nil || d.Role != nil || d.Token != nil || d.ACLSettings != nil
}

// aclObject is berth.Change.ACLObject for a row of access control, and "" for others.
func (d *Delta) aclObject() string {
	switch {
	case d.Policy != nil:
		return fold(d.Policy.ID)
	case d.Role != nil:
		return fold(d.Role.ID)
	case d.Token != nil:
		return fold(d.Token.AccessorID)
	case d.ACLSettings != nil:
		return settingsObject
	}
	return ""
}

const settingsObject = "settings"

// Key is the same for all deltas of one row, of which only the last one counts.
func (d *Delta) Key() string {
	switch {
	case d.Node != nil:
		return "n" + string(nodeKey(d.Node.Name))
	case d.Service != nil:
		return "s" + string(instanceKey(d.Service.Node, d.Service.ID))
	case d.Check != nil:
		return "c" + string(instanceKey(d.Check.Node, d.Check.CheckID))
	case d.Policy != nil:
		return "p" + string(aclKey(d.Policy.ID))
	case d.Role != nil:
		return "r" + string(aclKey(d.Role.ID))
	case d.Token != nil:
		return "t" + string(aclKey(d.Token.AccessorID))
	case d.ACLSettings != nil:
		return "a"
	}
	return ""
}

var errEmptyDelta = errors.New("catalog delta without a row")

// check refuses rows without a complete key.
func (d *Delta) check() error {
	switch {
	case d.Node != nil:
		return checkRow("node", d.Node.Name, d.Node.Name)
	case d.Service != nil:
		return checkRow("service", d.Service.Node, d.Service.ID)
	case d.Check != nil:
		return checkRow("check", d.Check.Node, d.Check.CheckID)
	case d.Policy != nil:
		return checkUUID("policy", d.Policy.ID)
	case d.Role != nil:
		return checkUUID("role", d.Role.ID)
	case d.Token != nil:
		if t := d.Token; !d.Deleted && t.SecretID == "" && len(t.SecretHash) != 2*sha256.Size {
			return fmt.Errorf("token %q has neither a secret nor a hash", t.AccessorID)
		}
		return checkUUID("token", d.Token.AccessorID)
	case d.ACLSettings != nil:
		return nil
	}
	return errEmptyDelta
}

func checkUUID(what, id string) error {
	if !berth.IsUUID(id) {
		return fmt.Errorf("the ID %q of a %s is no UUID", id, what)
	}
	return nil
}

func checkRow(what, node, id string) error {
	if node == "" || id == "" {
		return fmt.Errorf("%s %q on node %q: the key is not complete", what, id, node)
	}
	return berth.ValidateNames("node", node, what, id)
}

// ApplyDeltas repeats the Commit of a server on a replica: it stores and removes just these rows. After an error
// nothing has been written.
func (s *Store) ApplyDeltas(index uint64, deltas []Delta) error {
	return s.ApplyChanges(index, deltas, nil, nil)
}

// ApplyChanges is ApplyDeltas with the commit's prepared queries, and with the server's indexes if it has sent them.
func (s *Store) ApplyChanges(index uint64, deltas []Delta, queries []QueryDelta, exact *CatalogIndexes) error {
	for i := range deltas {
		if err := deltas[i].check(); err != nil {
			return fmt.Errorf("apply catalog deltas of index %d: %w", index, err)
		}
	}
	t := s.Begin()
	for i := range deltas {
		t.applyDelta(index, &deltas[i])
	}
	t.applyQueries(index, queries)
	t.setIndexes(exact)
	t.Commit(index)
	return nil
}

func (t *Tx) applyDelta(idx uint64, d *Delta) {
	switch {
	case d.forACL():
		t.putACL(idx, *d)
	case d.Node != nil && !d.Deleted:
		t.putNode(idx, t.node(d.Node.Name), d.Node)
	case d.Node != nil:
		if n := t.node(d.Node.Name); n != nil {
			t.dropNode(idx, n)
		}
	case d.Service != nil && !d.Deleted:
		row := d.Service
		if row.Weights == nil {
			row = new(berth.ServiceInstance)
			*row = *d.Service
			row.Weights = defaultWeights()
		}
		t.putInstance(idx, t.instance(row.Node, row.ID), row)
	case d.Service != nil:
		if s := t.instance(d.Service.Node, d.Service.ID); s != nil {
			t.dropInstance(idx, s)
		}
	case d.Check != nil && !d.Deleted:
		t.putCheck(idx, t.check(d.Check.Node, d.Check.CheckID), d.Check)
	case d.Check != nil:
		if c := t.check(d.Check.Node, d.Check.CheckID); c != nil {
			t.dropCheck(idx, c)
		}
	}
}
