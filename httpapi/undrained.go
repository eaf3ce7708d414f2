package httpapi

import (
	"context"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/acl"
	"berth/internal/client"
)

const (
	replicaLimit    = 2 * time.Second // for each agent, so that one that waits for its turn does not count as silent
	replicaRequests = 64              // at a time
)

// undrained is where the instances of a service are still in use.
type undrained struct {
	Instances []undrainedInstance
	Silent    []string // live agents that did not respond
	Failed    []string `json:",omitempty"` // agents that gossip has marked failed, which are not asked
}

type undrainedInstance struct {
	Node, ServiceID string
	Agents          []string // whose replica has the instance without a drain
}

// healthUndrained answers GET /v1/health/undrained/<service>. Each agent answers DNS from a replica of its own, so a
// drain is complete only when all of them have it.
func healthUndrained(c *call) (any, error) {
	out := undrained{Instances: []undrainedInstance{}, Silent: []string{}}
	var agents []string
	for _, m := range c.s.cfg.Store.Members(false) {
		if m.Status == berth.MemberAlive {
			agents = append(agents, m.Name)
		} else if m.Status == berth.MemberFailed && c.reads(acl.Node, m.Name) {
			out.Failed = append(out.Failed, m.Name)
		}
	}
	slices.Sort(out.Failed)
	slices.Sort(agents)
	replicas, errs := make([][]berth.HealthEntry, len(agents)), make([]error, len(agents))
	var g errgroup.Group
	g.SetLimit(replicaRequests)
	for i, agent := range agents {
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(c.ctx, replicaLimit)
			defer cancel()
			replicas[i], errs[i] = c.s.replicaOf(ctx, agent, c.tail)
			return nil
		})
	}
	_ = g.Wait() // the functions return no errors

	places := map[[2]string]int{} // in out.Instances, by node and ID
	for i, agent := range agents {
		if !c.reads(acl.Node, agent) {
			agent = "(hidden by ACLs)" // it counts all the same
		}
		if errs[i] != nil {
			c.s.log.Debug("an agent does not show its replica", "node", agents[i], "err", errs[i])
			out.Silent = append(out.Silent, agent)
		}
		for _, e := range replicas[i] {
			if e.Node == nil || e.Service == nil || isDrained(&e) {
				continue
			}
			if !c.writesService(e.Service.Name) && !c.reads(acl.Node, e.Node.Name) {
				continue // the token cannot have drained it
			}
			key := [2]string{e.Node.Name, e.Service.ID}
			if _, known := places[key]; !known {
				places[key] = len(out.Instances)
				out.Instances = append(out.Instances, undrainedInstance{Node: key[0], ServiceID: key[1]})
			}
			in := &out.Instances[places[key]]
			in.Agents = append(in.Agents, agent)
		}
	}
	return out, nil
}

func isDrained(e *berth.HealthEntry) bool {
	return slices.ContainsFunc(e.Checks, func(k *berth.Check) bool {
		return k.CheckID == berth.ServiceMaintenancePrefix+e.Service.ID
	})
}

// replicaOf reads a service from one agent's replica, with that agent's own permissions. Older agents support this too.
func (s *Server) replicaOf(ctx context.Context, node, service string) (entries []berth.HealthEntry, err error) {
	agent := client.InProcess(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set(headerAs, node)
		if !s.cfg.Store.Forward(w, r, berth.Route{Node: node}) {
			s.InternalHandler().ServeHTTP(w, r)
		}
	}))
	err = agent.Get(ctx, "/v1/health/service/"+client.Segment(service), client.Query("stale", "true"), &entries)
	return entries, err
}
