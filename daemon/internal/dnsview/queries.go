package dnsview

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/choice"
	"berth/store"
)

// targetWait keeps a silent datacenter from using up the time that DNS has for those after it.
const targetWait = time.Second

// Query executes a prepared query for the client at source, from this agent's replica where that is possible.
func (r *remote) Query(ctx context.Context, dc, name string, source netip.Addr) (*berth.QueryResult, error) {
	atServer := func() (*berth.QueryResult, error) { return r.queryServer(ctx, dc, name, source) }
	queries, own := store.NewQueries(r.store), r.now.Load()
	if dc != "" && !strings.EqualFold(dc, r.datacenter) || !queries.Known() || own != nil && own.Rights == nil {
		return atServer()
	}
	q, err := queries.Find(name)
	if err != nil {
		return nil, err
	}
	rights, err := q.Rights()
	if err != nil {
		return atServer() // what an unknown token may do depends on the server's configuration
	}
	needsSecret := rights != nil && !rights.DryRun // another datacenter must see the token, which only servers have
	if rights == nil && own != nil {
		rights = own.Rights
	}

	res := &berth.QueryResult{Service: q.Service.Service, DNS: q.DNS, Datacenter: r.datacenter}
	hosts, _ := store.LiveOf(r.store).Hosts()
	res.Nodes, res.Sorted = q.Instances(store.LiveOf(r.store).View().Service, berth.QuerySource{Agent: r.node, IP: source})
	switch live, f := withoutHosts(res.Nodes, hosts.Failed), q.Service.Failover; {
	case len(live) > 0:
		res.Nodes = live
	case f.NearestN == 0 && len(f.Datacenters)+len(f.Targets) == 0:
	case len(res.Nodes) == 0 && (needsSecret || r.store.Leader() != ""):
		return atServer()
	case !needsSecret:
		if err := r.failOver(ctx, q, res); err != nil && len(res.Nodes) == 0 {
			return nil, err
		}
	}
	if rights != nil {
		res.Nodes = slices.DeleteFunc(res.Nodes, func(e *berth.HealthEntry) bool {
			return !r.reads(rights, acl.Node, e.Node.Name) || !r.reads(rights, acl.Service, e.Service.Name)
		})
	}
	return res, nil
}

// failOver puts the instances of the first target that has any into res. If none has, and one could not be asked, it
// returns an error: clients would cache an NXDOMAIN.
func (r *remote) failOver(ctx context.Context, q *store.LocalQuery, res *berth.QueryResult) (failure error) {
	targets := q.Targets()
	if len(targets) == 0 && q.Service.Failover.NearestN > 0 {
		return berth.ErrNoServers
	}
	for i, dc := range targets {
		if strings.EqualFold(dc, r.datacenter) {
			continue
		}
		attempt, cancel := ctx, func() {}
		if i < len(targets)-1 {
			attempt, cancel = context.WithTimeout(ctx, targetWait)
		}
		all, err := r.Service(attempt, dc, q.Service.Service)
		cancel()
		res.Failovers++
		if err != nil {
			failure = err
		} else if nodes := q.Match(all); len(nodes) > 0 {
			res.Nodes, res.Datacenter, res.Sorted = nodes, dc, false
			return nil
		}
	}
	return failure
}

// reads authorizes one name of a result as the API does: a dry run only notes what it would deny.
func (r *remote) reads(rights *acl.Rights, what acl.Resource, name string) bool {
	if rights.Off || rights.Allows(what, acl.Read, name) {
		return true
	}
	if rights.DryRun {
		r.store.Note(berth.ACLUse{
			Accessor: rights.Accessor, Endpoint: "GET /v1/query/",
			Resource: what.String(), Level: acl.Read.String(), Name: "*", Count: 1,
		})
	}
	return rights.DryRun
}

func withoutHosts(entries []*berth.HealthEntry, nodes []string) []*berth.HealthEntry {
	failed := choice.NewHosts(nodes)
	return slices.DeleteFunc(slices.Clone(entries), func(e *berth.HealthEntry) bool { return failed.Has(e.Node.Name) })
}
