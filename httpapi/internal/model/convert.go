package model

import (
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/apitypes"
)

// NewNode returns a node as responses have it, or nil for nil.
func NewNode(n *berth.Node) *apitypes.Node {
	if n == nil {
		return nil
	}
	return &apitypes.Node{ID: n.ID, Node: n.Name, Address: n.Address, Datacenter: n.Datacenter, TaggedAddresses: n.TaggedAddresses,
		Meta: n.Meta, CreateIndex: n.CreateIndex, ModifyIndex: n.ModifyIndex}
}

// NewNodeService returns an instance as catalog and health responses have it.
func NewNodeService(s *berth.ServiceInstance) *apitypes.NodeService {
	return &apitypes.NodeService{Kind: s.Kind, ID: s.ID, Service: s.Name, Tags: web.List(s.Tags), Address: s.Address,
		TaggedAddresses: s.TaggedAddresses, Meta: s.Meta, Port: s.Port, SocketPath: s.SocketPath, Weights: weights(s),
		EnableTagOverride: s.EnableTagOverride, CreateIndex: s.CreateIndex, ModifyIndex: s.ModifyIndex}
}

// NewCatalogInstance returns an entry as /v1/catalog/service has it.
func NewCatalogInstance(e *berth.HealthEntry) *apitypes.CatalogInstance {
	n, s := e.Node, e.Service
	return &apitypes.CatalogInstance{ID: n.ID, Node: n.Name, Address: n.Address, Datacenter: n.Datacenter, TaggedAddresses: n.TaggedAddresses,
		NodeMeta: n.Meta, ServiceKind: s.Kind, ServiceID: s.ID, ServiceName: s.Name, ServiceTags: web.List(s.Tags),
		ServiceAddress: s.Address, ServiceTaggedAddresses: s.TaggedAddresses, ServiceWeights: weights(s), ServiceMeta: web.Dict(s.Meta),
		ServicePort: s.Port, ServiceSocketPath: s.SocketPath, ServiceEnableTagOverride: s.EnableTagOverride,
		CreateIndex: s.CreateIndex, ModifyIndex: s.ModifyIndex}
}

// NewHealthEntry returns an entry as /v1/health/service has it.
func NewHealthEntry(e *berth.HealthEntry) *apitypes.HealthEntry {
	return &apitypes.HealthEntry{Node: NewNode(e.Node), Service: NewNodeService(e.Service), Checks: web.Convert(e.Checks, NewCheck)}
}

// NewCheck returns a check whose ServiceTags are not null in JSON.
func NewCheck(c *berth.Check) *berth.Check {
	if c.ServiceTags != nil {
		return c
	}
	copied := *c
	copied.ServiceTags = []string{}
	return &copied
}

// NewAgentService returns an instance as /v1/agent/services has it.
func NewAgentService(s *berth.ServiceInstance, datacenter string) *apitypes.AgentService {
	return &apitypes.AgentService{Kind: s.Kind, ID: s.ID, Service: s.Name, Tags: web.List(s.Tags), Meta: web.Dict(s.Meta), Port: s.Port,
		Address: s.Address, SocketPath: s.SocketPath, TaggedAddresses: s.TaggedAddresses, Weights: weights(s),
		EnableTagOverride: s.EnableTagOverride, CreateIndex: s.CreateIndex, ModifyIndex: s.ModifyIndex, Datacenter: datacenter}
}

func weights(s *berth.ServiceInstance) berth.Weights {
	if s.Weights == nil {
		return berth.Weights{Passing: 1, Warning: 1}
	}
	return *s.Weights
}

// Moment converts Unix nanoseconds to a time in UTC, and 0 to nil.
func Moment(ns int64) *time.Time {
	if ns == 0 {
		return nil
	}
	t := time.Unix(0, ns).UTC()
	return &t
}

// Severity orders statuses. Maintenance is on purpose and explains what else fails.
var Severity = map[string]int{berth.StatusWarning: 1, berth.StatusCritical: 2, berth.StatusMaint: 3}
