//go:build releases

package releases

import (
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// The agent of 0.6.0 tells API and api apart, though its catalog does not.
func TestAgentData_TwoSpellingsOfAnID(t *testing.T) {
	eachOf(t, []string{testrelease.Last}, func(t *testing.T, r release) {
		a := newServer(t, r)
		a.start(r.binary)
		a.await("PUT /v1/kv/probe x", "true")
		for port, id := range []string{"api", "API"} {
			a.await(fmt.Sprintf(`PUT /v1/agent/service/register {"ID": %q, "Name": "web", "Port": %d,
				"Check": {"CheckID": "beat-%[2]d", "TTL": "1h"}}`, id, 80+port))
		}
		const bothChecks = "GET /v1/health/service/web"
		a.await(bothChecks, "beat-80", "beat-81")
		want := a.values("/v1/agent/services", "/v1/agent/service/api", "/v1/agent/service/API")

		for range 2 {
			a.restart(candidate)
			a.await(bothChecks, "beat-80", "beat-81", `"Port":81`)
			listed := a.await("GET /v1/agent/services", `"API"`)
			testutil.Equal(t, strings.Contains(listed.body, `"api"`), false)
			a.await("PUT /v1/agent/check/pass/beat-80")
		}
		a.restart(r.binary)
		testutil.NoError(t, want.keptIn(a.values("/v1/agent/services", "/v1/agent/service/api", "/v1/agent/service/API")))
		a.await("GET /v1/agent/checks", "beat-80", "beat-81")

		a.restart(candidate)
		a.await("PUT /v1/agent/service/deregister/api")
		a.await("PUT /v1/agent/service/deregister/API")
		a.restart(r.binary)
		a.await("GET /v1/agent/services", "{}")
		a.await("GET /v1/agent/checks", "{}")
	})
}
