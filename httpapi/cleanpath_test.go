package httpapi_test

import (
	"testing"

	"berth"
	"berth/httpapi"
	"berth/internal/testkit/testutil"
)

func TestUncleanPath_Redirects(t *testing.T) {
	h := newHarness(t)
	for given, clean := range map[string]string{
		"/v1/kv//shop/?recurse":         "/v1/kv/shop/?recurse",
		"/v1/kv/a/./b/../c%3F":          "/v1/kv/a/c%3F",
		"/v1//status/leader":            "/v1/status/leader",
		"/v1/health/service//web?tag=a": "/v1/health/service/web?tag=a",
		"/v1/acl/token//self":           "/v1/acl/token/self",
		"/v1/agent/service//web":        "/v1/agent/service/web",
		`/.//\other.example`:            "/%5Cother.example",
	} {
		testutil.Equal(t, h.want("GET", given, "", 301, "").Header().Get("Location"), clean)
	}
	h.want("PUT", "/v1/agent/service//register", `{"Name":"web"}`, 307, "/v1/agent/service/register")
	h.want("GET", "/v1/kv/a%2F%2Fb", "", 404, "")
	h.want("GET", "/v1/kv/a/.lock", "", 404, "")
}

func TestUncleanPath_BlockedKeysStayBlocked(t *testing.T) {
	h := newHarness(t, func(c *httpapi.Config) { c.BlockEndpoints = []string{"/v1/kv/secret"} })
	for _, path := range []string{"/v1/kv//secret", "/v1/kv/a/../secret", "/v1/kv//?recurse"} {
		clean := h.want("GET", path, "", 301, "").Header().Get("Location")
		h.want("GET", clean, "", 403, "blocked")
	}
	h.want("GET", "/v1/kv//secret?index=999&wait=1ms", "", 301, "") // a 404 would tell that it is missing
}

// The client follows redirects, and asks a client agent.
func TestUncleanPath_StoredNamesAndACLs(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	admin := func(method, path, body, want string) {
		t.Helper()
		g.want("n1", managementSecret, method, path, body, 200, want)
	}
	admin("PUT", "/v1/kv/a/b", "single", "true")
	admin("PUT", "/v1/kv/a//b", "double", "true")
	admin("GET", "/v1/kv/a//b?raw", "", "double")
	admin("GET", "/v1/kv/a//?keys", "", `["a//b"]`)
	admin("DELETE", "/v1/kv//?recurse", "", "true")
	admin("GET", "/v1/kv//a/b?raw", "", "single")

	secret, _ := g.token(`key_prefix "open/" { policy = "read" }`)
	g.want("n1", secret, "GET", "/v1/kv/open/../a/b", "", 403, "")
	g.want("n1", secret, "GET", "/v1/kv/a//b", "", 403, "")

	admin("PUT", "/v1/agent/service//register", `{"Name":"w","ID":"tcp://w","Check":{"TTL":"1m"}}`, "")
	admin("PUT", "/v1/agent/check/pass/service:tcp://w", "", "")
	admin("GET", "/v1/agent/health/service/id/tcp://w", "", "passing")
	admin("PUT", "/v1/agent/service/deregister/tcp://w", "", "")
	admin("PUT", "/v1/catalog/register", `{"Node":"x//y","Address":"10.0.0.1","Service":{"Service":"s//t"}}`, "")
	admin("GET", "/v1/catalog/node/x//y", "", "s//t")
	admin("GET", "/v1/health/service/s//t", "", "x//y")
	admin("POST", "/v1/query", `{"Name":"q//r","Service":{"Service":"s//t"}}`, "ID")
	admin("GET", "/v1/query/q//r/execute", "", "x//y")
}

func TestUncleanPath_BlockingQuerySeesEitherKey(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	ask := func(method, path string, status int) answer {
		t.Helper()
		return g.want("n1", managementSecret, method, "/v1/kv/"+path, "", status, "")
	}
	for _, c := range [][2]string{{"a//k?", "a//k"}, {"b//k?", "b/k"}, {"c//?keys", "c//k"}, {"d//?recurse", "d/k"}} {
		query, key := c[0]+"&index=", c[1]
		index := ask("GET", c[0], 404).index
		woken := make(chan answer, 1)
		go func() {
			a, _ := g.try(t.Context(), "n1", managementSecret, "GET", "/v1/kv/"+query+index+"&wait=20s", "")
			woken <- a
		}()
		testutil.Equal(t, ask("GET", query+index+"&wait=30ms", 404).index, index)
		ask("PUT", key, 200)
		created := <-woken
		testutil.Equal(t, []any{key, created.status}, []any{key, 200})
		ask("DELETE", key, 200) // between two queries
		if ask("GET", query+created.index+"&wait=20s", 404).index == created.index {
			t.Errorf("%s: the deletion has no index", key)
		}
	}
}
