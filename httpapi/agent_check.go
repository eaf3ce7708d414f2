package httpapi

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"berth"
	"berth/internal/acl"
)

// agentChecks answers GET /v1/agent/checks.
func agentChecks(c *call) (any, error) {
	filter, err := newFilter[berth.Check](c)
	if err != nil {
		return nil, err
	}
	checks := visible(c, c.s.cfg.Agent.Checks(), func(k *berth.Check) bool {
		if k.ServiceID == "" {
			return c.reads(acl.Node, k.Node)
		}
		return c.reads(acl.Service, k.ServiceName)
	})
	checks, err = filter.apply(convert(checks, newCheck))
	out := make(map[string]*berth.Check, len(checks))
	for _, k := range checks {
		out[k.CheckID] = k
	}
	return out, err
}

// agentCheckRegister answers PUT /v1/agent/check/register.
func agentCheckRegister(c *call) (any, error) {
	var body checkBody
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	def, err := body.definition()
	if err != nil {
		return nil, err
	}
	if err := def.Validate(); err != nil {
		return nil, err
	}
	if err := c.authorizeCheck(def.ServiceID); err != nil {
		return nil, err
	}
	if err := c.mayWriteCheck(def.ServiceID); err != nil {
		return nil, err
	}
	if err := c.mayCopy(def); err != nil {
		return nil, err
	}
	if err := c.mayWriteKnown(cmp.Or(def.ID, def.Name)); err != nil { // the one that it would replace
		return nil, err
	}
	def.Token = "" // it has been judged, and this agent needs none
	err = c.s.cfg.Agent.RegisterCheck(c.ctx, def)
	if errors.Is(err, berth.ErrUnknownService) {
		return nil, httpError(http.StatusNotFound, fmt.Sprintf("ServiceID %q does not exist", def.ServiceID))
	}
	return nil, agentError(err, def.ID)
}

// mayWriteCheck judges a change of a check: it needs the right to write its service, or the node.
func (c *call) mayWriteCheck(serviceID string) error {
	if serviceID == "" {
		return c.may(acl.Node, acl.Write, c.s.cfg.Self.NodeName)
	}
	if s := localService(c, serviceID); s != nil {
		serviceID = s.Name
	}
	return c.may(acl.Service, acl.Write, serviceID)
}

// mayCopy judges an alias check: it shows the status of another service or node.
func (c *call) mayCopy(checks ...*berth.CheckDefinition) error {
	for _, k := range checks {
		if c.rights.Off || k.AliasNode == "" && k.AliasService == "" {
			continue
		}
		node := cmp.Or(k.AliasNode, c.s.cfg.Self.NodeName)
		have, err := catalogEntries(c, node, &berth.ServiceInstance{ID: k.AliasService})
		if err != nil {
			return err
		}
		if s := instanceOf(have, k.AliasService); s != nil {
			err = c.may(acl.Service, acl.Read, s.Name)
		} else if k.AliasNode != "" {
			err = c.may(acl.Node, acl.Read, node)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mayWriteKnown judges a change of this agent's check with an ID, in upper or lower case. About an unknown one the agent says so.
func (c *call) mayWriteKnown(id string) error {
	if c.rights.Off {
		return nil
	}
	for _, k := range c.agentLookup().ChecksWithID(id) {
		if err := c.mayWriteCheck(k.ServiceID); err != nil {
			return err
		}
	}
	return nil
}

// agentCheckDeregister answers PUT /v1/agent/check/deregister/<id>.
func agentCheckDeregister(c *call) (any, error) {
	if err := c.mayWriteKnown(c.tail); err != nil {
		return nil, err
	}
	return nil, agentError(c.s.cfg.Agent.DeregisterCheck(c.ctx, c.tail), c.tail)
}

// agentCheckPass answers PUT /v1/agent/check/pass/<id>.
func agentCheckPass(c *call) (any, error) {
	return updateTTL(c, berth.StatusPassing, c.form.get("note"))
}

// agentCheckWarn answers PUT /v1/agent/check/warn/<id>.
func agentCheckWarn(c *call) (any, error) {
	return updateTTL(c, berth.StatusWarning, c.form.get("note"))
}

// agentCheckFail answers PUT /v1/agent/check/fail/<id>.
func agentCheckFail(c *call) (any, error) {
	return updateTTL(c, berth.StatusCritical, c.form.get("note"))
}

// agentCheckUpdate answers PUT /v1/agent/check/update/<id>.
func agentCheckUpdate(c *call) (any, error) {
	var body struct{ Status, Output string }
	raw, err := c.body()
	if err != nil {
		return nil, err
	}
	// Any program may have written the output. If it is not UTF-8, the check must still be updated.
	if err := decodeStrict(bytes.ToValidUTF8(raw, []byte("\uFFFD")), &body); err != nil {
		return nil, berth.Invalid(decodeFailed + err.Error())
	}
	return updateTTL(c, body.Status, body.Output)
}

func updateTTL(c *call, status, output string) (any, error) {
	if err := c.mayWriteKnown(c.tail); err != nil {
		return nil, err
	}
	return nil, agentError(c.s.cfg.Agent.UpdateTTL(c.tail, status, output), c.tail)
}
