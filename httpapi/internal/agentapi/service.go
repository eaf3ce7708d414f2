package agentapi

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"net/http"
	"strconv"
	"strings"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
)

// Services answers GET /v1/agent/services.
func (h *Handlers) Services(c *web.Call) (any, error) {
	filter, err := web.NewFilter[apitypes.AgentService](c)
	if err != nil {
		return nil, err
	}
	services := web.Visible(c, h.cfg.Agent.Services(), func(s *berth.ServiceInstance) bool { return c.Reads(acl.Service, s.Name) })
	out := make(map[string]*apitypes.AgentService, len(services))
	for _, s := range services {
		v := model.NewAgentService(s, h.cfg.Self.Datacenter)
		ok, err := filter.Match(v)
		if err != nil {
			return nil, err
		}
		if ok {
			out[s.ID] = v
		}
	}
	return out, nil
}

// ServiceByID answers GET /v1/agent/service/<id>. With hash= it waits until the instance has another
// hash or is deregistered.
func (h *Handlers) ServiceByID(c *web.Call) (any, error) {
	var current *apitypes.AgentService
	known := c.Form.Get("hash")
	look := func() bool {
		current = nil
		if s := model.LocalService(h.cfg.AgentIndex, c.Tail); s != nil {
			current = model.NewAgentService(s, h.cfg.Self.Datacenter)
			current.ContentHash = contentHash(current)
		}
		return current == nil || known == "" || current.ContentHash != known
	}
	limit, err := c.WaitTime()
	if err != nil {
		return nil, err
	}
	if err := h.mayLocal(c, acl.Read, c.Tail); err != nil {
		return nil, err
	}
	web.WaitFor(c.Ctx, limit, h.cfg.Agent.Watch, look)
	if current == nil {
		return nil, web.StatusError(http.StatusNotFound, "unknown service ID: "+c.Tail)
	}
	if known != "" { // the token may have changed meanwhile
		if err := errors.Join(c.ResolveToken(), h.mayLocal(c, acl.Read, c.Tail)); err != nil {
			return nil, err
		}
	}
	c.Writer.Header().Set("X-Consul-Contenthash", current.ContentHash)
	return current, nil
}

// contentHash returns a hash of all members of an instance but its indexes.
func contentHash(s *apitypes.AgentService) string {
	v := *s
	v.CreateIndex, v.ModifyIndex, v.ContentHash = 0, 0, ""
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%+v", v) // fmt sorts maps by key, and a hash never fails
	return strconv.FormatUint(h.Sum64(), 16)
}

// ServiceRegister answers PUT /v1/agent/service/register.
func (h *Handlers) ServiceRegister(c *web.Call) (any, error) {
	var body serviceBody
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	if err := h.cfg.Rules.SetDefaultPort(c, &body.Port, body.Ports); err != nil {
		return nil, err
	}
	def, err := body.definition()
	if err != nil {
		return nil, err
	}
	if err := def.Validate(berth.SourceAPI); err != nil {
		return nil, err
	}
	if err := c.AskAuthorizer("service", web.VerbWrite, def.Name); err != nil {
		return nil, err
	}
	if err := h.mayService(c, acl.Write, def.Name); err != nil {
		return nil, err
	}
	if len(def.Hosts) > 0 { // a token for one service must not take any name in the user's domains
		if err := c.May(acl.Node, acl.Write, h.cfg.Self.NodeName); err != nil {
			return nil, err
		}
	}
	if err := h.mayReplace(c, def); err != nil {
		return nil, err
	}
	if err := h.mayCopy(c, def.AllChecks()...); err != nil {
		return nil, err
	}
	def.Token = "" // it has been judged, and this agent needs none
	v := c.Form.Get("replace-existing-checks")
	replace := c.Form.Has("replace-existing-checks") && (v == "" || v == "true")
	return nil, agentError(h.cfg.Agent.RegisterService(c.Ctx, def, replace), def.ID)
}

// mayReplace judges the instance and the checks whose IDs a definition takes.
func (h *Handlers) mayReplace(c *web.Call, def *berth.ServiceDefinition) error {
	id := cmp.Or(def.ID, def.Name)
	if strings.EqualFold(id, berth.ConsulServiceID) { // the leader registers this one, so the agent does not know it
		if err := c.May(acl.Service, acl.Write, berth.ConsulServiceName); err != nil {
			return err
		}
	}
	for _, check := range def.CheckIDs() {
		if err := h.mayWriteKnown(c, check); err != nil {
			return err
		}
	}
	return h.mayLocal(c, acl.Write, id)
}

// ServiceDeregister answers PUT /v1/agent/service/deregister/<id>.
func (h *Handlers) ServiceDeregister(c *web.Call) (any, error) {
	if err := h.mayLocal(c, acl.Write, c.Tail); err != nil {
		return nil, err
	}
	return nil, agentError(h.cfg.Agent.DeregisterService(c.Ctx, c.Tail), c.Tail)
}

// ServiceMaintenance answers PUT /v1/agent/service/maintenance/<id>.
func (h *Handlers) ServiceMaintenance(c *web.Call) (any, error) {
	m, err := maintenanceParams(c)
	if err != nil {
		return nil, err
	}
	level := acl.Write
	// Who may drain the whole host may drain one instance on it.
	if !c.Rights.Off && c.Rights.Allows(acl.Node, acl.Write, h.cfg.Self.NodeName) {
		level = acl.Read
	}
	if err := h.mayLocal(c, level, c.Tail); err != nil {
		return nil, err
	}
	return nil, agentError(h.cfg.Agent.ServiceMaintenance(c.Ctx, c.Tail, m), c.Tail)
}

// mayLocal judges what is done with this agent's instance with an ID, in upper or lower case, since the catalog has only one of
// them. About an unknown one the agent says so.
func (h *Handlers) mayLocal(c *web.Call, level acl.Level, id string) error {
	if c.Rights.Off {
		return nil
	}
	for _, s := range h.cfg.AgentIndex.ServicesWithID(id) {
		if err := h.mayService(c, level, s.Name); err != nil {
			return err
		}
	}
	return nil
}

// mayService authorizes a request about this agent's instances of a service. Root on this host may change them, as it
// can by a label or a file. A rule in the host's token would also cover the instances on other nodes.
func (h *Handlers) mayService(c *web.Call, level acl.Level, name string) error {
	injected := web.InjectedTokenOf(c.Ctx)
	isRoot := injected != nil && !injected.ReadOnly && c.Rights.Allows(acl.Node, acl.Write, h.cfg.Self.NodeName)
	if isRoot && !strings.EqualFold(name, berth.ConsulServiceName) {
		level = acl.Read
	}
	return c.May(acl.Service, level, name)
}

// agentError replaces errors of the agent by those that Consul returns; id is the ID in the request.
func agentError(err error, id string) error {
	switch {
	case errors.Is(err, berth.ErrUnknownService):
		return web.StatusError(http.StatusNotFound, fmt.Sprintf("Unknown service ID %q. Ensure that the service ID is passed, not the service name.", id))
	case errors.Is(err, berth.ErrUnknownCheck):
		return web.StatusError(http.StatusNotFound, fmt.Sprintf("Unknown check ID %q. Ensure that the check ID is passed, not the check name.", id))
	case errors.Is(err, berth.ErrNotTTL):
		return berth.Rejected(fmt.Sprintf("CheckID %q does not have associated TTL", id))
	case errors.Is(err, berth.ErrScriptsDisabled):
		return berth.Rejected("Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true")
	}
	return err
}
