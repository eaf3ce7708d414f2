package httpapi_test

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestKeys_SeparatorAppliesAfterACLs(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	for _, key := range []string{"apps/db/a", "apps/web/a", "apps/web/b", "vault/root"} {
		g.want("n0", managementSecret, "PUT", "/v1/kv/"+key, "x", 200, "true")
	}
	web, _ := g.token(`key_prefix "apps/web/" { policy = "read" }`)
	g.want("n1", web, "GET", "/v1/kv/?keys&separator=/", "", 200, `["apps/"]`)
	g.want("n1", web, "GET", "/v1/kv/apps/?keys&separator=/&index=1", "", 200, `["apps/web/"]`)
	most, _ := g.token(`key_prefix "" { policy = "read" } key "vault/root" { policy = "deny" }`)
	g.want("n1", most, "GET", "/v1/kv/?keys&separator=/", "", 200, `["apps/"]`)
}

func TestEmptyValuesMeanUnset(t *testing.T) {
	h := newHarness(t)
	for _, check := range []string{`{}`, `{"HTTP":"","Interval":""}`} {
		h.want("PUT", "/v1/agent/service/register?ns=", `{"Name":"web","check":`+check+`}`, 200, "")
	}
	h.want("GET", "/v1/agent/checks?ns=&partition=&peer=", "", 200, "{}")
	h.want("PUT", "/v1/agent/service/register", `{"Name":"web","check":{"Name":"x"}}`, 400, "")
	h.want("GET", "/v1/agent/checks?ns=x", "", 400, "Enterprise")
}

// This server has neither format, and says which one it misses.
func TestMetrics_AcceptHeader(t *testing.T) {
	h := newHarness(t)
	for _, accept := range []string{
		"text/plain;version=0.0.4", "text/plain; charset=utf-8; version=0.0.4;q=0.5,*/*;q=0.1",
		"text/plain; version=0.4.0", "Application/OpenMetrics-Text",
	} {
		h.want("GET", "/v1/agent/metrics", "", 415, "Prometheus", "Accept", accept)
	}
	for _, accept := range []string{"", "application/json, text/plain, */*"} {
		h.want("GET", "/v1/agent/metrics", "", 404, "in memory", "Accept", accept)
	}
}

func TestPeer_HasNoInstances(t *testing.T) {
	h := newHarness(t)
	h.want("PUT", "/v1/catalog/register", `{"Node":"a","Address":"10.0.0.1","Service":{"Service":"web"}}`, 200, "")
	for _, path := range []string{"/v1/health/service/web", "/v1/catalog/service/web"} {
		h.want("GET", path+"?peer=", "", 200, "10.0.0.1")
		testutil.Equal(t, strings.TrimSpace(h.do("GET", path+"?peer=p", "").Body.String()), "[]")
	}
}
