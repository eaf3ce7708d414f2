package httpapi

import "berth/internal/acl"

// endpoints is the table of all endpoints; other paths are answered with 404. Its columns are the
// fields of endpoint in table.go.
func endpoints() []endpoint {
	var all []endpoint
	for _, part := range [][]endpoint{agentEndpoints(), agentWriteEndpoints(), agentControlEndpoints(), catalogEndpoints(),
		healthEndpoints(), kvEndpoints(), sessionEndpoints(), eventEndpoints(), txnEndpoints(), coordinateEndpoints(), queryEndpoints(),
		failoverEndpoints(), operatorEndpoints(), statusEndpoints(), aclEndpoints()} {
		all = append(all, part...)
	}
	return all
}

func agentEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/agent/self", methods: "GET", place: onNode, need: need{ownNode, acl.Agent, acl.Read}, handle: agentSelf, tenancy: tenancyIgnored},
		{path: "/v1/agent/version", methods: "GET", need: need{scope: nothing}, handle: agentVersion, tenancy: tenancyIgnored},
		{path: "/v1/agent/members", methods: "GET", need: need{inAnswer, acl.Node, acl.Read}, handle: agentMembers, tenancy: tenancyPartition},
		{path: "/v1/agent/services", methods: "GET", need: need{inAnswer, acl.Service, acl.Read}, handle: agentServices, also: "/v1/agent/service/"},
		{path: "/v1/agent/service/", methods: "GET", need: need{inHandler, acl.Service, acl.Read}, handle: agentServiceByID, name: "service ID"},
		{path: "/v1/agent/checks", methods: "GET", need: need{inAnswer, acl.Service, acl.Read}, handle: agentChecks},
		{path: "/v1/agent/health/service/id/", methods: "GET", need: need{inHandler, acl.Service, acl.Read}, handle: agentHealthByID, name: "serviceID", also: "/v1/agent/service/,/v1/agent/checks"},
		{path: "/v1/agent/health/service/name/", methods: "GET", need: need{inPath, acl.Service, acl.Read}, handle: agentHealthByName, name: "service Name", also: "/v1/agent/service/,/v1/agent/checks"},
		{path: "/v1/agent/host", methods: "GET", need: need{noName, acl.Operator, acl.Read}, handle: agentHost, tenancy: tenancyIgnored},
		{path: "/v1/agent/metrics", methods: "GET", need: need{ownNode, acl.Agent, acl.Read}, handle: agentMetrics, tenancy: tenancyIgnored},
		{path: "/v1/agent/metrics/stream", methods: "GET", need: need{ownNode, acl.Agent, acl.Read}, handle: agentMetricsStream, endless: true, tenancy: tenancyIgnored},
		{path: "/v1/agent/monitor", methods: "GET", need: need{ownNode, acl.Agent, acl.Read}, handle: agentMonitor, endless: true, tenancy: tenancyIgnored},
		{path: "/v1/agent/explain", methods: "GET", place: onNode, need: need{ownNode, acl.Agent, acl.Read}, handle: agentExplain},
		{path: "/v1/agent/lookups", methods: "GET", place: onNode, need: need{ownNode, acl.Node, acl.Read},
			handle: agentLookups},
		{path: "/v1/agent/resolve", methods: "GET", place: onNode, need: need{ownNode, acl.Agent, acl.Read}, handle: agentResolve},
		{path: "/v1/agent/reach/", methods: "GET", need: need{inAnswer, acl.Service, acl.Read}, handle: agentReach,
			name: "service name", also: "/v1/health/service/,/v1/health/checks/,/v1/catalog/service/," +
				"/v1/catalog/node/,/v1/catalog/node-services/"},
	}
}

func agentWriteEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/agent/service/register", methods: "PUT", need: need{inHandler, acl.Service, acl.Write}, handle: agentServiceRegister, also: "/v1/agent/check/register"},
		{path: "/v1/agent/service/deregister/", methods: "PUT", need: need{inHandler, acl.Service, acl.Write}, handle: agentServiceDeregister, name: "service ID", also: "/v1/agent/check/deregister/"},
		{path: "/v1/agent/service/maintenance/", methods: "PUT", place: onNode, need: need{inHandler, acl.Service, acl.Write}, handle: agentServiceMaintenance, name: "service ID"},
		{path: "/v1/agent/maintenance", methods: "PUT", place: onNode, need: need{ownNode, acl.Node, acl.Write}, handle: agentMaintenance},
		{path: "/v1/agent/check/register", methods: "PUT", need: need{inHandler, acl.Service, acl.Write}, handle: agentCheckRegister},
		{path: "/v1/agent/check/deregister/", methods: "PUT", need: need{inHandler, acl.Service, acl.Write}, handle: agentCheckDeregister, name: "check ID"},
		{path: "/v1/agent/check/pass/", methods: "PUT", need: need{inHandler, acl.Service, acl.Write}, handle: agentCheckPass, ttlUpdate: true, name: "check ID", also: "/v1/agent/check/update/"},
		{path: "/v1/agent/check/warn/", methods: "PUT", need: need{inHandler, acl.Service, acl.Write}, handle: agentCheckWarn, ttlUpdate: true, name: "check ID", also: "/v1/agent/check/update/"},
		{path: "/v1/agent/check/fail/", methods: "PUT", need: need{inHandler, acl.Service, acl.Write}, handle: agentCheckFail, ttlUpdate: true, name: "check ID", also: "/v1/agent/check/update/"},
		{path: "/v1/agent/check/update/", methods: "PUT", need: need{inHandler, acl.Service, acl.Write}, handle: agentCheckUpdate, ttlUpdate: true, name: "check ID", also: "/v1/agent/check/pass/,/v1/agent/check/warn/,/v1/agent/check/fail/"},
	}
}

func agentControlEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/agent/join/", methods: "PUT", need: need{ownNode, acl.Agent, acl.Write}, handle: agentJoin, name: "address to join", tenancy: tenancyPartition},
		{path: "/v1/agent/leave", methods: "PUT", need: need{ownNode, acl.Agent, acl.Write}, handle: agentLeave, tenancy: tenancyIgnored},
		{path: "/v1/agent/force-leave/", methods: "PUT", need: need{noName, acl.Operator, acl.Write}, handle: agentForceLeave, name: "node name", tenancy: tenancyPartition},
		{path: "/v1/agent/reload", methods: "PUT", need: need{ownNode, acl.Agent, acl.Write}, handle: agentReload, tenancy: tenancyIgnored},
		{path: "/v1/agent/token/", methods: "PUT", need: need{ownNode, acl.Agent, acl.Write}, handle: agentToken, tenancy: tenancyIgnored},
		{path: pathLogin, methods: "POST", need: need{scope: nothing}, handle: loginCreate, tenancy: tenancyIgnored},
		{path: pathLogin, methods: "PUT", need: need{scope: nothing}, handle: loginRedeem, tenancy: tenancyIgnored},
		{path: pathLogin, methods: "DELETE", need: need{scope: nothing}, handle: loginEnd, tenancy: tenancyIgnored},
	}
}

// discoveryRead completes an endpoint that reads services, nodes or checks.
func discoveryRead(p endpoint) endpoint {
	p.methods, p.place, p.prepare = "GET", onRead, resolveNear
	p.effective, p.discovery = true, true
	return p
}

func catalogEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/catalog/register", methods: "PUT", place: onWrite, need: need{inHandler, acl.Node, acl.Write}, handle: catalogRegister, prepare: placeRegistration,
			also: "/v1/agent/service/register,/v1/agent/check/register"},
		{path: "/v1/catalog/deregister", methods: "PUT", place: onWrite, need: need{inHandler, acl.Node, acl.Write}, handle: catalogDeregister, prepare: placeDeregistration,
			also: "/v1/agent/service/deregister/,/v1/agent/check/deregister/"},
		{path: "/v1/catalog/datacenters", methods: "GET", place: onServer, need: need{scope: nothing}, handle: catalogDatacenters, tenancy: tenancyIgnored},
		{path: "/v1/catalog/lookups", methods: "GET", place: onServer, need: need{inAnswer, acl.Service, acl.Read},
			handle: catalogLookups, also: "/v1/agent/lookups"},
		{path: "/v1/catalog/explain", methods: "GET", place: onServer, need: need{inAnswer, acl.Agent, acl.Read}, handle: catalogExplain, also: "/v1/agent/explain"},
		{path: "/v1/catalog/changes", methods: "GET", place: onRead, need: need{inAnswer, acl.Node, acl.Read}, handle: catalogChanges, tenancy: tenancyPartition,
			also: "/v1/catalog/nodes,/v1/catalog/services"},
		discoveryRead(endpoint{path: "/v1/catalog/nodes", need: need{inAnswer, acl.Node, acl.Read}, handle: catalogNodes, tenancy: tenancyPartition}),
		discoveryRead(endpoint{path: "/v1/catalog/instances", need: need{inAnswer, acl.Node, acl.Read}, handle: catalogInstances, incremental: true,
			also: "/v1/catalog/nodes,/v1/catalog/services,/v1/catalog/service/,/v1/health/service/,/v1/health/state/"}),
		discoveryRead(endpoint{path: "/v1/catalog/services", need: need{inAnswer, acl.Service, acl.Read}, handle: catalogServices, cacheable: true}),
		discoveryRead(endpoint{path: "/v1/catalog/service/", need: need{inAnswer, acl.Service, acl.Read}, handle: catalogService, name: "service name", cacheable: true}),
		discoveryRead(endpoint{path: "/v1/catalog/node/", need: need{inAnswer, acl.Node, acl.Read}, handle: catalogNode, name: "node name",
			also: "/v1/catalog/node-services/,/v1/agent/services,/v1/agent/service/"}),
		discoveryRead(endpoint{path: "/v1/catalog/node-services/", need: need{inAnswer, acl.Node, acl.Read}, handle: catalogNodeServices, name: "node name",
			also: "/v1/catalog/node/,/v1/agent/services,/v1/agent/service/"}),
	}
}

func healthEndpoints() []endpoint {
	return []endpoint{
		discoveryRead(endpoint{path: "/v1/health/service/", need: need{inAnswer, acl.Service, acl.Read}, handle: healthService, name: "service name", cacheable: true,
			also: "/v1/catalog/service/,/v1/health/checks/"}),
		discoveryRead(endpoint{path: "/v1/health/node/", need: need{inAnswer, acl.Node, acl.Read}, handle: healthNode, name: "node name", also: "/v1/agent/checks"}),
		discoveryRead(endpoint{path: "/v1/health/checks/", need: need{inAnswer, acl.Service, acl.Read}, handle: healthChecks, name: "service name"}),
		discoveryRead(endpoint{path: "/v1/health/state/", need: need{inAnswer, acl.Node, acl.Read}, handle: healthState, name: "check state",
			also: "/v1/health/node/,/v1/health/checks/,/v1/agent/checks"}),
		{path: "/v1/health/problems", methods: "GET", place: onLeaderOrAgent, need: need{inAnswer, acl.Service, acl.Read}, handle: healthProblems,
			also: "/v1/health/state/,/v1/health/service/,/v1/agent/explain"},
		{path: "/v1/health/undrained/", methods: "GET", place: onServer, need: need{inPath, acl.Service, acl.Read},
			handle: healthUndrained, name: "service name", also: "/v1/health/service/"},
		{path: "/v1/health/problem/", methods: "DELETE", place: onLeaderOrAgent, need: need{inHandler, acl.Service, acl.Write}, handle: healthDismiss, name: "problem ID"},
	}
}

func kvEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/kv/", methods: "GET", place: onRead, need: need{inHandler, acl.Key, acl.Read}, handle: kvGet},
		{path: "/v1/kv/", methods: "PUT", place: onWrite, need: need{inPath, acl.Key, acl.Write}, handle: kvPut, name: "key name", limit: limitKV, binary: true},
		{path: "/v1/kv/", methods: "DELETE", place: onWrite, need: need{inHandler, acl.Key, acl.Write}, handle: kvDelete},
	}
}

func sessionEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/session/create", methods: "PUT", place: onWrite, need: need{inHandler, acl.Session, acl.Write}, handle: sessionCreate, prepare: prepareSession},
		{path: "/v1/session/destroy/", methods: "PUT", place: onWrite, need: need{inHandler, acl.Session, acl.Write}, handle: sessionDestroy, name: "session", also: "/v1/kv/"},
		{path: "/v1/session/renew/", methods: "PUT", place: onWrite, need: need{inHandler, acl.Session, acl.Write}, handle: sessionRenew, name: "session"},
		{path: "/v1/session/info/", methods: "GET", place: onRead, need: need{inAnswer, acl.Session, acl.Read}, handle: sessionInfo, name: "session"},
		{path: "/v1/session/node/", methods: "GET", place: onRead, need: need{inAnswer, acl.Session, acl.Read}, handle: sessionNode, name: "node name", also: "/v1/session/info/"},
		{path: "/v1/session/list", methods: "GET", place: onRead, need: need{inAnswer, acl.Session, acl.Read}, handle: sessionList, also: "/v1/session/node/,/v1/session/info/"},
	}
}

func statusEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/status/health", methods: "GET", place: onAgentOrDC, need: need{scope: nothing}, handle: statusHealth, tenancy: tenancyIgnored},
		{path: "/v1/status/leader", methods: "GET", place: onServer, need: need{scope: nothing}, handle: statusLeader, tenancy: tenancyIgnored},
		{path: "/v1/status/peers", methods: "GET", place: onServer, need: need{scope: nothing}, handle: statusPeers, tenancy: tenancyIgnored},
	}
}

func eventEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/event/fire/", methods: "PUT,POST", place: onAgentOrDC, need: need{inPath, acl.Event, acl.Write}, handle: eventFire, name: "name", tenancy: tenancyIgnored, binary: true},
		{path: "/v1/event/list", methods: "GET", need: need{inAnswer, acl.Event, acl.Read}, handle: eventList, tenancy: tenancyIgnored},
	}
}

// txnAlso are the endpoints whose data a transaction can read or write, too.
const txnAlso = "/v1/kv/,/v1/session/destroy/,/v1/catalog/register,/v1/catalog/deregister,/v1/catalog/node/,/v1/catalog/node-services/," +
	"/v1/agent/service/register,/v1/agent/service/deregister/,/v1/agent/check/register,/v1/agent/check/deregister/"

func txnEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/txn", methods: "PUT", place: onWrite, need: need{inHandler, acl.Key, acl.Write}, handle: txnApply, prepare: prepareTxn, limit: limitTxn, also: txnAlso},
	}
}

func coordinateEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/coordinate/datacenters", methods: "GET", place: onServer, need: need{scope: nothing}, handle: coordinateDatacenters, tenancy: tenancyIgnored},
		{path: "/v1/coordinate/nodes", methods: "GET", place: onRead, need: need{inAnswer, acl.Node, acl.Read}, handle: coordinateNodes, tenancy: tenancyPartition, also: "/v1/coordinate/node/"},
		{path: "/v1/coordinate/node/", methods: "GET", place: onRead, need: need{inPath, acl.Node, acl.Read}, handle: coordinateNode, name: "node name", tenancy: tenancyPartition},
		{path: "/v1/coordinate/update", methods: "PUT", place: onWrite, need: need{inHandler, acl.Node, acl.Write}, handle: coordinateUpdate, tenancy: tenancyPartition},
	}
}

func queryEndpoints() []endpoint {
	return []endpoint{
		{path: "/v1/query", methods: "GET", place: onRead, need: need{inAnswer, acl.Query, acl.Read}, handle: queryList, tenancy: tenancyIgnored, effective: true},
		{path: "/v1/query", methods: "POST", place: onWrite, need: need{inHandler, acl.Query, acl.Write}, handle: queryCreate, tenancy: tenancyIgnored},
		{path: "/v1/query/", methods: "GET", place: onRead, need: need{inHandler, acl.Query, acl.Read}, handle: queryGet, tenancy: tenancyIgnored, effective: true, cacheable: true, prepare: addSource, also: "/v1/health/service/,/v1/health/checks/,/v1/catalog/service/"},
		{path: "/v1/query/", methods: "PUT,DELETE", place: onWrite, need: need{inHandler, acl.Query, acl.Write}, handle: queryChange, name: "query ID", tenancy: tenancyIgnored},
	}
}

func failoverEndpoints() []endpoint {
	write := need{inHandler, acl.Service, acl.Write}
	return []endpoint{
		{path: "/v1/failover", methods: "GET", place: onLeaderOrAgent, need: need{inAnswer, acl.Service, acl.Read},
			handle: failoverList, prepare: placeFailoverList, also: "/v1/health/service/"},
		{path: "/v1/failover/", methods: "PUT", place: onWrite, need: write, handle: failoverSet, name: "service name",
			also: "/v1/health/service/"},
		{path: "/v1/failover/", methods: "DELETE", place: onWrite, need: write, handle: failoverRemove,
			name: "service name"},
	}
}

// snapshotAlso are the endpoints whose data stands in a snapshot.
const snapshotAlso = "/v1/kv/,/v1/txn,/v1/catalog/changes,/v1/catalog/nodes,/v1/catalog/node/,/v1/catalog/node-services/,/v1/catalog/services,/v1/catalog/service/," +
	"/v1/health/service/,/v1/health/node/,/v1/health/checks/,/v1/health/state/,/v1/session/info/,/v1/session/node/,/v1/session/list," +
	"/v1/query,/v1/query/,/v1/failover,/v1/coordinate/nodes,/v1/coordinate/node/"

func operatorEndpoints() []endpoint {
	read, write := need{noName, acl.Operator, acl.Read}, need{noName, acl.Operator, acl.Write}
	return []endpoint{
		{path: "/v1/operator/raft/configuration", methods: "GET", place: onRead, need: read, handle: raftConfiguration, tenancy: tenancyIgnored},
		{path: "/v1/operator/raft/transfer-leader", methods: "POST", place: onWrite, need: write, handle: raftTransferLeader, tenancy: tenancyIgnored},
		{path: "/v1/operator/raft/verify", methods: "POST", place: onWrite, need: write, handle: raftVerify, tenancy: tenancyIgnored},
		{path: "/v1/operator/federation/accept", methods: "POST", place: onWrite, need: write, handle: federationAccept, tenancy: tenancyIgnored},
		{path: "/v1/operator/remove/", methods: "GET,PUT", need: write, handle: operatorRemove, name: "node name",
			alsoNeeds: "acl:write", tenancy: tenancyIgnored,
			also: "/v1/agent/force-leave/,/v1/operator/raft/peer,/v1/operator/keyring"},
		{path: "/v1/operator/raft/peer", methods: "DELETE", place: onWrite, need: write, handle: raftRemovePeer, tenancy: tenancyIgnored},
		{path: "/v1/operator/certificates", methods: "GET", place: onServer, need: read, handle: certificatesList, tenancy: tenancyIgnored},
		{path: "/v1/operator/certificates", methods: "POST", place: onWrite, need: write, handle: certificatesEnable, tenancy: tenancyIgnored},
		{path: "/v1/operator/keyring/rotate", methods: "POST", place: onServer, need: need{noName, acl.Keyring, acl.Write}, handle: keyringRotate, tenancy: tenancyIgnored},
		{path: "/v1/operator/keyring", methods: "GET", place: onServer, need: need{noName, acl.Keyring, acl.Read}, handle: keyring, tenancy: tenancyIgnored},
		{path: "/v1/operator/keyring", methods: "POST,PUT,DELETE", place: onServer, need: need{noName, acl.Keyring, acl.Write}, handle: keyring, tenancy: tenancyIgnored},
		{path: "/v1/operator/autopilot/configuration", methods: "GET", place: onRead, need: read, handle: autopilotConfig, tenancy: tenancyIgnored},
		{path: "/v1/operator/autopilot/configuration", methods: "PUT", place: onWrite, need: write, handle: autopilotSet, tenancy: tenancyIgnored},
		{path: "/v1/operator/autopilot/health", methods: "GET", place: onWrite, need: read, handle: autopilotHealth, tenancy: tenancyIgnored},
		{path: "/v1/operator/autopilot/state", methods: "GET", place: onWrite, need: read, handle: autopilotState, tenancy: tenancyIgnored, also: "/v1/operator/autopilot/health"},
		{path: "/v1/operator/usage", methods: "GET", place: onRead, need: read, handle: operatorUsage, tenancy: tenancyPartition, effective: true},
		{path: "/v1/snapshot", methods: "GET", place: onRead, need: need{noName, acl.ACL, acl.Write}, handle: snapshotSave, tenancy: tenancyIgnored,
			also: snapshotAlso},
		{path: "/v1/snapshot", methods: "PUT", place: onWrite, need: need{noName, acl.ACL, acl.Write}, handle: snapshotRestore, tenancy: tenancyIgnored, limit: limitStream, binary: true,
			also: txnAlso + ",/v1/txn,/v1/session/create,/v1/query,/v1/query/,/v1/failover/,/v1/coordinate/update"},
	}
}

func aclEndpoints() []endpoint {
	read, write := need{noName, acl.ACL, acl.Read}, need{noName, acl.ACL, acl.Write}
	out := []endpoint{
		{path: "/v1/acl/bootstrap", methods: "PUT", place: onWrite, need: need{scope: nothing}, prepare: toPrimary, handle: aclBootstrap},
		{path: "/v1/acl/replication", methods: "GET", place: onWrite, need: need{scope: nothing}, handle: aclReplication},
		{path: "/v1/acl/adopt", methods: "POST", place: onWrite, need: write, handle: aclAdopt},
		{path: "/v1/acl/seen", methods: "GET", place: onRead, need: read, handle: aclSeen},
		{path: "/v1/acl/seen", methods: "DELETE", place: onWrite, need: write, handle: aclForget},
		{path: "/v1/acl/propose", methods: "GET", place: onRead, need: read, handle: aclPropose},
		{path: "/v1/internal/acl/authorize", methods: "POST", place: onServer, need: need{inHandler, acl.ACL, acl.Read}, handle: aclAuthorize},

		{path: "/v1/acl/policies", methods: "GET", place: onRead, need: read, handle: aclPolicies},
		{path: "/v1/acl/policy", methods: "PUT", place: onWrite, need: write, prepare: toPrimary, handle: aclPolicyCreate},
		{path: "/v1/acl/policy/name/", methods: "GET", place: onRead, need: read, handle: aclPolicyNamed, name: "policy Name"},
		{path: "/v1/acl/policy/", methods: "GET", place: onRead, need: read, handle: aclPolicyRead, name: "policy ID"},
		{path: "/v1/acl/policy/", methods: "PUT", place: onWrite, need: write, prepare: toPrimary, handle: aclPolicyUpdate, name: "policy ID"},
		{path: "/v1/acl/policy/", methods: "DELETE", place: onWrite, need: write, prepare: toPrimary, handle: aclPolicyDelete, name: "policy ID"},

		{path: "/v1/acl/roles", methods: "GET", place: onRead, need: read, handle: aclRoles},
		{path: "/v1/acl/role", methods: "PUT", place: onWrite, need: write, prepare: toPrimary, handle: aclRoleCreate},
		{path: "/v1/acl/role/name/", methods: "GET", place: onRead, need: read, handle: aclRoleNamed, name: "role Name"},
		{path: "/v1/acl/role/", methods: "GET", place: onRead, need: read, handle: aclRoleRead, name: "role ID"},
		{path: "/v1/acl/role/", methods: "PUT", place: onWrite, need: write, prepare: toPrimary, handle: aclRoleUpdate, name: "role ID"},
		{path: "/v1/acl/role/", methods: "DELETE", place: onWrite, need: write, prepare: toPrimary, handle: aclRoleDelete, name: "role ID"},

		{path: "/v1/acl/tokens", methods: "GET", place: onRead, need: read, handle: aclTokens},
		{path: "/v1/acl/token", methods: "PUT", place: onWrite, need: write, prepare: placeToken, handle: aclTokenCreate},
		{path: "/v1/acl/token/self", methods: "GET", place: onRead, need: need{scope: nothing}, handle: aclTokenSelf},
		{path: "/v1/acl/token/", methods: "GET", place: onRead, need: read, handle: aclTokenRead, name: "token AccessorID"},
		{path: "/v1/acl/token/", methods: "PUT", place: onWrite, need: write, prepare: placeToken, handle: aclTokenUpdate, name: "token AccessorID"},
		{path: "/v1/acl/token/", methods: "DELETE", place: onWrite, need: write, prepare: placeToken, handle: aclTokenDelete, name: "token AccessorID"},

		{path: "/v1/acl/templated-policies", methods: "GET", place: onServer, need: read, handle: aclTemplates},
		{path: "/v1/acl/templated-policy/name/", methods: "GET", place: onServer, need: read, handle: aclTemplateNamed, name: "templated policy Name"},
		{path: "/v1/acl/templated-policy/preview/", methods: "POST", place: onServer, need: read, handle: aclTemplatePreview, name: "templated policy Name"},

		// Auth methods and binding rules do not exist in berth: there are none of them, and none can be made.
		{path: "/v1/acl/auth-methods", methods: "GET", place: onRead, need: read, handle: aclNone},
		{path: "/v1/acl/binding-rules", methods: "GET", place: onRead, need: read, handle: aclNone},
		{path: "/v1/acl/login", methods: "POST", place: onServer, need: need{scope: nothing}, handle: aclLogin},
		{path: "/v1/acl/logout", methods: "POST", place: onServer, need: need{inHandler, acl.ACL, acl.Write}, handle: aclLogout},
	}
	for i := range out {
		out[i].tenancy, out[i].handle = tenancyIgnored, whenOn(out[i].handle)
	}
	// The status needs neither a token nor access control: it says why that is not on yet.
	return append(out, endpoint{path: "/v1/acl/status", methods: "GET", place: onServer, need: need{scope: nothing}, handle: aclStatus, tenancy: tenancyIgnored})
}
