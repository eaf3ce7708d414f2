package httpapi_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"berth"
	"berth/httpapi"
)

func blocking(prefixes ...string) func(*httpapi.Config) {
	return func(c *httpapi.Config) { c.BlockEndpoints = prefixes }
}

// wantBlocked sends requests of the form "METHOD path [body]".
func (h *harness) wantBlocked(want bool, requests ...string) {
	h.t.Helper()
	for _, request := range requests {
		parts := append(strings.SplitN(request, " ", 3), "")
		if w := h.do(parts[0], parts[1], parts[2]); (w.Code == 403) != want {
			h.t.Errorf("%s: %d %q, want blocked: %v", request, w.Code, w.Body, want)
		}
	}
}

func kvTxn(verb, key string) string {
	const ops = `[{"KV":{"Verb":"get-tree","Key":"open"}},{"KV":{"Verb":%q,"Key":%q}}]`
	return "PUT /v1/txn " + fmt.Sprintf(ops, verb, key)
}

func TestBlockEndpoints_KeyPrefix(t *testing.T) {
	h := newHarness(t, blocking("/v1/kv/app/secret"))
	h.wantBlocked(false,
		"PUT /v1/kv/app/open x", "GET /v1/kv/app/open?recurse", "PUT /v1/kv/app x", "GET /v1/kv/app",
		"DELETE /v1/kv/app", "GET /v1/kv/app/Secret", "GET /v1/kv/?keys&separator=/",
		"GET /v1/catalog/changes", "GET /v1/catalog/service/app/secret",
		kvTxn("set", "app"), kvTxn("delete-tree", "app/open"))

	h.store.forward = func(_ http.ResponseWriter, r *http.Request, _ berth.Route) bool {
		t.Errorf("%s %s has left the agent", r.Method, r.URL)
		return false
	}
	h.wantBlocked(true,
		"GET /v1/kv/app/secret", "HEAD /v1/kv/app/secrets", "PUT /v1/kv/app/secret/a x",
		"DELETE /v1/kv/app/secret/a", "GET /v1/kv/app%2F%73ecret", "GET /v1/kv/app/secret?dc=dc2",
		"GET /v1/kv?recurse", "GET /v1/kv/app/se?recurse&stale", "GET /v1/kv/?%72ecurse&separator=/",
		"GET /v1/kv/?keys", "GET /v1/kv/app/?keys&separator=/", "GET /v1/kv/?keys&seperator=x",
		"DELETE /v1/kv/app?recurse", "DELETE /v1/kv/?recurse&keys&separator=/",
		"GET /v1/snapshot", "PUT /v1/snapshot",
		kvTxn("get", "app/secret"), kvTxn("set", "app/secret/a"), kvTxn("check-index", "app/secret"),
		kvTxn("get-tree", ""), kvTxn("delete-tree", "app/"))
}

func TestBlockEndpoints_SessionThatHoldsAKey(t *testing.T) {
	leader, client := newHarness(t), newHarness(t, blocking("/v1/kv/top secret"))
	client.store.forward = func(w http.ResponseWriter, r *http.Request, _ berth.Route) bool {
		leader.srv.InternalHandler().ServeHTTP(w, r)
		return true
	}
	leader.populate(t)
	leader.want("PUT", "/v1/kv/open?acquire="+fuzzedSession, "", 200, "true")
	leader.want("PUT", "/v1/kv/top%20secret/a?acquire="+fuzzedSession, "", 200, "true")
	destroy := "PUT /v1/session/destroy/" + fuzzedSession
	client.wantBlocked(true, destroy,
		`PUT /v1/txn [{"Session":{"Verb":"delete","Session":{"ID":"`+fuzzedSession+`"}}}]`)
	leader.want("PUT", "/v1/kv/top%20secret/a?release="+fuzzedSession, "", 200, "true")
	client.wantBlocked(false, destroy)
}

// Otherwise a client's result would depend on which server leads.
func TestBlockEndpoints_ServerRunsWhatOthersForward(t *testing.T) {
	h := newHarness(t, blocking("/v1/kv/secret"))
	for _, path := range []string{"/v1/kv/secret", "/v1/kv/?recurse"} {
		w := httptest.NewRecorder()
		h.srv.InternalHandler().ServeHTTP(w, httptest.NewRequest("DELETE", path, nil))
		if w.Code != 200 {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}

func TestBlockEndpoints_OtherNames(t *testing.T) {
	h := newHarness(t, blocking("/v1/catalog/service/db", "/v1/event/fire/deploy",
		"/v1/agent/check/pass/disk", "/v1/agent/service/reg"))
	h.wantBlocked(true, "GET /v1/catalog/service/DB", "GET /v1/health/service/db-1",
		"GET /v1/catalog/instances", "PUT /v1/event/fire/deploy", "PUT /v1/agent/check/update/disk")
	h.wantBlocked(false, "GET /v1/catalog/service/web", "GET /v1/health/service/web",
		"PUT /v1/event/fire/other", "PUT /v1/agent/check/update/cpu", "GET /v1/agent/services")
}

func TestBlockEndpoints_OtherSpellingsOfAService(t *testing.T) {
	const path = "/v1/health/service/"
	h := newHarness(t, blocking(path+"order-api", path+"xn--bcher-kva", path+"m-ller"))
	h.wantBlocked(true, "GET "+path+"order_api", "GET "+path+"Order.API",
		"GET "+path+"b%C3%BCcher", "GET "+path+"b-cher", "GET "+path+"xn--mller-kva")
	h.wantBlocked(false, "GET "+path+"order_db")
}
