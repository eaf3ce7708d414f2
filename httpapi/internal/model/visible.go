package model

import (
	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// ShowsWritable reports whether a read has the parameter writable. With it, service:write is enough
// to find the instances of a service: it is enough to drain them, which takes the names of their
// nodes. Parameters that select by other facts of a node turn it off.
func ShowsWritable(c *web.Call) bool {
	return c.Endpoint.Discovery && c.Form.Has("writable") && c.Opts.NodeMeta == nil && c.Opts.Near == ""
}

// writableEntries is VisibleEntries for a read that ShowsWritable.
func writableEntries(c *web.Call, entries []*berth.HealthEntry) []*berth.HealthEntry {
	c.Partial = true
	out := make([]*berth.HealthEntry, 0, len(entries))
	for _, e := range entries {
		switch {
		case !c.Rights.Allows(acl.Node, acl.Read, e.Node.Name) && c.WritesService(e.Service.Name):
			out = append(out, withoutNode(e))
		case c.ReadsOn(e.Node.Name, e.Service.Name):
			out = append(out, e)
		default:
			c.MarkFiltered()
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

// VisibleEntries returns the instances that the token may read.
func VisibleEntries(c *web.Call, entries []*berth.HealthEntry) []*berth.HealthEntry {
	if c.ReadsAll() {
		return entries
	}
	if ShowsWritable(c) {
		return writableEntries(c, entries)
	}
	allNodes := c.Rights.AllowsAll(acl.Node, acl.Read)
	service, readable := "", true // most lists have one service, which is judged once
	return web.Visible(c, entries, func(e *berth.HealthEntry) bool {
		if !allNodes && !c.Reads(acl.Node, e.Node.Name) {
			return false
		}
		if e.Service.Name != service {
			service, readable = e.Service.Name, c.Reads(acl.Service, e.Service.Name)
		}
		return readable
	})
}
