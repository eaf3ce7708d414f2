package httpapi

import (
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// endpoints is the table of all endpoints; other paths are answered with 404. Its columns are the
// fields of endpoint in table.go.
func (h *handlers) endpoints() []endpoint {
	var all []endpoint
	for _, part := range [][]endpoint{h.agentEndpoints(), h.agentWriteEndpoints(), h.agentControlEndpoints(), h.catalogEndpoints(),
		h.healthEndpoints(), h.kvEndpoints(), h.sessionEndpoints(), h.eventEndpoints(), h.txnEndpoints(), h.coordinateEndpoints(), h.queryEndpoints(),
		h.failoverEndpoints(), h.domainEndpoints(), h.operatorEndpoints(), h.statusEndpoints(), h.aclEndpoints()} {
		all = append(all, part...)
	}
	return all
}

// endpoints returns the table for reading: its handlers cannot be called.
func endpoints() []endpoint { return new(handlers).endpoints() }

func (h *handlers) agentEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/agent/self", methods: "GET", place: web.OnNode, need: needs(web.OwnNode, acl.Agent, acl.Read), handle: h.agent.Self, tenancy: web.TenancyIgnored},
		{path: "/v1/agent/version", methods: "GET", need: noNeed, handle: h.agent.Version, tenancy: web.TenancyIgnored},
		{path: "/v1/agent/members", methods: "GET", need: needs(web.InAnswer, acl.Node, acl.Read), handle: h.agent.Members, tenancy: web.TenancyPartition},
		{path: "/v1/agent/services", methods: "GET", need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.agent.Services, also: "/v1/agent/service/"},
		{path: "/v1/agent/service/", methods: "GET", need: needs(web.InHandler, acl.Service, acl.Read), handle: h.agent.ServiceByID, name: "service ID"},
		{path: "/v1/agent/checks", methods: "GET", need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.agent.Checks},
		{path: "/v1/agent/health/service/id/", methods: "GET", need: needs(web.InHandler, acl.Service, acl.Read), handle: h.agent.HealthByID, name: "serviceID", also: "/v1/agent/service/,/v1/agent/checks"},
		{path: "/v1/agent/health/service/name/", methods: "GET", need: needs(web.InPath, acl.Service, acl.Read), handle: h.agent.HealthByName, name: "service Name", also: "/v1/agent/service/,/v1/agent/checks"},
		{path: "/v1/agent/host", methods: "GET", need: needs(web.NoName, acl.Operator, acl.Read), handle: h.telemetry.Host, tenancy: web.TenancyIgnored},
		{path: "/v1/agent/metrics", methods: "GET", need: needs(web.OwnNode, acl.Agent, acl.Read), handle: h.telemetry.Metrics, tenancy: web.TenancyIgnored},
		{path: "/v1/agent/metrics/stream", methods: "GET", need: needs(web.OwnNode, acl.Agent, acl.Read), handle: h.telemetry.MetricsStream, endless: true, tenancy: web.TenancyIgnored},
		{path: "/v1/agent/monitor", methods: "GET", need: needs(web.OwnNode, acl.Agent, acl.Read), handle: h.telemetry.Monitor, endless: true, tenancy: web.TenancyIgnored},
		{path: "/v1/agent/explain", methods: "GET", place: web.OnNode, need: needs(web.OwnNode, acl.Agent, acl.Read), handle: h.diag.AgentExplain},
		{path: "/v1/agent/lookups", methods: "GET", place: web.OnNode, need: needs(web.OwnNode, acl.Node, acl.Read),
			handle: h.diag.AgentLookups},
		{path: "/v1/agent/resolve", methods: "GET", place: web.OnNode, need: needs(web.OwnNode, acl.Agent, acl.Read), handle: h.diag.AgentResolve},
		{path: "/v1/agent/urls", methods: "GET", need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.diag.AgentURLs,
			also: "/v1/agent/reach/,/v1/catalog/services"},
		{path: "/v1/agent/reach/", methods: "GET", need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.diag.AgentReach,
			name: "service name", also: "/v1/health/service/,/v1/health/checks/,/v1/catalog/service/," +
				"/v1/catalog/node/,/v1/catalog/node-services/"},
	}
}

func (h *handlers) agentWriteEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/agent/service/register", methods: "PUT", need: needs(web.InHandler, acl.Service, acl.Write), handle: h.agent.ServiceRegister, also: "/v1/agent/check/register"},
		{path: "/v1/agent/service/deregister/", methods: "PUT", need: needs(web.InHandler, acl.Service, acl.Write), handle: h.agent.ServiceDeregister, name: "service ID", also: "/v1/agent/check/deregister/"},
		{path: "/v1/agent/service/maintenance/", methods: "PUT", place: web.OnNode, need: needs(web.InHandler, acl.Service, acl.Write), handle: h.agent.ServiceMaintenance, name: "service ID"},
		{path: "/v1/agent/maintenance", methods: "PUT", place: web.OnNode, need: needs(web.OwnNode, acl.Node, acl.Write), handle: h.agent.Maintenance},
		{path: "/v1/agent/check/register", methods: "PUT", need: needs(web.InHandler, acl.Service, acl.Write), handle: h.agent.CheckRegister},
		{path: "/v1/agent/check/deregister/", methods: "PUT", need: needs(web.InHandler, acl.Service, acl.Write), handle: h.agent.CheckDeregister, name: "check ID"},
		{path: "/v1/agent/check/pass/", methods: "PUT", need: needs(web.InHandler, acl.Service, acl.Write), handle: h.agent.CheckPass, ttlUpdate: true, name: "check ID", also: "/v1/agent/check/update/"},
		{path: "/v1/agent/check/warn/", methods: "PUT", need: needs(web.InHandler, acl.Service, acl.Write), handle: h.agent.CheckWarn, ttlUpdate: true, name: "check ID", also: "/v1/agent/check/update/"},
		{path: "/v1/agent/check/fail/", methods: "PUT", need: needs(web.InHandler, acl.Service, acl.Write), handle: h.agent.CheckFail, ttlUpdate: true, name: "check ID", also: "/v1/agent/check/update/"},
		{path: "/v1/agent/check/update/", methods: "PUT", need: needs(web.InHandler, acl.Service, acl.Write), handle: h.agent.CheckUpdate, ttlUpdate: true, name: "check ID", also: "/v1/agent/check/pass/,/v1/agent/check/warn/,/v1/agent/check/fail/"},
	}
}

func (h *handlers) agentControlEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/agent/join/", methods: "PUT", need: needs(web.OwnNode, acl.Agent, acl.Write), handle: h.agent.Join, name: "address to join", tenancy: web.TenancyPartition},
		{path: "/v1/agent/leave", methods: "PUT", need: needs(web.OwnNode, acl.Agent, acl.Write), handle: h.agent.Leave, tenancy: web.TenancyIgnored},
		{path: "/v1/agent/force-leave/", methods: "PUT", need: needs(web.NoName, acl.Operator, acl.Write), handle: h.agent.ForceLeave, name: "node name", tenancy: web.TenancyPartition},
		{path: "/v1/agent/notify/test", methods: "PUT", need: needs(web.OwnNode, acl.Agent, acl.Write), handle: h.agent.NotifyTest, tenancy: web.TenancyIgnored},
		{path: "/v1/agent/reload", methods: "PUT", need: needs(web.OwnNode, acl.Agent, acl.Write), handle: h.agent.Reload, tenancy: web.TenancyIgnored},
		{path: "/v1/agent/token/", methods: "PUT", need: needs(web.OwnNode, acl.Agent, acl.Write), handle: h.agent.Token, tenancy: web.TenancyIgnored},
		{path: pathLogin, methods: "POST", need: noNeed, handle: h.login.Create, tenancy: web.TenancyIgnored},
		{path: pathLogin, methods: "PUT", need: noNeed, handle: h.login.Redeem, tenancy: web.TenancyIgnored},
		{path: pathLogin, methods: "DELETE", need: noNeed, handle: h.login.End, tenancy: web.TenancyIgnored},
	}
}

// discoveryRead completes an endpoint that reads services, nodes or checks.
func (h *handlers) discoveryRead(p endpoint) endpoint {
	p.methods, p.place, p.prepare = "GET", web.OnRead, h.locator.ResolveNear
	p.effective, p.discovery, p.live = true, true, true
	return p
}

func (h *handlers) catalogEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/catalog/register", methods: "PUT", place: web.OnWrite, need: needs(web.InHandler, acl.Node, acl.Write), handle: h.catalog.Register, prepare: h.catalog.PlaceRegistration,
			also: "/v1/agent/service/register,/v1/agent/check/register"},
		{path: "/v1/catalog/deregister", methods: "PUT", place: web.OnWrite, need: needs(web.InHandler, acl.Node, acl.Write), handle: h.catalog.Deregister, prepare: h.catalog.PlaceDeregistration,
			also: "/v1/agent/service/deregister/,/v1/agent/check/deregister/"},
		{path: "/v1/catalog/datacenters", methods: "GET", place: web.OnServer, need: noNeed, handle: h.catalog.Datacenters, tenancy: web.TenancyIgnored},
		{path: "/v1/catalog/lookups", methods: "GET", place: web.OnServer, need: needs(web.InAnswer, acl.Service, acl.Read),
			handle: h.diag.CatalogLookups, also: "/v1/agent/lookups"},
		{path: "/v1/catalog/explain", methods: "GET", place: web.OnServer, need: needs(web.InAnswer, acl.Agent, acl.Read), handle: h.diag.CatalogExplain, also: "/v1/agent/explain"},
		{path: "/v1/catalog/changes", methods: "GET", place: web.OnRead, need: needs(web.InAnswer, acl.Node, acl.Read), handle: h.catalog.Changes, tenancy: web.TenancyPartition,
			also: "/v1/catalog/nodes,/v1/catalog/services"},
		h.discoveryRead(endpoint{path: "/v1/catalog/nodes", need: needs(web.InAnswer, acl.Node, acl.Read), handle: h.catalog.Nodes, tenancy: web.TenancyPartition}),
		h.discoveryRead(endpoint{path: "/v1/catalog/instances", need: needs(web.InAnswer, acl.Node, acl.Read), handle: h.catalog.Instances, incremental: true,
			also: "/v1/catalog/nodes,/v1/catalog/services,/v1/catalog/service/,/v1/health/service/,/v1/health/state/"}),
		h.discoveryRead(endpoint{path: "/v1/catalog/services", need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.catalog.Services, cacheable: true}),
		h.discoveryRead(endpoint{path: "/v1/catalog/service/", need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.catalog.Service, name: "service name", cacheable: true}),
		h.discoveryRead(endpoint{path: "/v1/catalog/node/", need: needs(web.InAnswer, acl.Node, acl.Read), handle: h.catalog.Node, name: "node name",
			also: "/v1/catalog/node-services/,/v1/agent/services,/v1/agent/service/"}),
		h.discoveryRead(endpoint{path: "/v1/catalog/node-services/", need: needs(web.InAnswer, acl.Node, acl.Read), handle: h.catalog.NodeServices, name: "node name",
			also: "/v1/catalog/node/,/v1/agent/services,/v1/agent/service/"}),
	}
}

func (h *handlers) healthEndpoints() []endpoint {
	return []endpoint{
		h.discoveryRead(endpoint{path: "/v1/health/service/", need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.catalog.HealthService, name: "service name", cacheable: true,
			also: "/v1/catalog/service/,/v1/health/checks/"}),
		h.discoveryRead(endpoint{path: "/v1/health/node/", need: needs(web.InAnswer, acl.Node, acl.Read), handle: h.catalog.HealthNode, name: "node name", also: "/v1/agent/checks"}),
		h.discoveryRead(endpoint{path: "/v1/health/checks/", need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.catalog.HealthChecks, name: "service name"}),
		h.discoveryRead(endpoint{path: "/v1/health/state/", need: needs(web.InAnswer, acl.Node, acl.Read), handle: h.catalog.HealthState, name: "check state",
			also: "/v1/health/node/,/v1/health/checks/,/v1/agent/checks"}),
		{path: "/v1/health/problems", methods: "GET", place: web.OnLeaderOrAgent, need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.status.Problems,
			also: "/v1/health/state/,/v1/health/service/,/v1/agent/explain"},
		{path: "/v1/health/undrained/", methods: "GET", place: web.OnServer, need: needs(web.InPath, acl.Service, acl.Read),
			handle: h.diag.Undrained, live: true, name: "service name", also: "/v1/health/service/"},
		{path: "/v1/health/problem/", methods: "DELETE", place: web.OnLeaderOrAgent, need: needs(web.InHandler, acl.Service, acl.Write), handle: h.status.DismissProblem, name: "problem ID"},
		{path: "/v1/health/dismissed", methods: "GET", place: web.OnLeaderOrAgent, need: needs(web.InAnswer, acl.Service, acl.Read), handle: h.status.Dismissed,
			also: "/v1/health/problems,/v1/health/state/,/v1/health/service/,/v1/agent/explain"},
		{path: "/v1/health/dismissed/", methods: "DELETE", place: web.OnWrite, need: needs(web.InHandler, acl.Service, acl.Write), handle: h.status.Undismiss, name: "problem ID"},
	}
}

func (h *handlers) kvEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/kv/", methods: "GET", place: web.OnRead, need: needs(web.InHandler, acl.Key, acl.Read), handle: h.kv.Get},
		{path: "/v1/kv/", methods: "PUT", place: web.OnWrite, need: needs(web.InPath, acl.Key, acl.Write), handle: h.kv.Put, name: "key name", limit: web.LimitKV, binary: true},
		{path: "/v1/kv/", methods: "DELETE", place: web.OnWrite, need: needs(web.InHandler, acl.Key, acl.Write), handle: h.kv.Delete},
	}
}

func (h *handlers) sessionEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/session/create", methods: "PUT", place: web.OnWrite, need: needs(web.InHandler, acl.Session, acl.Write), handle: h.session.Create, prepare: h.session.Prepare},
		{path: "/v1/session/destroy/", methods: "PUT", place: web.OnWrite, need: needs(web.InHandler, acl.Session, acl.Write), handle: h.session.Destroy, name: "session", also: "/v1/kv/"},
		{path: "/v1/session/renew/", methods: "PUT", place: web.OnWrite, need: needs(web.InHandler, acl.Session, acl.Write), handle: h.session.Renew, name: "session"},
		{path: "/v1/session/info/", methods: "GET", place: web.OnRead, need: needs(web.InAnswer, acl.Session, acl.Read), handle: h.session.Info, name: "session"},
		{path: "/v1/session/node/", methods: "GET", place: web.OnRead, need: needs(web.InAnswer, acl.Session, acl.Read), handle: h.session.Node, name: "node name", also: "/v1/session/info/"},
		{path: "/v1/session/list", methods: "GET", place: web.OnRead, need: needs(web.InAnswer, acl.Session, acl.Read), handle: h.session.List, also: "/v1/session/node/,/v1/session/info/"},
	}
}

func (h *handlers) statusEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/status/health", methods: "GET", place: web.OnAgentOrDC, need: noNeed, handle: h.status.Health, tenancy: web.TenancyIgnored},
		{path: "/v1/status/leader", methods: "GET", place: web.OnServer, need: noNeed, handle: h.status.Leader, tenancy: web.TenancyIgnored},
		{path: "/v1/status/peers", methods: "GET", place: web.OnServer, need: noNeed, handle: h.status.Peers, tenancy: web.TenancyIgnored},
	}
}

func (h *handlers) eventEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/event/fire/", methods: "PUT,POST", place: web.OnAgentOrDC, need: needs(web.InPath, acl.Event, acl.Write), handle: h.event.Fire, name: "name", tenancy: web.TenancyIgnored, binary: true},
		{path: "/v1/event/list", methods: "GET", need: needs(web.InAnswer, acl.Event, acl.Read), handle: h.event.List, tenancy: web.TenancyIgnored},
	}
}

// txnAlso are the endpoints whose data a transaction can read or write, too.
const txnAlso = "/v1/kv/,/v1/session/destroy/,/v1/catalog/register,/v1/catalog/deregister,/v1/catalog/node/,/v1/catalog/node-services/," +
	"/v1/agent/service/register,/v1/agent/service/deregister/,/v1/agent/check/register,/v1/agent/check/deregister/"

func (h *handlers) txnEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/txn", methods: "PUT", place: web.OnWrite, need: needs(web.InHandler, acl.Key, acl.Write), handle: h.txn.Apply, prepare: h.txn.Prepare, limit: web.LimitTxn, also: txnAlso},
	}
}

func (h *handlers) coordinateEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/coordinate/datacenters", methods: "GET", place: web.OnServer, need: noNeed, handle: h.coordinate.Datacenters, tenancy: web.TenancyIgnored},
		{path: "/v1/coordinate/nodes", methods: "GET", place: web.OnRead, need: needs(web.InAnswer, acl.Node, acl.Read), handle: h.coordinate.Nodes, tenancy: web.TenancyPartition, also: "/v1/coordinate/node/"},
		{path: "/v1/coordinate/node/", methods: "GET", place: web.OnRead, need: needs(web.InPath, acl.Node, acl.Read), handle: h.coordinate.Node, name: "node name", tenancy: web.TenancyPartition},
		{path: "/v1/coordinate/update", methods: "PUT", place: web.OnWrite, need: needs(web.InHandler, acl.Node, acl.Write), handle: h.coordinate.Update, tenancy: web.TenancyPartition},
	}
}

func (h *handlers) queryEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/query", methods: "GET", place: web.OnRead, need: needs(web.InAnswer, acl.Query, acl.Read), handle: h.query.List, tenancy: web.TenancyIgnored, effective: true},
		{path: "/v1/query", methods: "POST", place: web.OnWrite, need: needs(web.InHandler, acl.Query, acl.Write), handle: h.query.Create, tenancy: web.TenancyIgnored},
		{path: "/v1/query/", methods: "GET", place: web.OnRead, need: needs(web.InHandler, acl.Query, acl.Read), handle: h.query.Get, tenancy: web.TenancyIgnored, effective: true, cacheable: true, prepare: h.locator.AddSource, also: "/v1/health/service/,/v1/health/checks/,/v1/catalog/service/"},
		{path: "/v1/query/", methods: "PUT,DELETE", place: web.OnWrite, need: needs(web.InHandler, acl.Query, acl.Write), handle: h.query.Change, name: "query ID", tenancy: web.TenancyIgnored},
	}
}

func (h *handlers) failoverEndpoints() []endpoint {
	write := needs(web.InHandler, acl.Service, acl.Write)
	return []endpoint{
		{path: "/v1/failover", methods: "GET", place: web.OnLeaderOrAgent, need: needs(web.InAnswer, acl.Service, acl.Read),
			handle: h.failover.List, prepare: h.failover.PlaceList, also: "/v1/health/service/"},
		{path: "/v1/failover/", methods: "PUT", place: web.OnWrite, need: write, handle: h.failover.Set, name: "service name",
			also: "/v1/health/service/"},
		{path: "/v1/failover/", methods: "DELETE", place: web.OnWrite, need: write, handle: h.failover.Remove,
			name: "service name"},
	}
}

func (h *handlers) domainEndpoints() []endpoint {
	write := needs(web.NoName, acl.Operator, acl.Write)
	return []endpoint{
		{path: "/v1/domain", methods: "GET", place: web.OnNode, need: needs(web.OwnNode, acl.Agent, acl.Read), handle: h.domain.List},
		{path: "/v1/domain/", methods: "PUT", place: web.OnWrite, need: write, handle: h.domain.Set, name: "domain"},
		{path: "/v1/domain/", methods: "DELETE", place: web.OnWrite, need: write, handle: h.domain.Remove, name: "domain"},
	}
}

// snapshotAlso are the endpoints whose data stands in a snapshot.
const snapshotAlso = "/v1/kv/,/v1/txn,/v1/catalog/changes,/v1/catalog/nodes,/v1/catalog/node/,/v1/catalog/node-services/,/v1/catalog/services,/v1/catalog/service/," +
	"/v1/health/service/,/v1/health/node/,/v1/health/checks/,/v1/health/state/,/v1/session/info/,/v1/session/node/,/v1/session/list," +
	"/v1/query,/v1/query/,/v1/failover,/v1/domain,/v1/coordinate/nodes,/v1/coordinate/node/"

func (h *handlers) operatorEndpoints() []endpoint {
	read, write := needs(web.NoName, acl.Operator, acl.Read), needs(web.NoName, acl.Operator, acl.Write)
	return []endpoint{
		{path: "/v1/operator/raft/configuration", methods: "GET", place: web.OnRead, need: read, handle: web.Confirmed(h.operator.RaftConfiguration), tenancy: web.TenancyIgnored},
		{path: "/v1/operator/raft/transfer-leader", methods: "POST", place: web.OnWrite, need: write, handle: h.operator.RaftTransferLeader, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/raft/verify", methods: "POST", place: web.OnWrite, need: write, handle: h.operator.RaftVerify, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/federation/accept", methods: "POST", place: web.OnWrite, need: write, handle: h.operator.FederationAccept, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/remove/", methods: "GET,PUT", need: write, handle: h.operator.RemoveHost, name: "node name",
			alsoNeeds: "acl:write", tenancy: web.TenancyIgnored,
			also: "/v1/agent/force-leave/,/v1/operator/raft/peer,/v1/operator/keyring"},
		{path: "/v1/operator/remove-clients", methods: "GET,PUT", need: write, handle: h.operator.RemoveClients,
			alsoNeeds: "acl:write", tenancy: web.TenancyIgnored,
			also: "/v1/operator/remove/,/v1/agent/force-leave/,/v1/operator/keyring"},
		{path: "/v1/operator/raft/peer", methods: "DELETE", place: web.OnWrite, need: write, handle: h.operator.RaftRemovePeer, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/backup", methods: "GET", place: web.OnServer, need: read, handle: h.operator.Backup, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/certificates", methods: "GET", place: web.OnServer, need: read, handle: h.operator.CertificatesList, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/certificates", methods: "POST", place: web.OnWrite, need: write, handle: h.operator.CertificatesEnable, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/keyring/rotate", methods: "POST", place: web.OnServer, need: needs(web.NoName, acl.Keyring, acl.Write), handle: h.operator.KeyringRotate, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/keyring", methods: "GET", place: web.OnServer, need: needs(web.NoName, acl.Keyring, acl.Read), handle: h.operator.Keyring, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/keyring", methods: "POST,PUT,DELETE", place: web.OnServer, need: needs(web.NoName, acl.Keyring, acl.Write), handle: h.operator.Keyring, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/autopilot/configuration", methods: "GET", place: web.OnRead, need: read, handle: web.Confirmed(h.operator.AutopilotConfig), tenancy: web.TenancyIgnored},
		{path: "/v1/operator/autopilot/configuration", methods: "PUT", place: web.OnWrite, need: write, handle: h.operator.AutopilotSet, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/autopilot/health", methods: "GET", place: web.OnWrite, need: read, handle: h.operator.AutopilotHealth, tenancy: web.TenancyIgnored},
		{path: "/v1/operator/autopilot/state", methods: "GET", place: web.OnWrite, need: read, handle: h.operator.AutopilotState, tenancy: web.TenancyIgnored, also: "/v1/operator/autopilot/health"},
		{path: "/v1/operator/usage", methods: "GET", place: web.OnRead, need: read, handle: h.operator.Usage, tenancy: web.TenancyPartition, effective: true},
		{path: "/v1/snapshot", methods: "GET", place: web.OnRead, need: needs(web.NoName, acl.ACL, acl.Write), handle: h.operator.SnapshotSave, tenancy: web.TenancyIgnored,
			also: snapshotAlso},
		{path: "/v1/snapshot", methods: "PUT", place: web.OnWrite, need: needs(web.NoName, acl.ACL, acl.Write), handle: h.operator.SnapshotRestore, tenancy: web.TenancyIgnored, limit: web.LimitStream, binary: true,
			also: txnAlso + ",/v1/txn,/v1/session/create,/v1/query,/v1/query/,/v1/failover/,/v1/domain/,/v1/coordinate/update"},
	}
}

func (h *handlers) aclEndpoints() []endpoint {
	read, write := needs(web.NoName, acl.ACL, acl.Read), needs(web.NoName, acl.ACL, acl.Write)
	out := []endpoint{
		{path: "/v1/acl/bootstrap", methods: "PUT", place: web.OnWrite, need: noNeed, prepare: h.acl.ToPrimary, handle: h.acl.Bootstrap},
		{path: "/v1/acl/replication", methods: "GET", place: web.OnWrite, need: noNeed, handle: h.acl.Replication},
		{path: "/v1/acl/adopt", methods: "POST", place: web.OnWrite, need: write, handle: h.acl.Adopt},
		{path: "/v1/acl/seen", methods: "GET", place: web.OnRead, need: read, handle: h.acl.Seen},
		{path: "/v1/acl/seen", methods: "DELETE", place: web.OnWrite, need: write, handle: h.acl.ForgetSeen},
		{path: "/v1/acl/propose", methods: "GET", place: web.OnRead, need: read, handle: h.acl.Propose},
		{path: "/v1/internal/acl/authorize", methods: "POST", place: web.OnServer, need: needs(web.InHandler, acl.ACL, acl.Read), handle: h.acl.Authorize},

		{path: "/v1/acl/policies", methods: "GET", place: web.OnRead, need: read, handle: h.acl.Policies},
		{path: "/v1/acl/policy", methods: "PUT", place: web.OnWrite, need: write, prepare: h.acl.ToPrimary, handle: h.acl.PolicyCreate},
		{path: "/v1/acl/policy/name/", methods: "GET", place: web.OnRead, need: read, handle: h.acl.PolicyNamed, name: "policy Name"},
		{path: "/v1/acl/policy/", methods: "GET", place: web.OnRead, need: read, handle: h.acl.PolicyRead, name: "policy ID"},
		{path: "/v1/acl/policy/", methods: "PUT", place: web.OnWrite, need: write, prepare: h.acl.ToPrimary, handle: h.acl.PolicyUpdate, name: "policy ID"},
		{path: "/v1/acl/policy/", methods: "DELETE", place: web.OnWrite, need: write, prepare: h.acl.ToPrimary, handle: h.acl.PolicyDelete, name: "policy ID"},

		{path: "/v1/acl/roles", methods: "GET", place: web.OnRead, need: read, handle: h.acl.Roles},
		{path: "/v1/acl/role", methods: "PUT", place: web.OnWrite, need: write, prepare: h.acl.ToPrimary, handle: h.acl.RoleCreate},
		{path: "/v1/acl/role/name/", methods: "GET", place: web.OnRead, need: read, handle: h.acl.RoleNamed, name: "role Name"},
		{path: "/v1/acl/role/", methods: "GET", place: web.OnRead, need: read, handle: h.acl.RoleRead, name: "role ID"},
		{path: "/v1/acl/role/", methods: "PUT", place: web.OnWrite, need: write, prepare: h.acl.ToPrimary, handle: h.acl.RoleUpdate, name: "role ID"},
		{path: "/v1/acl/role/", methods: "DELETE", place: web.OnWrite, need: write, prepare: h.acl.ToPrimary, handle: h.acl.RoleDelete, name: "role ID"},

		{path: "/v1/acl/tokens", methods: "GET", place: web.OnRead, need: read, handle: h.acl.Tokens},
		{path: "/v1/acl/token", methods: "PUT", place: web.OnWrite, need: write, prepare: h.acl.PlaceToken, handle: h.acl.TokenCreate},
		{path: "/v1/acl/token/self", methods: "GET", place: web.OnRead, need: noNeed, handle: h.acl.TokenSelf},
		{path: "/v1/acl/token/", methods: "GET", place: web.OnRead, need: read, handle: h.acl.TokenRead, name: "token AccessorID"},
		{path: "/v1/acl/token/", methods: "PUT", place: web.OnWrite, need: write, prepare: h.acl.PlaceToken, handle: h.acl.TokenUpdate, name: "token AccessorID"},
		{path: "/v1/acl/token/", methods: "DELETE", place: web.OnWrite, need: write, prepare: h.acl.PlaceToken, handle: h.acl.TokenDelete, name: "token AccessorID"},

		{path: "/v1/acl/templated-policies", methods: "GET", place: web.OnServer, need: read, handle: h.acl.Templates},
		{path: "/v1/acl/templated-policy/name/", methods: "GET", place: web.OnServer, need: read, handle: h.acl.TemplateNamed, name: "templated policy Name"},
		{path: "/v1/acl/templated-policy/preview/", methods: "POST", place: web.OnServer, need: read, handle: h.acl.TemplatePreview, name: "templated policy Name"},

		// Auth methods and binding rules do not exist in berth: there are none of them, and none can be made.
		{path: "/v1/acl/auth-methods", methods: "GET", place: web.OnRead, need: read, handle: h.acl.EmptyList},
		{path: "/v1/acl/binding-rules", methods: "GET", place: web.OnRead, need: read, handle: h.acl.EmptyList},
		{path: "/v1/acl/login", methods: "POST", place: web.OnServer, need: noNeed, handle: h.acl.Login},
		{path: "/v1/acl/logout", methods: "POST", place: web.OnServer, need: needs(web.InHandler, acl.ACL, acl.Write), handle: h.acl.Logout},
	}
	for i := range out {
		out[i].tenancy, out[i].handle = web.TenancyIgnored, h.acl.WhenEnabled(out[i].handle)
	}
	// The status needs neither a token nor access control: it says why that is not on yet.
	return append(out, endpoint{path: "/v1/acl/status", methods: "GET", place: web.OnServer, need: noNeed, handle: h.acl.Status, tenancy: web.TenancyIgnored})
}
