package diagapi

import (
	"context"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
	"berth/internal/choice"
	"berth/internal/client"
)

const (
	replicaLimit    = 2 * time.Second // for each agent, so that one that waits for its turn does not count as silent
	replicaRequests = 64              // at a time
)

// Undrained answers GET /v1/health/undrained/<service>. Each agent answers DNS from a replica of its own, so a
// drain is complete only when all of them have it. Only gossip excuses an agent: one that this host alone cannot reach
// goes on answering its own clients.
func (h *Handlers) Undrained(c *web.Call) (any, error) {
	out := apitypes.Undrained{Instances: []apitypes.UndrainedInstance{}, Silent: []string{}}
	var agents []string
	for _, m := range h.cfg.Store.Members(false) {
		if m.Status == berth.MemberAlive {
			agents = append(agents, m.Name)
		} else if m.Status == berth.MemberFailed && c.Reads(acl.Node, m.Name) {
			out.Failed = append(out.Failed, m.Name)
		}
	}
	slices.Sort(out.Failed)
	slices.Sort(agents)
	replicas, errs := make([][]*berth.HealthEntry, len(agents)), make([]error, len(agents))
	var g errgroup.Group
	g.SetLimit(replicaRequests)
	for i, agent := range agents {
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(c.Ctx, replicaLimit)
			defer cancel()
			replicas[i], errs[i] = h.replicaOf(ctx, agent, c.Tail)
			return nil
		})
	}
	_ = g.Wait() // the functions return no errors

	places := map[[2]string]int{} // in out.Instances, by node and ID
	for i, agent := range agents {
		if !c.Reads(acl.Node, agent) {
			agent = "(hidden by ACLs)" // it counts all the same
		}
		if errs[i] != nil {
			h.cfg.Logger.Debug("an agent does not show its replica", "node", agents[i], "err", errs[i])
			out.Silent = append(out.Silent, agent)
		}
		for _, e := range replicas[i] {
			if e == nil || e.Node == nil || e.Service == nil || slices.ContainsFunc(e.Checks, choice.IsDrain) {
				continue
			}
			if !c.WritesService(e.Service.Name) && !c.Reads(acl.Node, e.Node.Name) {
				continue // the token cannot have drained it
			}
			key := [2]string{e.Node.Name, e.Service.ID}
			if _, known := places[key]; !known {
				places[key] = len(out.Instances)
				out.Instances = append(out.Instances, apitypes.UndrainedInstance{Node: key[0], ServiceID: key[1]})
			}
			in := &out.Instances[places[key]]
			in.Agents = append(in.Agents, agent)
		}
	}
	return out, nil
}

// replicaOf reads a service from one agent's replica, with that agent's own permissions. Older agents support this too.
func (h *Handlers) replicaOf(ctx context.Context, node, service string) (entries []*berth.HealthEntry, err error) {
	if h.cfg.Live != nil {
		if entries, asked, err := h.cfg.Live.ServiceAt(ctx, node, service); asked {
			return entries, err
		}
	}
	agent := client.InProcess(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set(web.HeaderAs, node)
		if node == h.cfg.NodeName || !h.cfg.Store.Forward(w, r, berth.Route{Node: node}) {
			h.cfg.Internal.ServeHTTP(w, r)
		}
	}))
	err = agent.Get(ctx, "/v1/health/service/"+client.Segment(service), client.Query("stale", "true", "live", "true"), &entries)
	return entries, err
}
