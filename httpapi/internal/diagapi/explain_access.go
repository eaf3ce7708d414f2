package diagapi

import (
	"encoding/json"
	"slices"
	"strings"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// readsContainer reports whether the token may read all services of a container. One that names no
// service may belong to any.
func readsContainer(c *web.Call, r berth.ContainerReport) bool {
	names := slices.Clone(r.Named)
	for _, p := range r.Ports {
		if p.Service != "" {
			names = append(names, p.Service)
		}
	}
	if len(names) == 0 {
		return c.ReadsEvery(acl.Service)
	}
	return !slices.ContainsFunc(names, func(name string) bool { return !c.Reads(acl.Service, name) })
}

// readableContainers filters the response of another agent. What is left keeps the members that only
// a later version knows.
func readableContainers(c *web.Call, all []json.RawMessage) []json.RawMessage {
	return web.Visible(c, all, func(text json.RawMessage) bool {
		var r berth.ContainerReport
		return json.Unmarshal(text, &r) == nil && readsContainer(c, r)
	})
}

// mayResolve refuses a DNS name whose records may be about something that the token cannot read.
// Only below .service. does a name say what it is about.
func (h *Handlers) mayResolve(c *web.Call, name string) error {
	if c.ReadsAll() {
		return nil
	}
	services := servicesOfName(name)
	if services == nil {
		if !c.Rights.AllowsAll(acl.Service, acl.Read) {
			return c.Refuse(acl.Service, acl.Read, "*")
		}
		return c.Refuse(acl.Node, acl.Read, "*")
	}
	if err := c.May(acl.Service, acl.Read, services[0]); err != nil {
		return err
	}
	for _, service := range services {
		entries, _, err := h.cfg.Store.Service(c.Ctx, service, berth.QueryOptions{Consistency: berth.ConsistencyStale})
		if err != nil {
			return err
		}
		if site := h.situation(c.Ctx, service, entries).Site(); site != nil {
			entries = slices.Concat(entries, site.Entries)
		}
		for _, e := range entries {
			if !c.Reads(acl.Service, e.Service.Name) {
				return c.Refuse(acl.Service, acl.Read, "*")
			}
			if !c.Reads(acl.Node, e.Node.Name) {
				return c.Refuse(acl.Node, acl.Read, "*") // its name is what is hidden
			}
		}
	}
	return nil
}

// servicesOfName returns the services that a name in this datacenter can mean, the likeliest first:
// a.b.service.consul is the tag a of b, or the service a.b. It returns nil for other names.
func servicesOfName(name string) (services []string) {
	labels := strings.Split(strings.ToLower(strings.TrimSuffix(name, ".")), ".")
	kind := len(labels) - 2 // with a datacenter or a domain of several labels, the name is not understood
	if kind < 1 || labels[kind] != "service" || strings.Contains(name, `\`) {
		return nil
	}
	if service, srv := strings.CutPrefix(labels[0], "_"); srv && kind == 2 {
		services = append(services, service)
	}
	for i := kind - 1; i >= 0; i-- {
		services = append(services, strings.Join(labels[i:kind], "."))
	}
	return services
}
