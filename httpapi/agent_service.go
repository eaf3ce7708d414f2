package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"net/http"
	"strconv"
	"strings"

	"berth"
	"berth/internal/acl"
)

// agentServices answers GET /v1/agent/services.
func agentServices(c *call) (any, error) {
	filter, err := newFilter[agentService](c)
	if err != nil {
		return nil, err
	}
	services := visible(c, c.s.cfg.Agent.Services(), func(s *berth.ServiceInstance) bool { return c.reads(acl.Service, s.Name) })
	out := make(map[string]*agentService, len(services))
	for _, s := range services {
		v := newAgentService(s, c.s.cfg.Self.Datacenter)
		ok, err := filter.match(v)
		if err != nil {
			return nil, err
		}
		if ok {
			out[s.ID] = v
		}
	}
	return out, nil
}

// localService returns the instance with an ID on this agent, or nil.
func localService(c *call, id string) *berth.ServiceInstance {
	for _, s := range c.agentLookup().ServicesWithID(id) {
		if s.ID == id {
			return s
		}
	}
	return nil
}

// agentServiceByID answers GET /v1/agent/service/<id>. With hash= it waits until the instance has another
// hash or is deregistered.
func agentServiceByID(c *call) (any, error) {
	var current *agentService
	known := c.form.get("hash")
	look := func() bool {
		current = nil
		if s := localService(c, c.tail); s != nil {
			current = newAgentService(s, c.s.cfg.Self.Datacenter)
			current.ContentHash = contentHash(current)
		}
		return current == nil || known == "" || current.ContentHash != known
	}
	limit, err := c.wait()
	if err != nil {
		return nil, err
	}
	if err := c.mayLocal(acl.Read, c.tail); err != nil {
		return nil, err
	}
	waitFor(c.ctx, limit, c.s.cfg.Agent.Watch, look)
	if current == nil {
		return nil, httpError(http.StatusNotFound, "unknown service ID: "+c.tail)
	}
	if known != "" { // the token may have changed meanwhile
		if err := errors.Join(c.resolve(), c.mayLocal(acl.Read, c.tail)); err != nil {
			return nil, err
		}
	}
	c.w.Header().Set("X-Consul-Contenthash", current.ContentHash)
	return current, nil
}

// contentHash returns a hash of all members of an instance but its indexes.
func contentHash(s *agentService) string {
	v := *s
	v.CreateIndex, v.ModifyIndex, v.ContentHash = 0, 0, ""
	h := fnv.New64a()
	fmt.Fprintf(h, "%+v", v) // fmt sorts maps by key
	return strconv.FormatUint(h.Sum64(), 16)
}

// agentServiceRegister answers PUT /v1/agent/service/register.
func agentServiceRegister(c *call) (any, error) {
	var body serviceBody
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	if err := c.setDefaultPort(&body.Port, body.Ports); err != nil {
		return nil, err
	}
	def, err := body.definition()
	if err != nil {
		return nil, err
	}
	if err := def.Validate(berth.SourceAPI); err != nil {
		return nil, err
	}
	if err := c.authorize("service", Write, def.Name); err != nil {
		return nil, err
	}
	if err := c.may(acl.Service, acl.Write, def.Name); err != nil {
		return nil, err
	}
	if err := c.mayReplace(def); err != nil {
		return nil, err
	}
	if err := c.mayCopy(def.AllChecks()...); err != nil {
		return nil, err
	}
	def.Token = "" // it has been judged, and this agent needs none
	v := c.form.get("replace-existing-checks")
	replace := c.form.has("replace-existing-checks") && (v == "" || v == "true")
	return nil, agentError(c.s.cfg.Agent.RegisterService(c.ctx, def, replace), def.ID)
}

// mayReplace judges the instance and the checks whose IDs a definition takes.
func (c *call) mayReplace(def *berth.ServiceDefinition) error {
	id := cmp.Or(def.ID, def.Name)
	if strings.EqualFold(id, berth.ConsulServiceID) { // the leader registers this one, so the agent does not know it
		if err := c.may(acl.Service, acl.Write, berth.ConsulServiceName); err != nil {
			return err
		}
	}
	for _, check := range def.CheckIDs() {
		if err := c.mayWriteKnown(check); err != nil {
			return err
		}
	}
	return c.mayLocal(acl.Write, id)
}

// agentServiceDeregister answers PUT /v1/agent/service/deregister/<id>.
func agentServiceDeregister(c *call) (any, error) {
	if err := c.mayLocal(acl.Write, c.tail); err != nil {
		return nil, err
	}
	return nil, agentError(c.s.cfg.Agent.DeregisterService(c.ctx, c.tail), c.tail)
}

// agentServiceMaintenance answers PUT /v1/agent/service/maintenance/<id>.
func agentServiceMaintenance(c *call) (any, error) {
	m, err := maintenanceParams(c)
	if err != nil {
		return nil, err
	}
	level := acl.Write
	// Who may drain the whole host may drain one instance on it. That is root on a client, during a redeploy.
	if !c.rights.Off && c.rights.Allows(acl.Node, acl.Write, c.s.cfg.Self.NodeName) {
		level = acl.Read
	}
	if err := c.mayLocal(level, c.tail); err != nil {
		return nil, err
	}
	return nil, agentError(c.s.cfg.Agent.ServiceMaintenance(c.ctx, c.tail, m), c.tail)
}

// mayLocal judges what is done with this agent's instance with an ID, in upper or lower case, since the catalog has only one of
// them. About an unknown one the agent says so.
func (c *call) mayLocal(level acl.Level, id string) error {
	if c.rights.Off {
		return nil
	}
	for _, s := range c.agentLookup().ServicesWithID(id) {
		if err := c.may(acl.Service, level, s.Name); err != nil {
			return err
		}
	}
	return nil
}

// agentError replaces errors of the agent by those that Consul returns; id is the ID in the request.
func agentError(err error, id string) error {
	switch {
	case errors.Is(err, berth.ErrUnknownService):
		return httpError(http.StatusNotFound, fmt.Sprintf("Unknown service ID %q. Ensure that the service ID is passed, not the service name.", id))
	case errors.Is(err, berth.ErrUnknownCheck):
		return httpError(http.StatusNotFound, fmt.Sprintf("Unknown check ID %q. Ensure that the check ID is passed, not the check name.", id))
	case errors.Is(err, berth.ErrNotTTL):
		return berth.Rejected(fmt.Sprintf("CheckID %q does not have associated TTL", id))
	case errors.Is(err, berth.ErrScriptsDisabled):
		return berth.Rejected("Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true")
	}
	return err
}
