package store

import (
	"context"

	"berth"
	"berth/store/internal/prepared"
)

// QueryExecute runs a prepared query. It returns instances of this datacenter or, if there are none, of the datacenters
// that the query names for failover.
func (s *Store) QueryExecute(ctx context.Context, idOrName string, from berth.QuerySource, limit int) (out *berth.QueryResult, m berth.QueryMeta, err error) {
	var index uint64
	err = s.withServer(ctx, false, func(ctx context.Context, to peer) (err error) {
		out, index, err = to.execute(ctx, idOrName, from, limit)
		return err
	})
	return out, metaOf(s.router.role, index), err
}

func (p localPeer) execute(ctx context.Context, idOrName string, from berth.QuerySource, limit int) (*berth.QueryResult, uint64, error) {
	r := p.state().Read()
	q, err := prepared.Explain(r, idOrName)
	if err != nil {
		return nil, 0, err
	}
	near := prepared.NearNode(r, &q.Service, from)
	res := &berth.QueryResult{Service: q.Service.Service, DNS: q.DNS, Datacenter: p.cfg.Datacenter}
	res.Nodes = prepared.Instances(r, &q.Service, near)
	res.Sorted = near != "" && len(res.Nodes) > 0
	if len(res.Nodes) == 0 {
		p.failOver(ctx, q, res)
	}
	if limit > 0 && len(res.Nodes) > limit {
		res.Nodes = res.Nodes[:limit]
	}
	return res, r.Index(), nil
}

// QueryExplain gives the query that a name runs, its template filled in.
func (s *Store) QueryExplain(_ context.Context, idOrName string) (*berth.PreparedQuery, error) {
	return prepared.Explain(s.state().Read(), idOrName)
}

// failOver asks the query's other datacenters until one has instances.
func (r *router) failOver(ctx context.Context, q *berth.PreparedQuery, res *berth.QueryResult) {
	for _, dc := range prepared.FailoverTargets(q.Service.Failover, r.cfg.Datacenter, r.directory.Datacenters) {
		res.Failovers++
		nodes, err := r.queryAt(ctx, dc, &q.Service)
		if err != nil {
			r.log.Debug("prepared query fail-over", "datacenter", dc, "err", err)
			continue
		}
		if len(nodes) > 0 {
			res.Nodes, res.Datacenter = nodes, dc
			return
		}
	}
}

// wireQuery asks another server to run a prepared query: by name in this datacenter, by
// its service part in another one.
type wireQuery struct {
	Name, Near, Agent, IP string
	Limit                 int
	Service               *berth.ServiceQuery
}

type wireQueryResult struct {
	Result *berth.QueryResult
	Index  uint64
}

func (r *router) queryAt(ctx context.Context, dc string, q *berth.ServiceQuery) ([]*berth.HealthEntry, error) {
	var out wireQueryResult
	err := r.tryDatacenter(dc, func(to remote) (err error) {
		out, err = to.query(ctx, &wireQuery{Service: q})
		return err
	})
	if err != nil || out.Result == nil {
		return nil, err
	}
	return out.Result.Nodes, nil
}
