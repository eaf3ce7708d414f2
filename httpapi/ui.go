package httpapi

import (
	"embed"
	"net/http"
)

//go:embed ui
var uiFiles embed.FS

// ownPages is the web interface that berth has built in.
type ownPages struct{ files http.Handler }

// UI returns the handler for Config.UI: a web page that uses only this server's API.
func UI() http.Handler {
	return ownPages{http.FileServerFS(uiFiles)} // the folder has the same name as the path
}

// ServeHTTP sends a file. The page may load nothing from elsewhere, and no other page may show it.
func (p ownPages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache")
	p.files.ServeHTTP(w, r)
}

// headerUI is on all writes of the built-in pages. Another page that this server sends, such as a stored value that a browser shows
// as HTML, cannot write by a form or a link.
const headerUI = "X-Berth-UI"

const textUnmarkedPage = "This write comes from a web page of this agent, but not from its web interface: " + headerUI + " is missing. " +
	"Send the header X-Berth-UI: 1, or add the page's origin to http_config.allowed_origins."

// unmarked tells whether a page that this server has sent writes without headerUI. Pages of ui_config.dir do not know the header.
func (s *Server) unmarked(r *http.Request) bool {
	if reads(r.Method) {
		return false
	}
	_, own := s.cfg.UI.(ownPages)
	fromPage := r.Header["Origin"] != nil || r.Header["Sec-Fetch-Site"] != nil
	return own && fromPage && r.Header.Get(headerUI) == "" && !s.origins[r.Header.Get("Origin")]
}
