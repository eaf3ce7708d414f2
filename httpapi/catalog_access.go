package httpapi

import (
	"cmp"
	"fmt"
	"strings"

	"berth"
	"berth/internal/acl"
)

// mayRegister judges a catalog registration. A service and its checks need the right to write that service. A new node, a
// change of the node and its own checks need the right to write the node.
func mayRegister(c *call, r *berth.Registration) error {
	if c.rights.Off {
		return nil
	}
	if err := mayTakeID(c, r.ID, r.Node); err != nil {
		return err
	}
	checks := r.Checks
	if r.Check != nil {
		checks = append(checks[:len(checks):len(checks)], r.Check)
	}
	have, err := catalogEntries(c, r.Node, r.Service, checks...)
	if err != nil {
		return err
	}
	nodeOnly := r.Service == nil && len(checks) == 0
	if have.Node == nil || nodeOnly || !r.SkipNodeUpdate && !r.SameNode(have.Node) {
		if err := c.may(acl.Node, acl.Write, r.Node); err != nil {
			return err
		}
	} else if !c.rights.DryRun && !c.rights.Allows(acl.Node, acl.Write, r.Node) {
		r.SkipNodeUpdate = true // somebody else may change the node before this is written
	}
	if s := r.Service; s != nil {
		if err := c.may(acl.Service, acl.Write, s.Name); err != nil {
			return err
		}
		if old := instanceOf(have, s.ID); old != nil && old.Name != s.Name {
			if err := c.may(acl.Service, acl.Write, old.Name); err != nil {
				return err
			}
		}
	}
	for _, k := range checks {
		if err := mayRegisterCheck(c, r, have, k); err != nil {
			return err
		}
	}
	return nil
}

// mayTakeID judges the registration of a node with the ID of another one, which is removed then.
func mayTakeID(c *call, id, name string) error {
	if id == "" {
		return nil
	}
	have, err := nodePart(c, id, nil, nil)
	switch {
	case err != nil || have == nil || have.Node == nil:
		return err
	case !strings.EqualFold(have.Node.ID, id): // found by its name, which hides the node with that ID
		return c.may(acl.Node, acl.Write, "")
	case sameID(have.Node.Name, name):
		return nil
	}
	return c.may(acl.Node, acl.Write, have.Node.Name)
}

// mayRegisterCheck judges one check of r, and the check that it replaces.
func mayRegisterCheck(c *call, r *berth.Registration, have *berth.NodeServices, k *berth.Check) error {
	owner := ""
	if s := r.Service; s != nil && sameID(s.ID, k.ServiceID) {
		owner = s.Name
	} else if s := instanceOf(have, k.ServiceID); s != nil {
		owner = s.Name
	}
	id := cmp.Or(k.CheckID, k.Name)
	if strings.EqualFold(id, berth.NodeHealthCheckID) {
		owner = "" // it decides about the whole node, whatever service it names
	}
	if err := mayWriteOwner(c, r.Node, owner); err != nil {
		return err
	}
	if old := checkOf(have, id); old != nil && old.ServiceName != owner {
		return mayWriteOwner(c, r.Node, old.ServiceName)
	}
	return nil
}

// mayWriteOwner judges a change of a check, which belongs to a service or, without one, to the node.
func mayWriteOwner(c *call, node, service string) error {
	if service == "" {
		return c.may(acl.Node, acl.Write, node)
	}
	return c.may(acl.Service, acl.Write, service)
}

// mayDeregister judges a catalog deregistration. Who may write the node may remove everything on it.
func mayDeregister(c *call, d *berth.Deregistration) error {
	if r := c.rights; r.Off || r.Allows(acl.Node, acl.Write, d.Node) {
		return nil
	}
	have, err := catalogEntries(c, d.Node, &berth.ServiceInstance{ID: d.ServiceID}, &berth.Check{CheckID: d.CheckID})
	if err != nil {
		return err
	}
	switch {
	case d.CheckID != "":
		if k := checkOf(have, d.CheckID); k != nil {
			return mayWriteOwner(c, d.Node, k.ServiceName)
		}
		return c.unknown(fmt.Sprintf("Unknown check ID '%s'", d.CheckID))
	case d.ServiceID != "":
		if s := instanceOf(have, d.ServiceID); s != nil {
			return c.may(acl.Service, acl.Write, s.Name)
		}
		return c.unknown(fmt.Sprintf("Unknown service ID '%s'", d.ServiceID))
	}
	return c.may(acl.Node, acl.Write, d.Node)
}

// headerForgotten is set on a deregistration when the agent that was asked has removed the entry, also from the catalog.
const headerForgotten = "X-Berth-Forgotten"

// unknown is the answer about something that is not there: it has no name by which a right could be judged.
func (c *call) unknown(text string) error {
	if c.rights.DryRun || c.r.Header[headerForgotten] != nil {
		return nil
	}
	return berth.Rejected(text)
}

// mayForget tells whether this agent may drop one of its own services or checks that a catalog deregistration names. The leader
// judges the deregistration itself.
func (c *call) mayForget(d *berth.Deregistration) bool {
	if r := c.rights; r.Off || r.DryRun || r.Allows(acl.Node, acl.Write, d.Node) {
		return true
	}
	id := d.ServiceID
	if d.CheckID != "" {
		for _, k := range c.agentLookup().ChecksWithID(d.CheckID) {
			if k.CheckID == d.CheckID {
				id = k.ServiceID
			}
		}
	}
	s := localService(c, id)
	return s != nil && c.rights.Allows(acl.Service, acl.Write, s.Name)
}
