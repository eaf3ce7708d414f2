package httpapi

import (
	"context"
	"strings"

	"berth/httpapi/internal/web"
	"berth/internal/problems"

	"berth"
)

// Parts of [Store].
//
// Deprecated: use Store, or declare the methods that you need.
type (
	Coordinates = coordinateStore
	Events      = eventStore
	Forwarder   = forwarder
	Health      = healthStore
	KV          = kvStore
	Members     = memberStore
	Operator    = operatorStore
	Queries     = queryStore
	Registrar   = registrationStore
	Sessions    = sessionStore
	Snapshots   = snapshotStore
	Status      = statusStore
	Txn         = txnStore

	Catalog interface {
		Nodes(context.Context, berth.QueryOptions) ([]*berth.Node, berth.QueryMeta, error)
		Node(context.Context, string, berth.QueryOptions) (*berth.NodeServices, berth.QueryMeta, error)
		Services(context.Context, berth.QueryOptions) (map[string][]string, berth.QueryMeta, error)
		Service(context.Context, string, berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error)
		Datacenters() []string
	}

	Raft interface {
		RaftConfiguration(ctx context.Context) ([]berth.Server, uint64, error)
		RaftRemovePeer(ctx context.Context, id, address string) error
		TransferLeader(ctx context.Context, id string) error
	}

	Autopilot interface {
		AutopilotConfig() (berth.AutopilotConfig, error)
		SetAutopilotConfig(ctx context.Context, c berth.AutopilotConfig, cas bool) (bool, error)
		AutopilotHealth() (berth.AutopilotHealth, error)
	}
)

// Parts of [Agent].
//
// Deprecated: use Agent, or declare the methods that you need.
type (
	AgentServices interface {
		Services() []*berth.ServiceInstance
		RegisterService(ctx context.Context, def *berth.ServiceDefinition, replaceChecks bool) error
		DeregisterService(ctx context.Context, id string) error
		ServiceMaintenance(ctx context.Context, id string, m *berth.Maintenance) error
		Forget(ctx context.Context, d *berth.Deregistration) bool
	}

	AgentChecks interface {
		Checks() []*berth.Check
		RegisterCheck(ctx context.Context, def *berth.CheckDefinition) error
		DeregisterCheck(ctx context.Context, id string) error
		UpdateTTL(id, status, output string) error
	}
)

// Route is an endpoint of the API.
//
// Deprecated: docs/reference/http-api.md lists the endpoints.
type Route struct {
	Path    string // with a trailing slash: everything below it
	Methods string // separated by commas
}

// Routes lists all endpoints.
//
// Deprecated: docs/reference/http-api.md lists the endpoints.
func Routes() []Route {
	var routes []Route
	for _, e := range endpoints() {
		routes = append(routes, Route{Path: e.path, Methods: e.methods})
	}
	return routes
}

// Reference returns the text of docs/reference/http-api.md.
//
// Deprecated: read that file.
func Reference() string { return referencePage() }

// Verbs of an [Access].
//
// Deprecated: use ACLs.
const (
	Read  = "read"
	Write = "write"
	List  = "list"
)

// Access is what a request wants to do: a verb on a resource, with the resource's name where the
// request has one.
//
// Deprecated: use ACLs.
type Access struct {
	Resource string
	Verb     string
	Name     string
}

// Authorizer decides what the holder of a token may do. Authorize returns nil or an error that
// wraps berth.ErrPermissionDenied. With ACLs on, both must allow a request.
//
// Deprecated: use ACLs.
type Authorizer interface {
	Authorize(ctx context.Context, token string, a Access) error
}

// legacyAccess has the endpoints for which an Authorizer expects something else than their ACL
// need.
var legacyAccess = map[string]Access{
	"GET /v1/agent/version":          {Resource: "agent", Verb: Read},
	"GET /v1/agent/members":          {Resource: "node", Verb: List},
	"GET /v1/agent/services":         {Resource: "service", Verb: List},
	"GET /v1/agent/checks":           {Resource: "service", Verb: List},
	"GET /v1/catalog/datacenters":    {Resource: "node", Verb: List},
	"GET /v1/coordinate/datacenters": {Resource: "node", Verb: List},
	"GET /v1/coordinate/nodes":       {Resource: "node", Verb: List},
	"GET /v1/health/state/":          {Resource: "service", Verb: Read},
	"GET /v1/event/list":             {Resource: "event", Verb: List},
	"GET /v1/session/list":           {Resource: "session", Verb: List},
	"GET /v1/query":                  {Resource: "query", Verb: List},
	"GET /v1/snapshot":               {Resource: "operator", Verb: Read},
	"PUT /v1/snapshot":               {Resource: "operator", Verb: Write},
}

// authorizerFunc adapts an Authorizer to the calls. It returns nil for nil.
func authorizerFunc(a Authorizer) func(ctx context.Context, token, resource, verb, name string) error {
	if a == nil {
		return nil
	}
	return func(ctx context.Context, token, resource, verb, name string) error {
		return a.Authorize(ctx, token, Access{resource, verb, name})
	}
}

// authorizeEndpoint asks Config.Authorizer about the endpoint and the name in the path.
func (c *request) authorizeEndpoint() error {
	if c.s.cfg.Authorizer == nil {
		return nil
	}
	e := c.row
	route := e.methods + " " + e.path
	switch route {
	case "PUT /v1/agent/service/register", "PUT /v1/agent/check/register", "PUT /v1/txn",
		"PUT /v1/catalog/register", "PUT /v1/catalog/deregister", "PUT /v1/coordinate/update",
		"POST /v1/query":
		return nil // the names are in the body: the code that decodes it asks
	}
	a, listed := legacyAccess[route]
	switch {
	case listed:
	case strings.HasPrefix(e.path, "/v1/acl/") && web.IsRead(c.Request.Method):
		a = Access{Resource: "acl", Verb: Read}
	case strings.HasPrefix(e.path, "/v1/acl/"):
		a = Access{Resource: "acl", Verb: Write}
	case e.need.Scope == web.Nothing:
		a = Access{Resource: "operator", Verb: Read}
	default:
		a = Access{Resource: e.need.What.String(), Verb: e.need.Level.String()}
	}
	return c.AskAuthorizer(a.Resource, a.Verb, c.Tail)
}

// inferDependencies is for programs written against 0.2.0, whose Config had no fields for these methods of Store and
// Agent. The daemon sets the fields, so that the compiler checks them. A new dependency gets only a field.
func (c *Config) inferDependencies() {
	if c.AgentIndex == nil {
		c.AgentIndex, _ = c.Agent.(agentLookup)
	}
	if c.NodeParts == nil {
		c.NodeParts, _ = c.Store.(nodePartReader)
	}
	if c.Instances == nil {
		c.Instances, _ = c.Store.(instanceReader)
	}
	if c.Verifier == nil {
		c.Verifier, _ = c.Store.(stateVerifier)
	}
	if c.Findings == nil {
		c.Findings = func() []problems.Finding { return nil }
		if store, ok := c.Store.(interface{ Problems() []string }); ok {
			c.Findings = func() []problems.Finding { return problems.Unhealthy(store.Problems()) }
		}
	}
}
