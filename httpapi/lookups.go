package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"berth"

	"berth/internal/acl"
	"berth/internal/client"
	"berth/internal/lookups"
)

// agentLookups answers GET /v1/agent/lookups with the clients that have asked this agent's DNS for services.
func agentLookups(c *call) (any, error) {
	if c.s.cfg.Lookups == nil {
		return lookups.Without(c.s.cfg.Self.NodeName, lookups.StatusOff), nil
	}
	return c.readableLookups(c.s.cfg.Lookups(c.form.get("service"))), nil
}

const maxLookupsTimeout = 5 * time.Second

// catalogLookups answers GET /v1/catalog/lookups with the lookups of all hosts.
func catalogLookups(c *call) (any, error) {
	timeout, err := time.ParseDuration(cmp.Or(c.form.get("timeout"), explainLimit.String()))
	if err != nil || timeout <= 0 || timeout > maxLookupsTimeout {
		return nil, berth.Invalid("Invalid timeout: give a time such as 500ms, at most " + maxLookupsTimeout.String())
	}
	nodes, err := c.agentNodes()
	if err != nil {
		return nil, err
	}
	nodes = visible(c, nodes, func(node string) bool { return c.reads(acl.Node, node) })
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	service, hosts := c.form.get("service"), make([]lookups.Host, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { hosts[i] = c.hostLookups(ctx, node, service) })
	}
	wg.Wait()
	for i := range hosts {
		hosts[i] = c.readableLookups(hosts[i])
	}
	return hosts, nil
}

// hostLookups asks the agent of one node.
func (c *call) hostLookups(ctx context.Context, node, service string) lookups.Host {
	unreachable := lookups.Without(node, lookups.StatusUnreachable)
	resp, err := c.askAgent(ctx, node, "/v1/agent/lookups", client.Query("service", service))
	if err != nil {
		return unreachable
	}
	var host lookups.Host
	switch {
	case resp.StatusCode == http.StatusNotFound:
		return lookups.Without(node, lookups.StatusUnsupported)
	case resp.StatusCode != http.StatusOK || json.NewDecoder(resp.Body).Decode(&host) != nil:
		c.s.log.Debug("an agent does not send its lookups", "node", node, "status", resp.StatusCode)
		return unreachable
	}
	host.Node, host.Lookups = node, list(host.Lookups)
	return host
}

// readableLookups keeps the rows of which the token may read both ends. As in readsContainer, a container without a
// service may belong to any.
func (c *call) readableLookups(host lookups.Host) lookups.Host {
	if c.readsEvery(acl.Service) {
		return host
	}
	c.hidden() // whether or not it leaves something out, so that names cannot be probed
	hidden := func(service string) bool { return service != "" && !c.reads(acl.Service, service) }
	host.Lookups = slices.DeleteFunc(host.Lookups, func(l lookups.Lookup) bool {
		return hidden(l.Service) || hidden(l.Suggestion) || slices.ContainsFunc(l.ClientServices, hidden) ||
			l.Container != "" && len(l.ClientServices) == 0
	})
	return host
}
