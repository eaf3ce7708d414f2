// Package inventory finds the instances and containers that a name on a command line means, or was meant to.
package inventory

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/text/plain"
)

// Instances returns those of all nodes.
func Instances(f apitypes.Fleet) (all []Instance) {
	for _, n := range f.Nodes {
		for _, x := range n.Instances {
			all = append(all, Instance{n.Node, x})
		}
	}
	return all
}

// Instance is an instance with the name of its node.
type Instance struct {
	Node string
	apitypes.FleetInstance
}

// ShortID is the container's name in an ID such as node:container:port, or else the whole ID.
func (x *Instance) ShortID() string {
	if parts := strings.Split(x.ID, ":"); len(parts) > 2 {
		return parts[1]
	}
	return x.ID
}

// HasName reports whether name is the instance's service, host, ID, container, version, address or one of its tags.
func (x *Instance) HasName(name string) bool {
	names := []string{x.Service, x.Node, x.ID, x.ShortID(), cmp.Or(x.ContainerName, x.ID), x.Version, x.Address}
	return slices.ContainsFunc(append(names, x.Tags...), func(s string) bool { return strings.EqualFold(s, name) })
}

// Shown is Place, but a terminal gets the container's name where SERVICE_ID has replaced it.
func Shown(e *cli.Env, x *berth.HealthEntry) string {
	if name := x.Service.Meta[berth.MetaContainerName]; name != "" && e.Width() > 0 {
		return plain.Line(name + " on " + x.Node.Name)
	}
	return Place(x)
}

// Place returns the ID and the host of an instance, for people.
func Place(x *berth.HealthEntry) string { return plain.Line(x.Service.ID + " on " + x.Node.Name) }
