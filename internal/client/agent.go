package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/lookups"
	"berth/internal/serviceurl"
)

// Agent has the calls for the agent itself, its membership and its own services.
type Agent struct{ c *Client }

// Agent returns the calls for the agent itself.
func (c *Client) Agent() Agent { return Agent{c} }

// Self returns the agent's configuration and statistics.
func (a Agent) Self(ctx context.Context) (apitypes.AgentSelf, error) {
	return get[apitypes.AgentSelf](ctx, a.c, "/v1/agent/self", nil)
}

const pathVersion = "/v1/agent/version"

// Version returns the agent's version. It needs no token.
func (a Agent) Version(ctx context.Context) (apitypes.AgentVersion, error) {
	return get[apitypes.AgentVersion](ctx, a.c, pathVersion, nil)
}

// AddsHostToken reports whether the agent adds its host's token to this client's requests. It is false after an error.
func (a Agent) AddsHostToken(ctx context.Context) bool {
	resp, err := a.c.Open(ctx, http.MethodGet, pathVersion, nil, nil)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.Header.Get(HeaderHostToken) != ""
}

// TestNotification makes the agent send a test to its receiver.
func (a Agent) TestNotification(ctx context.Context) (apitypes.TestNotification, error) {
	return call[apitypes.TestNotification](ctx, a.c, http.MethodPut, "/v1/agent/notify/test", nil, nil)
}

// Reload makes the agent read its configuration again.
func (a Agent) Reload(ctx context.Context) (apitypes.Reloaded, error) {
	done, err := call[apitypes.Reloaded](ctx, a.c, http.MethodPut, "/v1/agent/reload", nil, nil)
	if errors.Is(err, io.EOF) { // Consul says nothing
		err = nil
	}
	return done, err
}

// SetToken sets one of the tokens that the agent itself uses.
func (a Agent) SetToken(ctx context.Context, kind, secret string) error {
	return a.c.Put(ctx, "/v1/agent/token/"+Segment(kind), nil, apitypes.AgentTokenRequest{Token: secret}, nil)
}

// Monitor streams the agent's log from a level on. The caller closes it.
func (a Agent) Monitor(ctx context.Context, level string, asJSON bool) (io.ReadCloser, error) {
	q := Query("loglevel", level, "logjson", when(asJSON, "true"))
	return stream(ctx, a.c, http.MethodGet, "/v1/agent/monitor", q, nil)
}

// Login returns a login for the web UI that lasts for ttl, and only reads unless write is set.
func (a Agent) Login(ctx context.Context, ttl time.Duration, write bool) (Login, error) {
	q := Query("ttl", ttl.String(), "write", strconv.FormatBool(write))
	return call[Login](ctx, a.c, http.MethodPost, PathLogin, q, nil)
}

// MemberQuery selects members. The zero value is all of the LAN pool.
type MemberQuery struct {
	WAN    bool
	Filter string
}

// Members returns the members of a gossip pool.
func (a Agent) Members(ctx context.Context, q MemberQuery) ([]berth.Member, error) {
	return get[[]berth.Member](ctx, a.c, "/v1/agent/members", Query("wan", when(q.WAN, "1"), "filter", q.Filter))
}

// Join makes the agent join the member at an address.
func (a Agent) Join(ctx context.Context, address string, wan bool) error {
	return a.c.Put(ctx, "/v1/agent/join/"+Segment(address), Query("wan", when(wan, "1")), nil, nil)
}

// Leave makes the agent leave its cluster and stop.
func (a Agent) Leave(ctx context.Context) error {
	return a.c.Put(ctx, "/v1/agent/leave", nil, nil, nil)
}

// ForceLeaveOptions say where ForceLeave looks, and whether it takes the member off the list.
type ForceLeaveOptions struct{ Prune, WAN bool }

// ForceLeave marks a failed member as left.
func (a Agent) ForceLeave(ctx context.Context, node string, o ForceLeaveOptions) error {
	q := Query("wan", when(o.WAN, "1"))
	if o.Prune {
		q.Set("prune", "")
	}
	return a.c.Put(ctx, "/v1/agent/force-leave/"+Segment(node), q, nil, nil)
}

// Services returns the agent's instances by ID.
func (a Agent) Services(ctx context.Context) (map[string]apitypes.AgentService, error) {
	return get[map[string]apitypes.AgentService](ctx, a.c, "/v1/agent/services", nil)
}

// Checks returns the agent's checks by ID.
func (a Agent) Checks(ctx context.Context) (map[string]berth.Check, error) {
	return get[map[string]berth.Check](ctx, a.c, "/v1/agent/checks", nil)
}

// Register adds an instance to the agent, or replaces it.
func (a Agent) Register(ctx context.Context, d berth.ServiceDefinition) error {
	return a.c.Put(ctx, "/v1/agent/service/register", nil, d, nil)
}

// Replace is Register, and also removes the instance's other checks.
func (a Agent) Replace(ctx context.Context, d berth.ServiceDefinition) error {
	return a.c.Put(ctx, "/v1/agent/service/register", url.Values{"replace-existing-checks": {"true"}}, d, nil)
}

// Deregister removes one of the agent's instances.
func (a Agent) Deregister(ctx context.Context, id string) error {
	return a.c.Put(ctx, "/v1/agent/service/deregister/"+Segment(id), nil, nil, nil)
}

// Maintenance is the beginning or the end of a maintenance.
type Maintenance struct {
	Enable bool
	Reason string
	For    time.Duration // 0 is until it is ended
	Node   string        // whose agent has the instance; "" is this one
}

func (m Maintenance) query() url.Values {
	return Query("enable", strconv.FormatBool(m.Enable), "reason", m.Reason,
		"for", when(m.For != 0, m.For.String()), "node", m.Node)
}

// MaintainNode begins or ends the maintenance of the agent's node.
func (a Agent) MaintainNode(ctx context.Context, m Maintenance) error {
	return a.c.Put(ctx, "/v1/agent/maintenance", m.query(), nil, nil)
}

// MaintainService begins or ends the maintenance of an instance.
func (a Agent) MaintainService(ctx context.Context, id string, m Maintenance) error {
	return a.c.Put(ctx, "/v1/agent/service/maintenance/"+Segment(id), m.query(), nil, nil)
}

// ContainerQuery selects containers. The zero value is all of the agent's host.
type ContainerQuery struct {
	Prefix string // of a name or an ID
	Node   string
}

// Containers returns what is registered for the containers of one host, and why.
func (a Agent) Containers(ctx context.Context, q ContainerQuery) ([]berth.ContainerReport, error) {
	return get[[]berth.ContainerReport](ctx, a.c, "/v1/agent/explain", Query("container", q.Prefix, "node", q.Node))
}

// Reach returns how the agent's host and its containers can call a service.
func (a Agent) Reach(ctx context.Context, service string, params ...string) (serviceurl.Report, error) {
	return get[serviceurl.Report](ctx, a.c, "/v1/agent/reach/"+Segment(service), Query(params...))
}

// Resolve has the DNS of a node's agent answer one query. An empty node is this agent.
func (a Agent) Resolve(ctx context.Context, node, name, recordType string) (berth.Resolution, error) {
	return get[berth.Resolution](ctx, a.c, "/v1/agent/resolve", Query("node", node, "name", name, "type", recordType))
}

// ExplainName is Resolve at this agent, with the decision. An older agent gives none.
func (a Agent) ExplainName(ctx context.Context, name, recordType string) (berth.Resolution, error) {
	return get[berth.Resolution](ctx, a.c, "/v1/agent/resolve", Query("name", name, "type", recordType, "why", "true"))
}

// Lookups returns which clients have asked this agent's DNS for a service, or for any if service is empty.
func (a Agent) Lookups(ctx context.Context, service string) (lookups.Host, error) {
	return get[lookups.Host](ctx, a.c, "/v1/agent/lookups", Query("service", service))
}
