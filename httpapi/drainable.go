package httpapi

import (
	"berth"
	"berth/internal/acl"
)

// showsWritable reports whether a read has the parameter writable. With it, service:write is enough
// to find the instances of a service: it is enough to drain them, which takes the names of their
// nodes. Parameters that select by other facts of a node turn it off.
func (c *call) showsWritable() bool {
	return c.endpoint.discovery && c.form.has("writable") && c.opts.NodeMeta == nil && c.opts.Near == ""
}

// writesService reports whether the token may change a service.
func (c *call) writesService(name string) bool {
	return name != "" && c.rights.Allows(acl.Service, acl.Write, name)
}

// writableEntries is visibleEntries for a read that showsWritable.
func writableEntries(c *call, entries []*berth.HealthEntry) []*berth.HealthEntry {
	c.partial = true
	out := make([]*berth.HealthEntry, 0, len(entries))
	for _, e := range entries {
		switch {
		case !c.rights.Allows(acl.Node, acl.Read, e.Node.Name) && c.writesService(e.Service.Name):
			out = append(out, withoutNode(e))
		case c.readsOn(e.Node.Name, e.Service.Name):
			out = append(out, e)
		default:
			c.hidden()
		}
	}
	return out
}

// withoutNode leaves of the node only its name and the statuses of its checks.
func withoutNode(e *berth.HealthEntry) *berth.HealthEntry {
	out := &berth.HealthEntry{Node: &berth.Node{Name: e.Node.Name, Datacenter: e.Node.Datacenter}, Service: e.Service}
	for _, k := range e.Checks {
		if k.ServiceID == "" {
			bare := &berth.Check{Node: k.Node, Status: k.Status}
			if k.CheckID == berth.NodeHealthCheckID || k.CheckID == berth.NodeMaintenanceCheckID {
				bare.CheckID = k.CheckID
			}
			k = bare
		}
		out.Checks = append(out.Checks, k)
	}
	return out
}
