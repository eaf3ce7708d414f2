package catalogapi

import (
	"fmt"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// mayRegister judges a catalog registration. A service and its checks need the right to write that service. A new node, a
// change of the node and its own checks need the right to write the node.
func (h *Handlers) mayRegister(c *web.Call, r *berth.Registration) error {
	if c.Rights.Off {
		return nil
	}
	if err := h.cfg.Rules.MayTakeID(c, r.ID, r.Node); err != nil {
		return err
	}
	checks := r.Checks
	if r.Check != nil {
		checks = append(checks[:len(checks):len(checks)], r.Check)
	}
	have, err := h.cfg.Rules.Entries(c, r.Node, r.Service, checks...)
	if err != nil {
		return err
	}
	nodeOnly := r.Service == nil && len(checks) == 0
	if have.Node == nil || nodeOnly || !r.SkipNodeUpdate && !r.SameNode(have.Node) {
		if err := c.May(acl.Node, acl.Write, r.Node); err != nil {
			return err
		}
	} else if !c.Rights.DryRun && !c.Rights.Allows(acl.Node, acl.Write, r.Node) {
		r.SkipNodeUpdate = true // somebody else may change the node before this is written
	}
	if s := r.Service; s != nil {
		if err := c.May(acl.Service, acl.Write, s.Name); err != nil {
			return err
		}
		if old := model.InstanceOf(have, s.ID); old != nil && old.Name != s.Name {
			if err := c.May(acl.Service, acl.Write, old.Name); err != nil {
				return err
			}
		}
	}
	for _, k := range checks {
		if err := model.MayRegisterCheck(c, r, have, k); err != nil {
			return err
		}
	}
	return nil
}

// mayDeregister judges a catalog deregistration. Who may write the node may remove everything on it.
func (h *Handlers) mayDeregister(c *web.Call, d *berth.Deregistration) error {
	if r := c.Rights; r.Off || r.Allows(acl.Node, acl.Write, d.Node) {
		return nil
	}
	have, err := h.cfg.Rules.Entries(c, d.Node, &berth.ServiceInstance{ID: d.ServiceID}, &berth.Check{CheckID: d.CheckID})
	if err != nil {
		return err
	}
	switch {
	case d.CheckID != "":
		if k := model.CheckOf(have, d.CheckID); k != nil {
			return model.MayWriteOwner(c, d.Node, k.ServiceName)
		}
		return unknown(c, fmt.Sprintf("Unknown check ID '%s'", d.CheckID))
	case d.ServiceID != "":
		if s := model.InstanceOf(have, d.ServiceID); s != nil {
			return c.May(acl.Service, acl.Write, s.Name)
		}
		return unknown(c, fmt.Sprintf("Unknown service ID '%s'", d.ServiceID))
	}
	return c.May(acl.Node, acl.Write, d.Node)
}

// headerForgotten is set on a deregistration when the agent that was asked has removed the entry, also from the catalog.
const headerForgotten = "X-Berth-Forgotten"

// unknown is the answer about something that is not there: it has no name by which a right could be judged.
func unknown(c *web.Call, text string) error {
	if c.Rights.DryRun || c.Request.Header[headerForgotten] != nil {
		return nil
	}
	return berth.Rejected(text)
}

// mayForget tells whether this agent may drop one of its own services or checks that a catalog deregistration names. The leader
// judges the deregistration itself.
func (h *Handlers) mayForget(c *web.Call, d *berth.Deregistration) bool {
	if r := c.Rights; r.Off || r.DryRun || r.Allows(acl.Node, acl.Write, d.Node) {
		return true
	}
	id := d.ServiceID
	if d.CheckID != "" {
		for _, k := range h.cfg.AgentIndex.ChecksWithID(d.CheckID) {
			id = k.ServiceID
		}
	}
	s := model.LocalService(h.cfg.AgentIndex, id)
	return s != nil && c.Rights.Allows(acl.Service, acl.Write, s.Name)
}

func authorizeRegistration(c *web.Call, r *berth.Registration) error {
	if err := c.AskAuthorizer("node", web.VerbWrite, r.Node); err != nil || r.Service == nil {
		return err
	}
	return c.AskAuthorizer("service", web.VerbWrite, r.Service.Name)
}

func (h *Handlers) limitRegistration(c *web.Call, r *berth.Registration) error {
	if r.Check == nil && len(r.Checks) == 0 && (r.Service == nil || len(r.Service.Tags) == 0) {
		return nil
	}
	t := model.TagCopies{}
	t.AddService(r.Node, r.Service)
	t.AddChecks(r.Node, r.Check)
	t.AddChecks(r.Node, r.Checks...)
	return h.cfg.Rules.LimitCopies(t)
}
