package diagapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/text/plain"
)

// AgentExplain answers GET /v1/agent/explain with what is registered of each container, and why.
func (h *Handlers) AgentExplain(c *web.Call) (any, error) {
	if h.cfg.Explainer == nil {
		return nil, web.StatusError(http.StatusNotFound, "Docker registration is not enabled on this agent")
	}
	missing, err := onlyMissing(c)
	if err != nil {
		return nil, err
	}
	if err := h.cfg.Explainer.Trouble(); err != nil {
		c.Writer.Header().Set(web.HeaderWarning, plain.Line(err.Error()))
	}
	container := c.Form.Get("container")
	reports := h.cfg.Explainer.Explain(container)
	if !c.ReadsEvery(acl.Service) {
		c.MarkFiltered() // whether or not it leaves something out, so that names cannot be probed
		reports = web.Visible(c, reports, func(r berth.ContainerReport) bool { return readsContainer(c, r) })
	}
	if container != "" && len(reports) == 0 {
		return nil, web.StatusError(http.StatusNotFound, "No container matches "+container)
	}
	if missing {
		reports = slices.DeleteFunc(reports, isRegistered)
	}
	return web.List(reports), nil
}

// onlyMissing tells whether registered=false asks for the containers of which something is not registered.
func onlyMissing(c *web.Call) (bool, error) {
	switch v := c.Form.Get("registered"); v {
	case "":
		return false, nil
	case "false":
		return true, nil
	default:
		return false, berth.Invalid(fmt.Sprintf("Invalid value for registered: %q. Use false for containers of which something is not registered, or leave it out for all", v))
	}
}

// isRegistered tells whether a container is registered with all its ports.
func isRegistered(r berth.ContainerReport) bool {
	return r.Reason == "" && !slices.ContainsFunc(r.Ports, func(p berth.PortReport) bool { return p.Reason != "" })
}

// AgentResolve answers GET /v1/agent/resolve with what this agent's DNS answers now, and with ?why also the decision.
func (h *Handlers) AgentResolve(c *web.Call) (any, error) {
	if h.cfg.Resolve == nil {
		return nil, web.StatusError(http.StatusNotFound, "This agent has no DNS")
	}
	if c.Form.Get("name") == "" {
		return nil, berth.Invalid("Missing name: say what to resolve, as in ?name=web.service.consul&type=SRV")
	}
	if err := h.mayResolve(c, c.Form.Get("name")); err != nil {
		return nil, err
	}
	if !c.Form.Has("why") || h.cfg.ExplainName == nil {
		return h.cfg.Resolve(c.Ctx, c.Form.Get("name"), c.Form.Get("type"))
	}
	r, err := h.cfg.ExplainName(c.Ctx, c.Form.Get("name"), c.Form.Get("type"))
	if d := r.Decision; d != nil && d.Service != "" && !c.Reads(acl.Service, d.Service) { // the name is an alias
		c.MarkFiltered()
		r.Decision = &berth.Decision{Source: d.Source, Summary: d.Summary}
	}
	return r, err
}

// explainLimit is how long the agents of all hosts may need for their answers.
const explainLimit = 2 * time.Second

// hostContainers keeps the members of a report that only a later version knows.
type hostContainers = apitypes.HostContainersOf[json.RawMessage]

// CatalogExplain answers GET /v1/catalog/explain with the containers of all hosts.
func (h *Handlers) CatalogExplain(c *web.Call) (any, error) {
	if _, err := onlyMissing(c); err != nil {
		return nil, err
	}
	nodes, err := h.agentNodes(c)
	if err != nil {
		return nil, err
	}
	nodes = web.Visible(c, nodes, func(node string) bool { return c.Reads(acl.Agent, node) })
	ctx, cancel := context.WithTimeout(c.Ctx, explainLimit)
	defer cancel()
	q := client.Query("container", c.Form.Get("container"), "registered", c.Form.Get("registered"))
	answers := make([]*hostContainers, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { answers[i] = h.explainHost(c, ctx, node, q) })
	}
	wg.Wait()
	answers = slices.DeleteFunc(answers, func(h *hostContainers) bool { return h == nil })
	if c.ReadsEvery(acl.Service) {
		qualifyNames(answers)
		return answers, nil
	}
	c.MarkFiltered()
	return slices.DeleteFunc(answers, func(h *hostContainers) bool {
		h.Containers = readableContainers(c, h.Containers)
		return len(h.Containers) == 0 && h.Error == "" && c.Form.Get("container") != ""
	}), nil
}

// agentNodes returns the nodes that have an agent, sorted.
func (h *Handlers) agentNodes(c *web.Call) ([]string, error) {
	checks, _, err := h.cfg.Store.StateChecks(c.Ctx, berth.StatusAny, berth.QueryOptions{Consistency: berth.ConsistencyStale})
	if err != nil {
		return nil, err
	}
	var nodes []string
	for _, k := range checks {
		if k.CheckID == berth.NodeHealthCheckID {
			nodes = append(nodes, k.Node)
		}
	}
	slices.Sort(nodes)
	return nodes, nil
}

// askAgent sends a GET to the agent of one node, with that agent's own permissions. The client's token stays here: it
// allows the answer, and other hosts need not know it.
func (h *Handlers) askAgent(c *web.Call, ctx context.Context, node, path string, q url.Values) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, path+"?node="+url.QueryEscape(node)+"&"+q.Encode(), http.NoBody)
	if err != nil {
		return nil, err
	}
	r.Header.Set(web.HeaderAs, node)
	return client.Answer(h.cfg.Internal, r)
}

// explainHost asks the agent of one node; nil: it registers no containers, or has none of that name.
func (h *Handlers) explainHost(c *web.Call, ctx context.Context, node string, q url.Values) *hostContainers {
	out := &hostContainers{Node: node, Containers: []json.RawMessage{}}
	resp, err := h.askAgent(c, ctx, node, "/v1/agent/explain", q)
	if err == nil && resp.StatusCode == http.StatusOK {
		out.Warning = resp.Header.Get(web.HeaderWarning)
		err = json.NewDecoder(resp.Body).Decode(&out.Containers)
	}
	switch {
	case err != nil || ctx.Err() != nil || resp.StatusCode == http.StatusServiceUnavailable:
		h.cfg.Logger.Debug("an agent does not say what it registers", "node", node, "err", err)
		out.Containers, out.Error = []json.RawMessage{}, "does not answer"
	case resp.StatusCode == http.StatusNotFound:
		return nil
	case resp.StatusCode != http.StatusOK:
		text, _ := io.ReadAll(resp.Body) // is in memory
		out.Error = strings.TrimSpace(string(text))
	}
	return out
}
