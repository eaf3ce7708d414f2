package agentapi

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// Checks answers GET /v1/agent/checks.
func (h *Handlers) Checks(c *web.Call) (any, error) {
	filter, err := web.NewFilter[berth.Check](c)
	if err != nil {
		return nil, err
	}
	checks := web.Visible(c, h.cfg.Agent.Checks(), func(k *berth.Check) bool {
		if k.ServiceID == "" {
			return c.Reads(acl.Node, k.Node)
		}
		return c.Reads(acl.Service, k.ServiceName)
	})
	checks, err = filter.Apply(web.Convert(checks, model.NewCheck))
	out := make(map[string]*berth.Check, len(checks))
	for _, k := range checks {
		out[k.CheckID] = k
	}
	return out, err
}

// CheckRegister answers PUT /v1/agent/check/register.
func (h *Handlers) CheckRegister(c *web.Call) (any, error) {
	var body checkBody
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	def, err := body.definition()
	if err != nil {
		return nil, err
	}
	if err := def.Validate(); err != nil {
		return nil, err
	}
	if err := h.authorizeCheck(c, def.ServiceID); err != nil {
		return nil, err
	}
	if err := h.mayWriteCheck(c, def.ServiceID); err != nil {
		return nil, err
	}
	if err := h.mayCopy(c, def); err != nil {
		return nil, err
	}
	if err := h.mayWriteKnown(c, cmp.Or(def.ID, def.Name)); err != nil { // the one that it would replace
		return nil, err
	}
	def.Token = "" // it has been judged, and this agent needs none
	err = h.cfg.Agent.RegisterCheck(c.Ctx, def)
	if errors.Is(err, berth.ErrUnknownService) {
		return nil, web.StatusError(http.StatusNotFound, fmt.Sprintf("ServiceID %q does not exist", def.ServiceID))
	}
	return nil, agentError(err, def.ID)
}

// mayWriteCheck judges a change of a check: it needs the right to write its service, or the node.
func (h *Handlers) mayWriteCheck(c *web.Call, serviceID string) error {
	if serviceID == "" {
		return c.May(acl.Node, acl.Write, h.cfg.Self.NodeName)
	}
	if s := model.LocalService(h.cfg.AgentIndex, serviceID); s != nil {
		serviceID = s.Name
	}
	return h.mayService(c, acl.Write, serviceID)
}

// mayCopy judges an alias check: it shows the status of another service or node.
func (h *Handlers) mayCopy(c *web.Call, checks ...*berth.CheckDefinition) error {
	for _, k := range checks {
		if c.Rights.Off || k.AliasNode == "" && k.AliasService == "" {
			continue
		}
		node := cmp.Or(k.AliasNode, h.cfg.Self.NodeName)
		have, err := h.cfg.Rules.Entries(c, node, &berth.ServiceInstance{ID: k.AliasService})
		if err != nil {
			return err
		}
		if s := model.InstanceOf(have, k.AliasService); s != nil {
			err = c.May(acl.Service, acl.Read, s.Name)
		} else if k.AliasNode != "" {
			err = c.May(acl.Node, acl.Read, node)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mayWriteKnown judges a change of this agent's check with an ID, in upper or lower case. About an unknown one the agent says so.
func (h *Handlers) mayWriteKnown(c *web.Call, id string) error {
	if c.Rights.Off {
		return nil
	}
	for _, k := range h.cfg.AgentIndex.ChecksWithID(id) {
		if err := h.mayWriteCheck(c, k.ServiceID); err != nil {
			return err
		}
	}
	return nil
}

// CheckDeregister answers PUT /v1/agent/check/deregister/<id>.
func (h *Handlers) CheckDeregister(c *web.Call) (any, error) {
	if err := h.mayWriteKnown(c, c.Tail); err != nil {
		return nil, err
	}
	return nil, agentError(h.cfg.Agent.DeregisterCheck(c.Ctx, c.Tail), c.Tail)
}

// CheckPass answers PUT /v1/agent/check/pass/<id>.
func (h *Handlers) CheckPass(c *web.Call) (any, error) {
	return h.updateTTL(c, berth.StatusPassing, c.Form.Get("note"))
}

// CheckWarn answers PUT /v1/agent/check/warn/<id>.
func (h *Handlers) CheckWarn(c *web.Call) (any, error) {
	return h.updateTTL(c, berth.StatusWarning, c.Form.Get("note"))
}

// CheckFail answers PUT /v1/agent/check/fail/<id>.
func (h *Handlers) CheckFail(c *web.Call) (any, error) {
	return h.updateTTL(c, berth.StatusCritical, c.Form.Get("note"))
}

// CheckUpdate answers PUT /v1/agent/check/update/<id>.
func (h *Handlers) CheckUpdate(c *web.Call) (any, error) {
	var body struct{ Status, Output string }
	raw, err := c.Body()
	if err != nil {
		return nil, err
	}
	// Any program may have written the output. If it is not UTF-8, the check must still be updated.
	if err := web.DecodeStrict(bytes.ToValidUTF8(raw, []byte("\uFFFD")), &body); err != nil {
		return nil, berth.Invalid(web.DecodeFailed + err.Error())
	}
	return h.updateTTL(c, body.Status, body.Output)
}

func (h *Handlers) updateTTL(c *web.Call, status, output string) (any, error) {
	if err := h.mayWriteKnown(c, c.Tail); err != nil {
		return nil, err
	}
	return nil, agentError(h.cfg.Agent.UpdateTTL(c.Tail, status, output), c.Tail)
}

// authorizeCheck asks about the service of a check, or about the node for a check without one.
func (h *Handlers) authorizeCheck(c *web.Call, serviceID string) error {
	if !c.HasAuthorizer() {
		return nil
	}
	if serviceID == "" {
		return c.AskAuthorizer("node", web.VerbWrite, h.cfg.Self.NodeName)
	}
	if s := model.LocalService(h.cfg.AgentIndex, serviceID); s != nil {
		return c.AskAuthorizer("service", web.VerbWrite, s.Name)
	}
	return c.AskAuthorizer("service", web.VerbWrite, serviceID)
}
