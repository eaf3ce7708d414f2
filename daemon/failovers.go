package daemon

import (
	"context"
	"slices"

	"berth"
	"berth/store"
)

// failoverSource gives the API the failovers, and the instances as this agent's DNS sees them.
type failoverSource struct {
	store.Queries
	d *daemon // its DNS is made after the API
}

// Instances returns all instances of a service in a datacenter, except those on this one's failed hosts.
func (f failoverSource) Instances(ctx context.Context, dc, service string) ([]*berth.HealthEntry, error) {
	if dc != f.d.cfg.Node.Datacenter {
		return f.d.remote().Service(ctx, dc, service)
	}
	return withoutHosts(f.d.access.current().Service(service), f.d.local.failedHosts()), nil
}

// Datacenters lists the known ones.
func (f failoverSource) Datacenters() []string { return f.d.store.Datacenters() }

// OnlyPassing reports whether DNS omits instances in warning.
func (f failoverSource) OnlyPassing() bool { return f.d.applied.Load().DNS.Zone.OnlyPassing }

func withoutHosts(entries []*berth.HealthEntry, nodes []string) []*berth.HealthEntry {
	return slices.DeleteFunc(slices.Clone(entries), func(e *berth.HealthEntry) bool {
		return slices.Contains(nodes, e.Node.Name)
	})
}
