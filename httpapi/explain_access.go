package httpapi

import (
	"encoding/json"
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"
)

// readsContainer reports whether the token may read all services of a container. One that names no
// service may belong to any.
func (c *call) readsContainer(r berth.ContainerReport) bool {
	names := slices.Clone(r.Named)
	for _, p := range r.Ports {
		if p.Service != "" {
			names = append(names, p.Service)
		}
	}
	if len(names) == 0 {
		return c.readsEvery(acl.Service)
	}
	return !slices.ContainsFunc(names, func(name string) bool { return !c.reads(acl.Service, name) })
}

// readableContainers filters the response of another agent. What is left keeps the members that only
// a later version knows.
func (c *call) readableContainers(all []json.RawMessage) []json.RawMessage {
	return visible(c, all, func(text json.RawMessage) bool {
		var r berth.ContainerReport
		return json.Unmarshal(text, &r) == nil && c.readsContainer(r)
	})
}

// mayResolve refuses a DNS name whose records may be about something that the token cannot read.
// Only below .service. does a name say what it is about.
func (c *call) mayResolve(name string) error {
	if c.readsAll() {
		return nil
	}
	services := servicesOfName(name)
	if services == nil {
		if !c.rights.AllowsAll(acl.Service, acl.Read) {
			return c.refuse(acl.Service, acl.Read, "*")
		}
		return c.refuse(acl.Node, acl.Read, "*")
	}
	if err := c.may(acl.Service, acl.Read, services[0]); err != nil {
		return err
	}
	for _, service := range services {
		entries, _, err := c.s.cfg.Store.Service(c.ctx, service, berth.QueryOptions{Consistency: berth.ConsistencyStale})
		if err != nil {
			return err
		}
		if site := c.situation(service, entries).Site(); site != nil {
			entries = slices.Concat(entries, site.Entries)
		}
		for _, e := range entries {
			if !c.reads(acl.Service, e.Service.Name) {
				return c.refuse(acl.Service, acl.Read, "*")
			}
			if !c.reads(acl.Node, e.Node.Name) {
				return c.refuse(acl.Node, acl.Read, "*") // its name is what is hidden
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
