package httpapi

import (
	"net/http"
	"strings"

	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/client"
)

// HostHandler is Handler for a socket of this host's administrators: it adds a token to their requests. With readOnly
// it does so only for reads that show no secret, and the others are anonymous.
func (s *Server) HostHandler(token func(*http.Request) string, readOnly bool) http.Handler {
	injected := &web.InjectedToken{Token: token, ReadOnly: readOnly}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !readOnly || s.allowsReader(r) {
			if secret := token(r); secret != "" { // else the API says what is missing
				r = r.WithContext(web.WithInjectedToken(r.Context(), injected))
				r.Header.Set("X-Consul-Token", secret)
				w.Header().Set(client.HeaderHostToken, "true")
			}
		}
		s.serve(w, r, true)
	})
}

// allowsReader reports whether a read-only injected token covers a request. The token may be a management token, so
// this excludes all that shows tokens or gossip keys, such as snapshots and prepared queries.
func (s *Server) allowsReader(r *http.Request) bool {
	found, _ := s.table.find(r.URL.Path)
	if found == nil {
		return false
	}
	switch p := found.endpoint(r.Method); {
	case p == nil:
		return false
	case p.path == pathLogin:
		return true
	case !web.IsRead(r.Method):
		return false
	case p.need.Scope == web.Nothing:
		return !strings.HasPrefix(p.path, "/v1/acl/token")
	default:
		return p.need.What != acl.ACL && p.need.What != acl.Keyring && p.need.What != acl.Query &&
			p.need.Level == acl.Read
	}
}
