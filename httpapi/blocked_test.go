package httpapi_test

import (
	"slices"
	"strings"
	"testing"

	"berth/httpapi"
	"berth/internal/testkit/testutil"
)

// An endpoint is blocked however its path is written, and so are others with the same data.
func TestBlockEndpoints_NoOtherDoor(t *testing.T) {
	h := newHarness(t, func(c *httpapi.Config) { c.BlockEndpoints = []string{"/v1/kv/"} })
	for _, request := range []string{
		"GET /v1/kv/a", "GET /v1/kv/?recurse", "GET /v1/kv?recurse", "GET /v1/kv?keys", "HEAD /v1/kv", "DELETE /v1/kv?recurse", "PUT /v1/kv/a", "PUT /v1/kv",
		"GET /v1/%6bv?recurse", "GET /v1%2Fkv%2F?recurse", "GET /v1/kv//", "OPTIONS /v1/kv", "POST /v1/kv",
		"PUT /v1/txn", "PUT /v1/txn/", "GET /v1/snapshot", "PUT /v1/snapshot", "GET /v1/snapshot/", "PUT /v1/session/destroy/x",
	} {
		method, path, _ := strings.Cut(request, " ")
		w := h.do(method, path, `[{"KV":{"Verb":"set","Key":"a","Value":"eA=="}}]`)
		if w.Code != 403 && w.Code != 404 || w.Code == 403 && method != "HEAD" && !strings.Contains(w.Body.String(), "Endpoint is blocked by agent configuration") {
			t.Errorf("%s: %d %q", request, w.Code, w.Body.String())
		}
	}
	for _, path := range []string{"//v1/kv/?recurse", "/v1//kv/?recurse", "/./v1/kv/a", "/v1/../v1/kv/a"} {
		clean := h.want("GET", path, "", 301, "").Header().Get("Location")
		h.want("GET", clean, "", 403, "Endpoint is blocked")
	}
	h.want("PUT", "/v1/txn", "[]", 403, "it returns or changes the data of /v1/kv/")
	h.want("GET", "/v1/catalog/nodes", "", 200, "")
	h.want("PUT", "/v1/session/create", `{"NodeChecks":[]}`, 200, "ID")
}

// All paths in the column also are endpoints.
func TestRoutes_AlsoNamesEndpoints(t *testing.T) {
	all := httpapi.Endpoints()
	for _, r := range all {
		for also := range strings.SplitSeq(r.Also, ",") {
			if also != "" && !slices.ContainsFunc(all, func(o httpapi.Endpoint) bool { return o.Path == also }) {
				t.Errorf("%s names %s, which is no endpoint", r.Path, also)
			}
		}
	}
}

func TestBlockEndpoints_Prefixes(t *testing.T) {
	for _, c := range []struct{ blocked, closed, open string }{
		{"/v1/kv", "GET /v1/kv/a", "GET /v1/agent/self"},
		{"/v1/snapshot/", "GET /v1/snapshot", "GET /v1/kv?keys"},
		{"/v1/catalog/register", "PUT /v1/txn", "GET /v1/snapshot"}, // a backup registers nothing
		{"/v1/agent/service/register", "PUT /v1/catalog/register", "GET /v1/agent/services"},
		{"/v1/agent/check/register", "PUT /v1/agent/service/register", "GET /v1/agent/checks"}, // a service brings checks
		{"/v1/agent/check/deregister/", "PUT /v1/agent/service/deregister/web", "GET /v1/agent/checks"},
		{"/v1/agent/check/update/", "PUT /v1/agent/check/pass/c", "GET /v1/agent/checks"},
		{"/v1/agent/check/fail/", "PUT /v1/agent/check/update/c", "GET /v1/agent/checks"},
		{"/v1/agent/checks", "GET /v1/agent/health/service/id/web", "GET /v1/agent/services"},
		{"/v1/catalog/service/", "GET /v1/health/service/web", "GET /v1/health/node/n1"},
		{"/v1/health/service/", "GET /v1/query/q/execute", "GET /v1/catalog/nodes"},
		{"/v1/connect/", "GET /v1/connect/ca/roots", "GET /v1/kv?keys"}, // Consul's alone: not there anyway
		{"/ui/", "GET /ui/", "GET /debug/pprof/"},
		{"/debug/pprof/", "GET /debug/pprof/cmdline", "GET /ui/"},
		{"/", "GET /ui/", "GET /"},
	} {
		h := newHarness(t, func(cfg *httpapi.Config) {
			cfg.BlockEndpoints, cfg.UI, cfg.UIForAll, cfg.Debug = []string{c.blocked}, httpapi.UI(), true, true
		})
		method, path, _ := strings.Cut(c.closed, " ")
		if w := h.do(method, path, ""); w.Code != 403 && c.blocked != "/v1/connect/" {
			t.Errorf("%s with %s blocked: %d", c.closed, c.blocked, w.Code)
		}
		method, path, _ = strings.Cut(c.open, " ")
		if w := h.do(method, path, ""); w.Code/100 > 3 {
			t.Errorf("%s with %s blocked: %d %q", c.open, c.blocked, w.Code, w.Body.String())
		}
	}
}

func TestBlockEndpoints_UnknownIsRefused(t *testing.T) {
	err := httpapi.CheckBlocked([]string{"/v1/kv/", "/v1/kv/secret", "/v1/config/mesh", "/v1/catlog/nodes", "/v1/snapshots", "kv", ""})
	want := []string{
		`"/v1/catlog/nodes" is no endpoint and would block nothing, the nearest is /v1/catalog/register`,
		`"/v1/snapshots" is no endpoint and would block nothing, the nearest is /v1/snapshot`, `"kv" is no endpoint`, `"" is no endpoint`,
	}
	lines := strings.Split(err.Error(), "\n")
	testutil.Equal(t, len(lines), len(want))
	for i, line := range lines {
		if !strings.Contains(line, want[i]) {
			t.Errorf("got %s, want %s", line, want[i])
		}
	}
}
