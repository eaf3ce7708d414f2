package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/httpapi"
	"berth/internal/lookups"
	"berth/internal/testkit/testutil"
)

func TestLookups_TokenMustReadBothEnds(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny, func(c *httpapi.Config) {
		c.Lookups = func(string) lookups.Host {
			return lookups.Host{Status: lookups.StatusOK, Lookups: []lookups.Lookup{
				{Service: "web", Address: "10.0.0.7"},
				{Service: "web", Container: "shop-1", ClientServices: []string{"shop"}},
				{Service: "web", Container: "secret-1", ClientServices: []string{"shop", "vault"}},
				{Service: "web", Container: "secret-2"},
				{Service: "vault", Address: "secret-3"},
				{Service: "web", Address: "secret-4", Suggestion: "webs"},
			}}
		}
	})
	g.waitsAtServer()
	testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
		if a := g.ask("n1", managementSecret, "GET", "/v1/catalog/lookups", ""); strings.Count(a.body, "secret") != 8 {
			return fmt.Errorf("not all rows of both hosts: %v", a)
		}
		return nil
	})
	reader, _ := g.token(`node "n1" { policy = "read" }
		service "web" { policy = "read" } service "shop" { policy = "read" }`)
	for _, path := range []string{"/v1/catalog/lookups", "/v1/agent/lookups?node=n1"} {
		a := g.want("n0", reader, "GET", path, "", 200, "shop-1")
		if !a.filtered || strings.Count(a.body, "10.0.0.7") != 1 || strings.Contains(a.body, "secret") {
			t.Errorf("%s: %v", path, a)
		}
	}
	g.want("n0", reader, "GET", "/v1/agent/lookups", "", 403, "")
	testutil.Equal(t, strings.TrimSpace(g.want("n0", "", "GET", "/v1/catalog/lookups", "", 200, "").body), "[]")
}

func TestLookups_SilentHostEndsAtTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		const node = `{"Node":"far","Address":"10.0.0.9","Check":{"CheckID":"serfHealth","Name":"agent"}}`
		h.want("PUT", "/v1/catalog/register", node, 200, "true")
		h.store.forward = func(_ http.ResponseWriter, r *http.Request, route berth.Route) bool {
			if route.Node == "far" {
				<-r.Context().Done()
			}
			return route.Node == "far"
		}
		began := time.Now()
		h.want("GET", "/v1/catalog/lookups?timeout=500ms", "", 200, `{"Node":"far","Status":"unreachable"`)
		testutil.Equal(t, time.Since(began), 500*time.Millisecond)
		for _, bad := range []string{"soon", "0s", "1h"} {
			h.want("GET", "/v1/catalog/lookups?timeout="+bad, "", 400, "such as 500ms")
		}
	})
}
