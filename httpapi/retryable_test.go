package httpapi_test

import (
	"net/http"
	"testing"

	"berth"
)

// A stopping server of 0.3.0 responds with 503.
func TestServer_AForwarded503BecomesRetryable(t *testing.T) {
	h := newHarness(t)
	h.store.forward = func(w http.ResponseWriter, _ *http.Request, _ berth.Route) bool {
		http.Error(w, "shutting down", http.StatusServiceUnavailable)
		return true
	}
	h.want("GET", "/v1/kv/a?index=3", "", 500, "shutting down")
	h.want("PUT", "/v1/kv/a?dc=dc2", "x", 500, "shutting down")
	h.want("PUT", "/v1/session/renew/"+berth.NewUUID(), "", 500, "shutting down")
	h.want("GET", "/v1/agent/self?node=other", "", 503, "shutting down")
}
