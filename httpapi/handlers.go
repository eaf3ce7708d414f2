package httpapi

import (
	"berth/httpapi/internal/aclapi"
	"berth/httpapi/internal/agentapi"
	"berth/httpapi/internal/catalogapi"
	"berth/httpapi/internal/coordinateapi"
	"berth/httpapi/internal/diagapi"
	"berth/httpapi/internal/domainapi"
	"berth/httpapi/internal/eventapi"
	"berth/httpapi/internal/failoverapi"
	"berth/httpapi/internal/kvapi"
	"berth/httpapi/internal/loginapi"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/operatorapi"
	"berth/httpapi/internal/queryapi"
	"berth/httpapi/internal/sessionapi"
	"berth/httpapi/internal/statusapi"
	"berth/httpapi/internal/telemetryapi"
	"berth/httpapi/internal/txnapi"
	"berth/httpapi/internal/web"
)

// handlers has the handlers of each feature. The table of endpoints names their methods.
type handlers struct {
	locator    *model.Locator
	acl        *aclapi.Handlers
	agent      *agentapi.Handlers
	catalog    *catalogapi.Handlers
	coordinate *coordinateapi.Handlers
	kv         *kvapi.Handlers
	session    *sessionapi.Handlers
	txn        *txnapi.Handlers
	event      *eventapi.Handlers
	query      *queryapi.Handlers
	failover   *failoverapi.Handlers
	domain     *domainapi.Handlers
	operator   *operatorapi.Handlers
	status     *statusapi.Handlers
	diag       *diagapi.Handlers
	telemetry  *telemetryapi.Handlers
	login      *loginapi.Handlers
}

// newHandlers gives each feature its part of the configuration.
func (s *Server) newHandlers() *handlers {
	cfg, self := &s.cfg, &s.cfg.Self
	var index model.AgentIndex = cfg.AgentIndex
	if index == nil {
		index = model.ScanAgent(cfg.Agent)
	}
	_, builtInUI := cfg.UI.(ownPages)
	rules := model.NewCatalogRules(model.RulesConfig{Logger: cfg.Logger, Store: cfg.Store, NodeParts: cfg.NodeParts,
		Instances: cfg.Instances})
	return &handlers{
		locator: model.NewLocator(model.LocatorConfig{Store: cfg.Store, NodeName: self.NodeName, Networks: cfg.networksOf,
			Bridges: cfg.Bridges}),
		acl: aclapi.New(aclapi.Config{Logger: cfg.Logger, Store: cfg.Store, NodeName: self.NodeName,
			Datacenter: self.Datacenter, PrimaryDatacenter: self.PrimaryDatacenter, Server: self.Server}),
		agent: agentapi.New(agentapi.Config{Self: agentapi.Self(cfg.Self), Store: cfg.Store, Agent: cfg.Agent,
			AgentIndex: index, Rules: rules, Explainer: cfg.Explainer,
			DockerConnected: cfg.DockerConnected, Tokens: cfg.Tokens, Leave: cfg.Leave,
			Reload: cfg.Reload, SendTest: cfg.SendTest}),
		catalog: catalogapi.New(catalogapi.Config{Store: cfg.Store, Agent: cfg.Agent, AgentIndex: index,
			Rules: rules, NodeName: self.NodeName, Datacenter: self.Datacenter, Situation: cfg.Situation}),
		coordinate: coordinateapi.New(coordinateapi.Config{Store: cfg.Store,
			DisableCoordinates: cfg.DisableCoordinates}),
		kv: kvapi.New(kvapi.Config{Store: cfg.Store, KeyListPolicy: cfg.KeyListPolicy}),
		session: sessionapi.New(sessionapi.Config{Store: cfg.Store, NodeName: self.NodeName, Server: self.Server,
			SessionTTLMin: cfg.SessionTTLMin}),
		txn: txnapi.New(txnapi.Config{Store: cfg.Store, Rules: rules, Datacenter: self.Datacenter,
			KVMaxValueSize: cfg.Limits.KVMaxValueSize}),
		event: eventapi.New(eventapi.Config{Store: cfg.Store, MaxQueryTime: cfg.MaxQueryTime}),
		query: queryapi.New(queryapi.Config{Store: cfg.Store, Datacenter: self.Datacenter}),
		failover: failoverapi.New(failoverapi.Config{Store: cfg.Store, Failovers: cfg.Failovers, Domains: cfg.Domains,
			Datacenter: self.Datacenter, DNSDomain: cfg.DNSDomain}),
		domain: &domainapi.Handlers{Store: cfg.Domains, DNSDomain: cfg.DNSDomain},
		operator: operatorapi.New(operatorapi.Config{Logger: cfg.Logger, Store: cfg.Store,
			Datacenter: self.Datacenter, Certificates: cfg.Certificates, Remover: cfg.Remover, Backup: cfg.Backup,
			ClientRemover: cfg.ClientRemover,
			Verifier:      cfg.Verifier, AcceptDatacenter: cfg.AcceptDatacenter, LostByAccepting: cfg.LostByAccepting}),
		status: statusapi.New(statusapi.Config{Store: cfg.Store, Monitor: cfg.Monitor, Dismissals: cfg.Dismissals, Findings: cfg.Findings,
			Problems: cfg.Problems, Warnings: cfg.Warnings}),
		diag: diagapi.New(diagapi.Config{Logger: cfg.Logger, Store: cfg.Store, NodeName: self.NodeName,
			DNSDomain: cfg.DNSDomain, Internal: s.InternalHandler(), Explainer: cfg.Explainer, Bridges: cfg.Bridges,
			Projects: cfg.Projects, Resolve: cfg.Resolve, ExplainName: cfg.ExplainName, Situation: cfg.Situation, Lookups: cfg.Lookups,
			DNSListeners: cfg.DNSListeners, Hides: cfg.HiddenMachine, Live: cfg.Live}),
		telemetry: telemetryapi.New(telemetryapi.Config{Metrics: cfg.Metrics, Gatherer: cfg.Gatherer, Logs: cfg.Logs}),
		login: loginapi.New(loginapi.Config{Logger: cfg.Logger, NodeName: self.NodeName, UI: cfg.UI != nil,
			BuiltInUI: builtInUI, Addresses: s.uiAddresses, AllowsReader: s.allowsReader}),
	}
}

// newShared returns what the calls of all handlers have in common.
func (s *Server) newShared() *web.Shared {
	cfg := &s.cfg
	return web.NewShared(web.Config{Logger: cfg.Logger, Store: cfg.Store, Tokens: cfg.Tokens, Certificates: cfg.Certificates,
		NodeName: cfg.Self.NodeName, Datacenter: cfg.Self.Datacenter, Stopping: s.stopping,
		Exchanging: func() bool { return cfg.Live != nil && cfg.Live.Exchanging() },
		Authorizer: authorizerFunc(cfg.Authorizer), Pretty: cfg.Dev, NoCache: cfg.NoCache,
		DefaultQueryTime: cfg.DefaultQueryTime, MaxQueryTime: cfg.MaxQueryTime, DiscoveryMaxStale: cfg.DiscoveryMaxStale,
		MaxBodyBytes: cfg.Limits.MaxBodyBytes, KVMaxValueSize: cfg.Limits.KVMaxValueSize,
		TxnMaxRequestLen: cfg.Limits.TxnMaxRequestLen})
}
