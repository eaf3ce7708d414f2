package httpapi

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
	"berth/internal/acl"
	"berth/internal/client"
	"berth/internal/text/plain"
)

// agentExplain answers GET /v1/agent/explain with what is registered of each container, and why.
func agentExplain(c *call) (any, error) {
	if c.s.cfg.Explainer == nil {
		return nil, httpError(http.StatusNotFound, "Docker registration is not enabled on this agent")
	}
	missing, err := c.onlyMissing()
	if err != nil {
		return nil, err
	}
	if err := c.s.cfg.Explainer.Trouble(); err != nil {
		c.w.Header().Set(headerWarning, plain.Line(err.Error()))
	}
	container := c.form.get("container")
	reports := c.s.cfg.Explainer.Explain(container)
	if !c.readsEvery(acl.Service) {
		c.hidden() // whether or not it leaves something out, so that names cannot be probed
		reports = visible(c, reports, c.readsContainer)
	}
	if container != "" && len(reports) == 0 {
		return nil, httpError(http.StatusNotFound, "No container matches "+container)
	}
	if missing {
		reports = slices.DeleteFunc(reports, isRegistered)
	}
	return list(reports), nil
}

// onlyMissing tells whether registered=false asks for the containers of which something is not registered.
func (c *call) onlyMissing() (bool, error) {
	switch v := c.form.get("registered"); v {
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

// agentResolve answers GET /v1/agent/resolve with what this agent's DNS answers now.
func agentResolve(c *call) (any, error) {
	if c.s.cfg.Resolve == nil {
		return nil, httpError(http.StatusNotFound, "This agent has no DNS")
	}
	if c.form.get("name") == "" {
		return nil, berth.Invalid("Missing name: say what to resolve, as in ?name=web.service.consul&type=SRV")
	}
	if err := c.mayResolve(c.form.get("name")); err != nil {
		return nil, err
	}
	return c.s.cfg.Resolve(c.ctx, c.form.get("name"), c.form.get("type"))
}

// explainLimit is how long the agents of all hosts may need for their answers.
const explainLimit = 2 * time.Second

// hostContainers is what one agent answers to /v1/agent/explain.
type hostContainers struct {
	Node       string
	Containers []json.RawMessage
	Error      string `json:",omitempty"` // there is no answer
	Warning    string `json:",omitempty"` // containers may be missing or shown as last seen
}

// catalogExplain answers GET /v1/catalog/explain with the containers of all hosts.
func catalogExplain(c *call) (any, error) {
	if _, err := c.onlyMissing(); err != nil {
		return nil, err
	}
	nodes, err := c.agentNodes()
	if err != nil {
		return nil, err
	}
	nodes = visible(c, nodes, func(node string) bool { return c.reads(acl.Agent, node) })
	ctx, cancel := context.WithTimeout(c.ctx, explainLimit)
	defer cancel()
	q := client.Query("container", c.form.get("container"), "registered", c.form.get("registered"))
	answers := make([]*hostContainers, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { answers[i] = c.explainHost(ctx, node, q) })
	}
	wg.Wait()
	answers = slices.DeleteFunc(answers, func(h *hostContainers) bool { return h == nil })
	if c.readsEvery(acl.Service) {
		return answers, nil
	}
	c.hidden()
	return slices.DeleteFunc(answers, func(h *hostContainers) bool {
		h.Containers = c.readableContainers(h.Containers)
		return len(h.Containers) == 0 && h.Error == "" && c.form.get("container") != ""
	}), nil
}

// agentNodes returns the nodes that have an agent, sorted.
func (c *call) agentNodes() ([]string, error) {
	checks, _, err := c.s.cfg.Store.StateChecks(c.ctx, berth.StatusAny, berth.QueryOptions{Consistency: berth.ConsistencyStale})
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
func (c *call) askAgent(ctx context.Context, node, path string, q url.Values) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, path+"?node="+url.QueryEscape(node)+"&"+q.Encode(), http.NoBody)
	if err != nil {
		return nil, err
	}
	r.Header.Set(headerAs, node)
	return client.Answer(c.s.InternalHandler(), r)
}

// explainHost asks the agent of one node; nil: it registers no containers, or has none of that name.
func (c *call) explainHost(ctx context.Context, node string, q url.Values) *hostContainers {
	out := &hostContainers{Node: node, Containers: []json.RawMessage{}}
	resp, err := c.askAgent(ctx, node, "/v1/agent/explain", q)
	if err == nil && resp.StatusCode == http.StatusOK {
		out.Warning = resp.Header.Get(headerWarning)
		err = json.NewDecoder(resp.Body).Decode(&out.Containers)
	}
	switch {
	case err != nil || ctx.Err() != nil || resp.StatusCode == http.StatusServiceUnavailable:
		c.s.log.Debug("an agent does not say what it registers", "node", node, "err", err)
		out.Containers, out.Error = []json.RawMessage{}, "does not answer"
	case resp.StatusCode == http.StatusNotFound:
		return nil
	case resp.StatusCode != http.StatusOK:
		text, _ := io.ReadAll(resp.Body) // is in memory
		out.Error = strings.TrimSpace(string(text))
	}
	return out
}
