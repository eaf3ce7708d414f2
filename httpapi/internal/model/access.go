package model

import (
	"cmp"
	"strings"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// MayTakeID judges the registration of a node with the ID of another one, which is removed then.
func (rules *CatalogRules) MayTakeID(c *web.Call, id, name string) error {
	if id == "" {
		return nil
	}
	have, err := rules.nodePart(c, id, nil, nil)
	switch {
	case err != nil || have == nil || have.Node == nil:
		return err
	case !strings.EqualFold(have.Node.ID, id): // found by its name, which hides the node with that ID
		return c.May(acl.Node, acl.Write, "")
	case SameID(have.Node.Name, name):
		return nil
	}
	return c.May(acl.Node, acl.Write, have.Node.Name)
}

// MayRegisterCheck judges one check of r, and the check that it replaces.
func MayRegisterCheck(c *web.Call, r *berth.Registration, have *berth.NodeServices, k *berth.Check) error {
	owner := ""
	if s := r.Service; s != nil && SameID(s.ID, k.ServiceID) {
		owner = s.Name
	} else if s := InstanceOf(have, k.ServiceID); s != nil {
		owner = s.Name
	}
	id := cmp.Or(k.CheckID, k.Name)
	if strings.EqualFold(id, berth.NodeHealthCheckID) {
		owner = "" // it decides about the whole node, whatever service it names
	}
	if err := MayWriteOwner(c, r.Node, owner); err != nil {
		return err
	}
	if old := CheckOf(have, id); old != nil && old.ServiceName != owner {
		return MayWriteOwner(c, r.Node, old.ServiceName)
	}
	return nil
}

// MayWriteOwner judges a change of a check, which belongs to a service or, without one, to the node.
func MayWriteOwner(c *web.Call, node, service string) error {
	if service == "" {
		return c.May(acl.Node, acl.Write, node)
	}
	return c.May(acl.Service, acl.Write, service)
}
