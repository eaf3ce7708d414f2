package store

import (
	"context"
	"net/http"
	"strings"

	"berth/store/reach"
)

// portEndpoint is a row of the server port's table.
type portEndpoint struct {
	open   audience
	handle portHandler // nil: the handler of Store.Handle serves it
}

// portEndpoints lists what the server port has besides raft and the HTTP API. A path that is not here is closed to
// clients with a host certificate.
func portEndpoints() map[string]portEndpoint {
	return map[string]portEndpoint{
		"GET /internal/store/who":    {forAll, here.serveWho},
		"POST /internal/store/query": {forAgents, here.serveQuery},

		"POST /internal/store/propose":    {forAgents, orRelay(here.servePropose)},
		"POST /internal/store/coordinate": {forAgents, here.serveCoordinate},
		"GET /internal/store/node":        {forAgents, orRelay(here.serveNodeState)},
		"GET /internal/store/token":       {forAgents, orRelay(here.serveToken)},
		"GET /internal/store/datacenters": {forAgents, here.serveDatacenters},
		"GET /internal/store/replica":     {forAgents, here.serveReplica},
		"GET " + reach.PathRequests:       {forAgents, here.serveRequests},
		"POST " + reach.PathAnswer:        {forAgents, here.serveAnswer},
		"POST " + pathReport:              {open: forAgents},
		"GET " + pathProblems:             {forAgents, here.serveProblems},
		"GET " + pathPosition:             {forAgents, orRelay(here.servePosition)},
		"GET " + pathWANRoutes:            {forAgents, here.serveRoutes},
		"POST " + pathCLIToken:            {forAgents, here.serveCLIToken},
		"POST " + pathRoster:              {forAgents, here.serveRoster},

		// Any agent may be the one that sends notifications.
		"GET /internal/problems/list":     {open: forAgents},
		"PUT /internal/problems/notified": {open: forAgents},
		"PUT /internal/problems/sent":     {open: forAgents},

		"POST /internal/store/renew":     {forServers, orRelay(here.serveRenew)},
		"POST /internal/store/leave":     {forServers, here.serveLeave},
		"GET /internal/store/acl":        {forServers, here.serveShared},
		"POST /internal/store/keyring":   {forServers, here.serveKeyring},
		"GET /internal/store/stats":      {forServers, here.serveProgress},
		"GET /internal/store/waits":      {forServers, here.serveWaits},
		"POST /internal/store/bootstrap": {forServers, here.serveBootstrap},
		"GET " + pathLineage:             {forServers, here.serveLineage},
		"GET " + pathDigest:              {forServers, here.serveDigest},
		"PUT " + pathCLITokens:           {forServers, here.serveWANTokens},
		"DELETE " + pathCLITokens:        {forServers, here.serveDeleteCLITokens},
		"POST " + pathRosterEdit:         {forServers, here.serveRosterEdit},
		"GET " + pathCensus:              {forServers, here.serveCensus},
	}
}

func (p here) serveReplica(w http.ResponseWriter, r *http.Request)   { p.feed.Serve(w, r) }
func (p here) serveRequests(w http.ResponseWriter, r *http.Request)  { p.agents.ServeRequests(w, r) }
func (p here) serveAnswer(w http.ResponseWriter, r *http.Request)    { p.agents.ServeAnswer(w, r) }
func (p here) serveBootstrap(w http.ResponseWriter, r *http.Request) { p.first.serve(w, r) }

// endpoints answers what arrives on the server port: calls of `remote`, and requests of the API.
func (s *server) endpoints(api http.Handler) http.Handler {
	mux, open := http.NewServeMux(), map[string]audience{}
	for pattern, e := range portEndpoints() {
		if open[pattern] = e.open; e.handle != nil {
			mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { e.handle(here{s}, w, r) })
		}
	}
	toAgent := http.StripPrefix(pathTarget, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		here{s}.serveTarget(w, r, api)
	}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(context.WithValue(r.Context(), onPort{}, true))
		switch { // the mux would redirect keys such as a//b or a/../b
		case !s.authorize(w, r, open), s.refusedNamesake(w, r):
		case api != nil && strings.HasPrefix(r.URL.Path, pathTarget+"/"):
			toAgent.ServeHTTP(w, r)
		case api != nil && r.URL.Path == pathReport:
			serveReport(w, r, api)
		case api != nil && !strings.HasPrefix(r.URL.Path, "/internal/store/"):
			api.ServeHTTP(w, r)
		default:
			mux.ServeHTTP(w, r)
		}
	})
}
