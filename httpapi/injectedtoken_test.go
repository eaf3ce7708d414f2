package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"berth/internal/client"
)

func TestHostHandler_InjectsAReadersTokenOnlyForReadsWithoutSecrets(t *testing.T) {
	readers := newHarness(t).srv.HostHandler(func(*http.Request) string { return "of-the-host" }, true)
	for request, want := range map[string]bool{
		"GET /v1/catalog/instances": true, "GET /v1/agent/explain": true, "GET /v1/health/problems": true,
		"PUT /v1/kv/a": false, "DELETE /v1/health/problem/a": false, "GET /debug/pprof/heap": false,
		"GET /v1/snapshot": false, "GET /v1/operator/keyring": false, "GET /v1/query": false,
		"GET /v1/acl/tokens": false, "GET /v1/acl/token/self": false,
	} {
		method, path, _ := strings.Cut(request, " ")
		w := httptest.NewRecorder()
		readers.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, path, nil))
		if got := w.Header().Get(client.HeaderHostToken) != ""; got != want {
			t.Errorf("%s: token added: %t, want %t", request, got, want)
		}
	}
}
