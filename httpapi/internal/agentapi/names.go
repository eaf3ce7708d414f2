package agentapi

import (
	"slices"
	"strings"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// HasServiceID reports whether the path has the ID of an instance on this agent.
func (h *Handlers) HasServiceID(c *web.Call) (bool, error) {
	return model.LocalService(h.cfg.AgentIndex, c.Tail) != nil, nil
}

// HasServiceName reports whether the path names a service on this agent that the token may read.
func (h *Handlers) HasServiceName(c *web.Call) (bool, error) {
	return slices.ContainsFunc(h.cfg.Agent.Services(), func(s *berth.ServiceInstance) bool {
		return strings.EqualFold(s.Name, c.Tail) && c.Reads(acl.Service, s.Name)
	}), nil
}

// HasCheck reports whether the path has the ID of a check on this agent.
func (h *Handlers) HasCheck(c *web.Call) (bool, error) {
	return len(h.cfg.AgentIndex.ChecksWithID(c.Tail)) > 0, nil
}

// HasMember reports whether the path names a member, and the token allows the endpoint.
func (h *Handlers) HasMember(c *web.Call) (bool, error) {
	members := slices.Concat(h.cfg.Store.Members(false), h.cfg.Store.Members(true))
	named := func(m berth.Member) bool { return m.Name == c.Tail }
	return slices.ContainsFunc(members, named) && c.MayUse() == nil, nil
}
