package store

import (
	"context"
	"net/http"
	"strings"

	"berth/store/internal/fork"
	"berth/store/internal/formation"
	"berth/store/internal/hosttoken"
	"berth/store/internal/roster"
	"berth/store/internal/verify"
	"berth/store/reach"
)

// portEndpoint is a row of the server port's table.
type portEndpoint struct {
	open   audience
	handle http.HandlerFunc // nil: the handler of Store.Handle serves it
}

// portEndpoints lists what the server port has besides raft and the HTTP API. A path that is not here is closed to
// clients with a host certificate.
func (s *server) portEndpoints() map[string]portEndpoint {
	p := localPeer{s}
	return map[string]portEndpoint{
		"GET /internal/store/who":    {forAll, p.serveWho},
		"POST /internal/store/query": {forAgents, p.serveQuery},

		"POST /internal/store/propose":    {forAgents, s.orRelay(p.servePropose)},
		"POST /internal/store/coordinate": {forAgents, p.serveCoordinate},
		"GET /internal/store/node":        {forAgents, s.orRelay(p.serveNodeState)},
		"GET /internal/store/token":       {forAgents, s.orRelay(p.serveToken)},
		"GET /internal/store/datacenters": {forAgents, p.serveDatacenters},
		"GET /internal/store/replica":     {forAgents, p.serveReplica},
		"GET /internal/store/stats":       {forAgents, p.serveProgress},
		"GET " + reach.PathRequests:       {forAgents, p.serveRequests},
		"POST " + reach.PathAnswer:        {forAgents, p.serveAnswer},
		"POST " + pathReport:              {open: forAgents},
		"GET " + pathProblems:             {forAgents, p.serveProblems},
		"GET " + pathPosition:             {forAgents, s.orRelay(p.servePosition)},
		"POST " + pathOverdue:             {forAgents, p.serveOverdue},
		"GET " + pathWANRoutes:            {forAgents, p.serveRoutes},
		"POST " + hosttoken.PathToken:     {forAgents, s.hostTokens.ServeToken},
		"POST " + roster.Path:             {forAgents, s.rosterServer.ServeRoster},

		// Any agent may be the one that sends notifications.
		"GET /internal/problems/list":     {open: forAgents},
		"PUT /internal/problems/notified": {open: forAgents},
		"PUT /internal/problems/sent":     {open: forAgents},

		"POST /internal/store/renew":     {forServers, s.orRelay(p.serveRenew)},
		"POST /internal/store/leave":     {forServers, p.serveLeave},
		"GET /internal/store/acl":        {forServers, p.serveShared},
		"POST /internal/store/keyring":   {forServers, p.serveKeyring},
		"GET /internal/store/waits":      {forServers, p.serveWaits},
		"POST /internal/store/bootstrap": {forServers, s.formation.ServeBootstrap},
		"GET " + formation.PathHistory:   {forServers, s.formation.ServeHistory},
		"POST " + fork.Path:              {forServers, s.forks.Serve},
		"GET " + verify.PathDigest:       {forServers, s.checkpoints.ServeDigest},
		"PUT " + hosttoken.PathTokens:    {forServers, p.fromServerToLeader(s.hostTokens.ServeWANTokens)},
		"DELETE " + hosttoken.PathTokens: {forServers, p.fromServerToLeader(s.hostTokens.ServeDelete)},
		"POST " + roster.PathEdit:        {forServers, s.rosterServer.ServeEdit},
		"GET " + roster.PathCensus:       {forServers, s.rosterServer.ServeCensus},
	}
}

func (p localPeer) serveReplica(w http.ResponseWriter, r *http.Request) { p.feed.Serve(w, r) }
func (p localPeer) serveRequests(w http.ResponseWriter, r *http.Request) {
	p.agents.ServeRequests(w, r)
}
func (p localPeer) serveAnswer(w http.ResponseWriter, r *http.Request) { p.agents.ServeAnswer(w, r) }

// endpoints answers what arrives on the server port: calls of `remote`, and requests of the API.
func (s *server) endpoints(api http.Handler) http.Handler {
	mux, open := http.NewServeMux(), map[string]audience{}
	for pattern, e := range s.portEndpoints() {
		if open[pattern] = e.open; e.handle != nil {
			mux.HandleFunc(pattern, e.handle)
		}
	}
	toAgent := http.StripPrefix(pathTarget, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		localPeer{s}.serveTarget(w, r, api)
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
