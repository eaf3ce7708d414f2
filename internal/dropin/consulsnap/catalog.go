package consulsnap

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/internal/dropin/consulservice"
)

// registration is a node, or a service or check of the node in the records before it.
type registration struct {
	ID, Node, Address, Datacenter, PeerName string
	TaggedAddresses, NodeMeta               map[string]string
	CreateIndex, ModifyIndex                uint64

	Service *instance
	Check   *berth.Check
}

type instance struct {
	berth.ServiceInstance
	Ports []berth.ServicePort
}

func (r *reader) register(in *registration) error {
	if in.PeerName != "" {
		r.LeftOut.add("catalog entries imported from peers", "")
		return nil
	}
	bare := in.Service == nil && in.Check == nil
	if bare || len(r.Nodes) == 0 || r.Nodes[len(r.Nodes)-1].Node.Name != in.Node {
		r.node(in)
	}
	node := r.Nodes[len(r.Nodes)-1]
	if in.Service != nil {
		var whole struct{ Service map[string]any }
		if err := r.decode(r.body, &whole); err != nil {
			return err
		}
		r.service(node, in.Service, whole.Service)
	}
	if in.Check != nil {
		r.check(node, in.Check)
	}
	return nil
}

func (r *reader) node(in *registration) {
	modified := cmp.Or(in.ModifyIndex, r.Index) // older versions save nodes without indexes
	r.current.Datacenter = in.Datacenter
	r.instances = map[string]*berth.ServiceInstance{}
	r.Nodes = append(r.Nodes, &berth.NodeServices{Node: &berth.Node{
		ID: in.ID, Name: in.Node, Address: in.Address, Datacenter: in.Datacenter,
		TaggedAddresses: in.TaggedAddresses, Meta: in.NodeMeta,
		CreateIndex: cmp.Or(in.CreateIndex, modified), ModifyIndex: modified,
	}})
}

func (r *reader) service(node *berth.NodeServices, in *instance, fields map[string]any) {
	s := &in.ServiceInstance
	s.Node, s.Port = node.Node.Name, consulservice.Port(s.Port, in.Ports)
	s.Weights = cmp.Or(s.Weights, &berth.Weights{Passing: 1, Warning: 1})
	id, name := strings.ToLower(s.ID), s.Node+"/"+s.ID
	r.instances[id] = nil
	switch err := s.Validate(); {
	case s.Kind != "":
		r.LeftOut.add("service mesh proxies and gateways", name)
	case s.ID == berth.ConsulServiceID && s.Name == berth.ConsulServiceName:
		// No agent removes this service, so it would stay on a host that returns as a client.
		r.LeftOut.add("instances of the service consul on the old servers", s.Node)
	case err != nil:
		r.LeftOut.add("invalid service instances", fmt.Sprintf("%s: %v", name, err))
	default:
		if dropped := consulservice.Dropped(fields, s.Port, in.Ports); len(dropped) > 0 {
			r.LeftOut.add("fields of service instances", name+": "+strings.Join(dropped, ", "))
		}
		r.instances[id] = s
		node.Services = append(node.Services, s)
	}
}

func (r *reader) check(node *berth.NodeServices, c *berth.Check) {
	// Consul's copies of the service's name and tags can be out of date.
	c.Node, c.ServiceName, c.ServiceTags = node.Node.Name, "", nil
	if s, known := r.instances[strings.ToLower(c.ServiceID)]; s != nil {
		c.ServiceID, c.ServiceName, c.ServiceTags = s.ID, s.Name, s.Tags
	} else if known {
		return
	}
	switch c.Status {
	case berth.StatusPassing, berth.StatusWarning, berth.StatusCritical:
	default: // Consul's catalog takes any text, which then is neither passing nor critical
		r.Warnings.add("checks whose unknown status became warning", c.Node+"/"+c.CheckID)
		c.Status = berth.StatusWarning
	}
	if c.CheckID == berth.NodeHealthCheckID {
		r.Warnings.add("nodes that fail and lose their sessions unless a berth agent has their name",
			c.Node)
	}
	node.Checks = append(node.Checks, c)
}

type coordinate struct {
	berth.NodeCoordinate
	tenancy
}

func (r *reader) coordinates(batch *[]coordinate) error {
	for _, c := range *batch {
		if !c.foreign() {
			r.Coordinates = append(r.Coordinates, &c.NodeCoordinate)
		}
	}
	return nil
}

// Overlay puts nodes in the place of those with the same name or ID.
func (s *Snapshot) Overlay(nodes []*berth.NodeServices) {
	names, ids := map[string]bool{}, map[string]bool{}
	for _, n := range nodes {
		names[strings.ToLower(n.Node.Name)] = true
		ids[strings.ToLower(n.Node.ID)] = n.Node.ID != ""
	}
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n *berth.NodeServices) bool {
		return names[strings.ToLower(n.Node.Name)] || ids[strings.ToLower(n.Node.ID)]
	})
	s.Nodes = append(s.Nodes, nodes...)
	s.prune()
}

// prune removes what depends on a node or check that is gone.
func (s *Snapshot) prune() {
	nodes := map[string]*berth.NodeServices{}
	for _, n := range s.Nodes {
		nodes[strings.ToLower(n.Node.Name)] = n
	}
	s.Coordinates = slices.DeleteFunc(s.Coordinates, func(c *berth.NodeCoordinate) bool {
		return nodes[strings.ToLower(c.Node)] == nil
	})
	s.endSessions(nodes)
}
