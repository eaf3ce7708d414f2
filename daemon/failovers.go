package daemon

import (
	"context"

	"berth"
	"berth/internal/choice"
	"berth/store"
)

// failoverSource gives the API the failovers, and the instances as this agent's DNS sees them.
type failoverSource struct {
	store.Queries
	d *daemon // its DNS is made after the API
}

// Instances returns all instances of a service in a datacenter.
func (f failoverSource) Instances(ctx context.Context, dc, service string) ([]*berth.HealthEntry, error) {
	if dc != f.d.cfg.Node.Datacenter {
		return f.d.view.Remote().Service(ctx, dc, service)
	}
	return f.d.view.Readable().Service(service), nil
}

func (f failoverSource) LastKnown(service string, datacenters []string) choice.Situation {
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	s := f.d.dns.Situation(noWait, service, f.d.view.Readable().Service(service))
	known := map[string][]*berth.HealthEntry{}
	for _, standby := range s.Standbys {
		known[standby.Datacenter] = standby.Entries
	}
	s.Standbys = nil
	for _, dc := range datacenters {
		s.Standbys = append(s.Standbys, choice.Standby{Datacenter: dc, Entries: known[dc]})
	}
	return s
}

func (f failoverSource) Datacenters() []string { return f.d.store.Datacenters() }
