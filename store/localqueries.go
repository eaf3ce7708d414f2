package store

import (
	"context"
	"maps"
	"slices"

	"berth"
	"berth/internal/acl"
	"berth/internal/domains"
	"berth/internal/failover"
	"berth/internal/problems"
	"berth/internal/setting"
	"berth/internal/text/servicename"
	"berth/store/command"
	"berth/store/internal/prepared"
	"berth/store/internal/reads"
	"berth/store/state"
)

// Queries reads prepared queries and the settings among them from this agent's own state, so that they outlast the servers.
type Queries struct{ store *Store }

// NewQueries returns those of s.
func NewQueries(s *Store) Queries { return Queries{s} }

// Known reports whether this agent has them. A client of a server before 0.3.0 does not.
func (q Queries) Known() bool { return q.store.synced() && q.store.state().Read().HasQueries() }

// Failovers is View.Failovers.
func (q Queries) Failovers() map[string][]string { return q.store.View().Failovers() }

// SetFailover replaces the failover of a service, whose name is in lower case. Without datacenters it removes it.
func (q Queries) SetFailover(ctx context.Context, service string, datacenters []string) error {
	verb := command.VerbCreate
	if len(datacenters) == 0 {
		verb = command.VerbDelete
	}
	return q.write(ctx, verb, failover.Query(service, datacenters))
}

// Domains returns View.Domains, and Known.
func (q Queries) Domains() (list []domains.Domain, known bool) {
	known = q.Known() // first, so that a list from before the sync does not count as known
	return q.store.View().Domains(), known
}

// SetDomain adds or replaces a domain.
func (q Queries) SetDomain(ctx context.Context, d domains.Domain) error {
	return q.write(ctx, command.VerbCreate, d.Query())
}

// RemoveDomain removes a domain, if it is there.
func (q Queries) RemoveDomain(ctx context.Context, d domains.Domain) error {
	return q.write(ctx, command.VerbDelete, d.Query())
}

// DismissedWarnings returns the warnings that `berth doctor -dismiss` has taken out of the list of problems.
func (q Queries) DismissedWarnings() problems.DismissedWarnings {
	return problems.ReadDismissedWarnings(q.store.self.Datacenter, q.store.View().Settings(setting.Dismissal))
}

// DismissWarning adds one of DismissedWarnings.
func (q Queries) DismissWarning(ctx context.Context, p problems.Problem) error {
	return q.write(ctx, command.VerbCreate, p.DismissalQuery())
}

// UndismissWarning removes one of DismissedWarnings.
func (q Queries) UndismissWarning(ctx context.Context, p problems.Problem) error {
	return q.write(ctx, command.VerbDelete, p.DismissalQuery())
}

func (q Queries) write(ctx context.Context, verb string, query *berth.PreparedQuery) error {
	_, err := q.store.propose(ctx, &command.Query{Verb: verb, Query: *query})
	return err
}

// LocalQuery is a prepared query for one execution on this agent. Its template is filled in.
type LocalQuery struct {
	*berth.PreparedQuery
	store  *Store
	reader *state.Reader
}

// Find returns the query that a name runs. It never blocks.
func (q Queries) Find(idOrName string) (*LocalQuery, error) {
	r := q.store.state().Read()
	found, err := prepared.Explain(r, idOrName)
	if err != nil {
		return nil, err
	}
	return &LocalQuery{found, q.store, r}, nil
}

// Rights returns those of the token that the query has captured; nil if it has none, or ACLs are off.
func (q *LocalQuery) Rights() (*acl.Rights, error) {
	hash := q.reader.QueryTokenHash(q.ID)
	if hash == "" || q.store.ACLMode() == berth.ACLOff {
		return nil, nil
	}
	return q.store.rights.RightsByHash(hash)
}

// Instances returns the healthy instances that match, of those that source has by the exact name of a service.
// sorted reports whether they are ordered by Near.
func (q *LocalQuery) Instances(
	source func(service string) []*berth.HealthEntry, from berth.QuerySource,
) (entries []*berth.HealthEntry, sorted bool) {
	name := q.Service.Service
	if entries = source(name); len(entries) == 0 {
		registered := servicename.Label(name)
		if _, found := q.reader.LookupService(nil, name); len(found) > 0 {
			registered = found[0].Service.Name
		}
		entries = reads.Filter(source(registered), func(e *berth.HealthEntry) bool {
			return servicename.Matches(e.Service, name)
		})
	}
	near := prepared.NearNode(q.reader, &q.Service, from)
	return prepared.NearFirst(q.coordinate, q.Match(entries), near), near != ""
}

// coordinate falls back on what gossip has measured, because replicas have no coordinates.
func (q *LocalQuery) coordinate(node string) *berth.Coordinate {
	if c := reads.CoordinateOf(q.reader, node); c != nil {
		return c
	}
	if _, n := q.reader.Node(nil, node); n != nil {
		node = n.Name // gossip does not ignore case
	}
	return q.store.directory.LAN.MemberCoordinate(node)
}

// Match returns the healthy instances that match, in random order.
func (q *LocalQuery) Match(all []*berth.HealthEntry) []*berth.HealthEntry {
	return prepared.ShuffledMatches(&q.Service, all)
}

// Targets returns the datacenters to which the query fails over. For NearestN it asks a server; without one, a client
// knows no distances, and takes the datacenters by name.
func (q *LocalQuery) Targets() []string {
	return prepared.FailoverTargets(q.Service.Failover, q.store.cfg.Datacenter, func() []string {
		all := q.store.Datacenters()
		if routes := q.store.routes.Load(); routes != nil && len(all) == 1 {
			all = append(all, slices.Sorted(maps.Keys(routes.Datacenters))...)
		}
		return all
	})
}
