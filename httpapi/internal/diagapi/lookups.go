package diagapi

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/httpapi/internal/web"

	"berth/internal/acl"
	"berth/internal/client"
	"berth/internal/lookups"
)

// AgentLookups answers GET /v1/agent/lookups with the clients that have asked this agent's DNS for services.
func (h *Handlers) AgentLookups(c *web.Call) (any, error) {
	if h.cfg.Lookups == nil {
		return lookups.Without(h.cfg.NodeName, lookups.StatusOff), nil
	}
	return readableLookups(c, h.cfg.Lookups(c.Form.Get("service"))), nil
}

const maxLookupsTimeout = 5 * time.Second

// CatalogLookups answers GET /v1/catalog/lookups with the lookups of all hosts.
func (h *Handlers) CatalogLookups(c *web.Call) (any, error) {
	timeout, err := time.ParseDuration(cmp.Or(c.Form.Get("timeout"), explainLimit.String()))
	if err != nil || timeout <= 0 || timeout > maxLookupsTimeout {
		return nil, berth.Invalid("Invalid timeout: give a time such as 500ms, at most " + maxLookupsTimeout.String())
	}
	nodes, err := h.agentNodes(c)
	if err != nil {
		return nil, err
	}
	nodes = web.Visible(c, nodes, func(node string) bool { return c.Reads(acl.Node, node) })
	ctx, cancel := context.WithTimeout(c.Ctx, timeout)
	defer cancel()
	service, hosts := c.Form.Get("service"), make([]lookups.Host, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { hosts[i] = h.hostLookups(c, ctx, node, service) })
	}
	wg.Wait()
	for i := range hosts {
		hosts[i] = readableLookups(c, hosts[i])
	}
	return hosts, nil
}

// hostLookups asks the agent of one node.
func (h *Handlers) hostLookups(c *web.Call, ctx context.Context, node, service string) lookups.Host {
	unreachable := lookups.Without(node, lookups.StatusUnreachable)
	resp, err := h.askAgent(c, ctx, node, "/v1/agent/lookups", client.Query("service", service))
	if err != nil {
		return unreachable
	}
	var host lookups.Host
	switch {
	case resp.StatusCode == http.StatusNotFound:
		return lookups.Without(node, lookups.StatusUnsupported)
	case resp.StatusCode != http.StatusOK || json.NewDecoder(resp.Body).Decode(&host) != nil:
		h.cfg.Logger.Debug("an agent does not send its lookups", "node", node, "status", resp.StatusCode)
		return unreachable
	}
	host.Node, host.Lookups = node, web.List(host.Lookups)
	return host
}

// readableLookups keeps the rows of which the token may read both ends. As in readsContainer, a container without a
// service may belong to any.
func readableLookups(c *web.Call, host lookups.Host) lookups.Host {
	if c.ReadsEvery(acl.Service) {
		return host
	}
	c.MarkFiltered() // whether or not it leaves something out, so that names cannot be probed
	hidden := func(service string) bool { return service != "" && !c.Reads(acl.Service, service) }
	host.Lookups = slices.DeleteFunc(host.Lookups, func(l lookups.Lookup) bool {
		return hidden(l.Service) || hidden(l.Suggestion) || slices.ContainsFunc(l.ClientServices, hidden) ||
			l.Container != "" && len(l.ClientServices) == 0
	})
	return host
}
