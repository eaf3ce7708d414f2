package dnsproxy

import (
	"context"

	"berth"
	"berth/internal/choice"
)

// CatalogChanged makes the responses for the changed services and nodes stale; the next query builds them again from a
// View. It never blocks.
func (s *Server) CatalogChanged(changes []berth.Change) {
	s.resolver.CatalogChanged(changes)
	s.lookups.CatalogChanged(changes)
}

// SetHosts names the hosts that do not respond, whatever the catalog says. The instances of failed ones are returned only
// if a name has no others. Those of suspect ones are omitted only while the name has another regular instance. Each call
// makes all stored responses stale.
func (s *Server) SetHosts(failed, suspect []string) { s.resolver.SetHosts(failed, suspect) }

// SetFailedHosts is SetHosts without suspect ones.
func (s *Server) SetFailedHosts(nodes []string) { s.SetHosts(nodes, nil) }

// Situation returns all that decides about the responses for a service with these local instances. If the service needs
// its failover datacenters, it waits for them as a query would, or until ctx ends.
func (s *Server) Situation(ctx context.Context, service string, entries []*berth.HealthEntry) choice.Situation {
	return s.resolver.Situation(ctx, service, entries)
}

// Hidden says why the complete name of a container is not answered although the container has it, or "".
func (s *Server) Hidden(name string) string { return s.resolver.Hidden(name) }

// ReservedHosts returns the containers' host names that are not forwarded, even if they have no instance now.
func (s *Server) ReservedHosts() []string { return s.resolver.ReservedHosts() }

// TakenHosts returns the next server's Config.FormerHosts and Config.FormerLabelHosts. Live names come first, for resolved's routes.
func (s *Server) TakenHosts() (all, fromLabels []string) { return s.resolver.TakenHosts() }

// ServedElsewhere reports whether another service claims a host name, or whether the name has an address without the
// proxy labels that have it. For a wildcard it looks up a name below. It blocks, and fails if the upstreams do.
func (s *Server) ServedElsewhere(ctx context.Context, name string) (bool, error) {
	return s.resolver.ServedElsewhere(ctx, name)
}

// OtherService returns the service to which a short name leads, or "" if there is none or a Compose project of this
// name has an instance of it. Both names are in lower case.
func (s *Server) OtherService(name, project string) string {
	return s.resolver.OtherService(name, project)
}
