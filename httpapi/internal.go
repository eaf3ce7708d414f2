package httpapi

import (
	"context"
	"net/http"
	"strings"

	"berth/httpapi/internal/web"
)

// InternalHandler answers requests that other agents forward over port 8300. The endpoints are the same, but the checks of
// clients are left out.
func (s *Server) InternalHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/internal/") {
			http.Error(w, textUnknownV1, http.StatusNotFound) // the store answers these
			return
		}
		if r.Header.Get(web.HeaderVia) == "wan" && r.Header.Get(web.HeaderAs) != "" {
			r.Header.Set(web.HeaderAs, "another datacenter") // which may have a node with the same name
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(s.base, cancel)()
		s.serve(w, r.WithContext(ctx), false)
	})
}

// OwnHandler answers requests that this agent makes for itself. Without a token they have the rights of an agent.
func (s *Server) OwnHandler() http.Handler {
	inner := s.InternalHandler()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set(web.HeaderAs, s.cfg.Self.NodeName)
		inner.ServeHTTP(w, r)
	})
}

// AdminHandler is for the owner of this host: POST /reset makes a management token without asking for one. The caller makes sure that only
// root and the agent's user reach it.
func (s *Server) AdminHandler() http.Handler { return s.handlers.acl.ResetHandler() }
