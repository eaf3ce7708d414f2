package diagapi

import (
	"cmp"
	"slices"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/serviceurl"
)

// replica reads the agent's own copy of the catalog, as DNS does.
var replica = berth.QueryOptions{Consistency: berth.ConsistencyStale, Live: true}

// otherServices reads what a report mentions besides its own service. The request did not ask for that, so what ACLs
// hide of it does not count as a filtered result.
type otherServices struct {
	store Store
	call  *web.Call
	err   error // the first
}

func (o *otherServices) proxies() *serviceurl.Proxies {
	return &serviceurl.Proxies{Service: o.service, OnNode: o.onNode}
}

// reads is Call.Reads, except that a dry run does not record the permission as needed.
func (o *otherServices) reads(what acl.Resource, name string) bool {
	r := o.call.Rights
	return r.Off || r.DryRun || r.Allows(what, acl.Read, name)
}

func (o *otherServices) onNode(node string) []*berth.ServiceInstance {
	found, _, err := o.store.Node(o.call.Ctx, node, replica)
	if o.err = cmp.Or(o.err, err); found == nil {
		return nil
	}
	hidden := func(s *berth.ServiceInstance) bool { return !o.reads(acl.Service, s.Name) }
	return slices.DeleteFunc(slices.Clone(found.Services), hidden)
}

func (o *otherServices) service(name string) (visible []*berth.HealthEntry) {
	if !o.reads(acl.Service, name) {
		return nil
	}
	entries, _, err := o.store.Service(o.call.Ctx, name, replica)
	o.err = cmp.Or(o.err, err)
	for _, e := range entries {
		switch {
		case o.reads(acl.Node, e.Node.Name):
			visible = append(visible, e)
		case name == serviceurl.GatewayService: // its domain needs only service:read, unlike its addresses
			s := *e.Service
			s.Address, s.TaggedAddresses = "", nil
			visible = append(visible, &berth.HealthEntry{Node: &berth.Node{Name: e.Node.Name}, Service: &s, Checks: e.Checks})
		}
	}
	return visible
}
