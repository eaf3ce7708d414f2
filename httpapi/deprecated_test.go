package httpapi_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/httpapi"
	"berth/internal/testkit/testutil"
)

type authorizerFunc func(token string, a httpapi.Access) error

func (f authorizerFunc) Authorize(_ context.Context, token string, a httpapi.Access) error {
	return f(token, a)
}

func TestAuthorizer_GuardsEveryEndpoint(t *testing.T) {
	h := newHarness(t, everything, func(c *httpapi.Config) {
		c.DefaultPolicy, c.Debug = "deny", true
		c.Authorizer = authorizerFunc(func(string, httpapi.Access) error {
			return berth.ErrPermissionDenied
		})
	})
	for _, r := range fuzzedRequests {
		w := h.want(r.method, r.target, r.body, 403, "Permission denied")
		testutil.Equal(t, w.Header().Get("X-Consul-Default-Acl-Policy"), "deny")
	}
	h.want("GET", "/debug/pprof/", "", 403, "Permission denied")
}

func TestAuthorizer_GetsTokenAndNames(t *testing.T) {
	var asked []string
	h := newHarness(t, func(c *httpapi.Config) {
		c.Authorizer = authorizerFunc(func(token string, a httpapi.Access) error {
			testutil.Equal(t, token, "mine")
			asked = append(asked, a.Resource+":"+a.Verb+":"+a.Name)
			return nil
		})
	})
	for _, c := range []struct{ method, path, body, want string }{
		{"PUT", "/v1/kv/a", "x", "key:write:a"},
		{"GET", "/v1/kv/a?keys", "", "key:read:a key:list:a"},
		{"GET", "/v1/agent/services", "", "service:list:"},
		{"GET", "/v1/status/leader", "", "operator:read:"},
		{"PUT", "/v1/agent/service/register", `{"ID":"w1","Name":"web"}`, "service:write:web"},
		{"PUT", "/v1/agent/check/register", `{"Name":"c","TTL":"1m","service_id":"w1"}`,
			"service:write:web"},
		{"PUT", "/v1/catalog/register", `{"Node":"n","Address":"a","Service":{"Service":"db"}}`,
			"node:write:n service:write:db"},
		{"PUT", "/v1/txn", `[{"KV":{"Verb":"get","Key":"a"}},{"KV":{"Verb":"set","Key":"b"}}]`,
			"key:read:a key:write:b"},
	} {
		asked = nil
		h.want(c.method, c.path, c.body, 200, "", "X-Consul-Token", "mine")
		testutil.Equal(t, strings.Join(asked, " "), c.want)
	}
}

func TestRoutes_ListsTheTable(t *testing.T) {
	if !slices.Contains(httpapi.Routes(), httpapi.Route{Path: "/v1/kv/", Methods: "PUT"}) {
		t.Errorf("PUT /v1/kv/ is not in %v", httpapi.Routes())
	}
}
