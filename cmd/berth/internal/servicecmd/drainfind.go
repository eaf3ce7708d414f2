package servicecmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
	"berth/internal/text/servicename"
)

// drainKinds are the values of -type: the kinds of things that a name can mean.
var drainKinds = []string{"service", "container", "instance"}

var errNoSuchName = errors.New("no service, container or instance is called")

// meaning is one of the things that a name can mean.
type meaning struct {
	kind      string
	instances []*berth.HealthEntry
}

// find returns the instances that a name means. If it can mean several things, the error shows them.
func (c *drainCommand) find(e *cli.Env, name string) ([]*berth.HealthEntry, error) {
	all, err := c.read(e, "ServiceID == "+client.Quote(name)+" or ServiceID contains "+client.Quote(":"+name+":"), name)
	if err != nil {
		return nil, err
	}
	found := c.meanings(all, func(x *berth.HealthEntry) []bool {
		service := strings.EqualFold(x.Service.Name, name) || servicename.Matches(x.Service, name)
		return []bool{service, strings.HasPrefix(x.Service.ID, x.Node.Name+":"+name+":"), x.Service.ID == name}
	})
	if len(found) == 0 && c.meansID(e, name) {
		id := name[:min(12, len(name))] // the catalog has no more of it
		if all, err = c.read(e, `ServiceMeta["`+berth.MetaContainer+`"] matches `+client.Quote("^"+id)); err != nil {
			return nil, err
		}
		found = c.meanings(all, func(x *berth.HealthEntry) []bool {
			return []bool{false, strings.HasPrefix(x.Service.Meta[berth.MetaContainer], id), false}
		})
	}
	if len(found) == 0 && name != "" { // with SERVICE_ID, the ID lacks the container's name
		if all, err = c.read(e, `ServiceMeta["`+berth.MetaContainerName+`"] == `+client.Quote(name)); err != nil {
			return nil, err
		}
		found = c.meanings(all, func(x *berth.HealthEntry) []bool {
			return []bool{false, x.Service.ContainerName() == name, false}
		})
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("%w %q%s; `berth catalog services` lists the services", errNoSuchName, name, c.onHost())
	case 1:
		return found[0].instances, found[0].isOne(name)
	}
	text := fmt.Sprintf("%q can mean several things. Choose one:", name)
	for _, m := range found {
		text += fmt.Sprintf("\n  -type %-9s  %s", m.kind, places(m.instances))
	}
	return nil, fmt.Errorf("%s", text)
}

// meansID reports whether name is to be taken as the prefix of a container's ID. A name wins even if it has nothing to
// drain, as when its instances are on other hosts than -node, or its container is not registered.
func (c *drainCommand) meansID(e *cli.Env, name string) bool {
	if !inventory.MayBeID(name) {
		return false
	}
	if len(name) >= inventory.UnmistakableID || c.kind == "container" {
		return true
	}
	return len(c.services[name]) == 0 && len(inventory.Claimants(e, name)) == 0
}

func (c *drainCommand) onHost() string {
	if c.node == "" {
		return ""
	}
	return fmt.Sprintf(" on host %q", c.node)
}

// read returns all instances of the services with these names, and of those that have an instance for which the filter is true.
func (c *drainCommand) read(e *cli.Env, filter string, names ...string) (all []*berth.HealthEntry, err error) {
	matching, err := e.Agent.Catalog().Services(e.Ctx, client.CatalogQuery{Filter: filter, Writable: true})
	if err != nil {
		return nil, err
	}
	names = slices.AppendSeq(names, maps.Keys(matching))
	slices.Sort(names)
	for _, name := range names {
		list, err := c.instances(e, name)
		if err == nil && len(list) > 0 { // name may be another spelling of the service's
			list, err = c.instances(e, list[0].Service.Name)
		}
		if err != nil {
			return nil, err
		}
		if len(list) > 0 && !slices.Contains(all, list[0]) {
			all = append(all, list...)
		}
	}
	return all, nil
}

// instances reads those of a service once.
func (c *drainCommand) instances(e *cli.Env, name string) (_ []*berth.HealthEntry, err error) {
	key := strings.ToLower(name) // the catalog finds a service in upper and lower case
	if _, known := c.services[key]; !known {
		c.services[key], err = e.Agent.Health().Service(e.Ctx, name, client.CatalogQuery{Writable: true})
	}
	return c.services[key], err
}

// meanings sorts instances by what the name means for each: is has a value for each of drainKinds. Two kinds with the same
// instances are one meaning.
func (c *drainCommand) meanings(all []*berth.HealthEntry, is func(x *berth.HealthEntry) []bool) (found []meaning) {
	for i, kind := range drainKinds {
		m := meaning{kind: kind}
		for _, x := range all {
			if is(x)[i] && (c.node == "" || strings.EqualFold(c.node, x.Node.Name)) {
				m.instances = append(m.instances, x)
			}
		}
		// A container's proxied names follow the health of its service, so they make no difference.
		ports := slices.DeleteFunc(slices.Clone(m.instances), serviceurl.IsHostName)
		same := func(o meaning) bool {
			return slices.Equal(o.instances, m.instances) || slices.Equal(o.instances, ports)
		}
		if len(m.instances) > 0 && (c.kind == "" || c.kind == kind) && !slices.ContainsFunc(found, same) {
			found = append(found, m)
		}
	}
	return found
}

// isOne refuses a container or an instance whose name several hosts have, and the beginning of several containers' IDs.
func (m meaning) isOne(name string) error {
	first := m.instances[0]
	for _, x := range m.instances {
		if m.kind != "service" && (x.Node.Name != first.Node.Name || x.Service.Meta[berth.MetaContainer] != first.Service.Meta[berth.MetaContainer]) {
			return fmt.Errorf("there is more than one %s %q: %s. Choose a host by -node, or give the ID of an instance", m.kind, name, places(m.instances))
		}
	}
	return nil
}

// places names instances for people, a few of many.
func places(list []*berth.HealthEntry) string {
	const few = 5
	return plain.Some(list, few, inventory.Place)
}
