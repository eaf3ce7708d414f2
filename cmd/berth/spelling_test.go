package main

import (
	"maps"
	"slices"
	"testing"

	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

func TestLive_IDsIgnoreCase(t *testing.T) {
	t.Parallel()
	a := startLive(t, "-hcl", `services = [{id = "db", name = "first"}, {id = "DB", name = "last"}]`)
	a.want("services", "register", "-id", "api", "-name", "old")
	a.want("services", "register", "-id", "API", "-name", "new")
	listed, err := a.client().Agent().Services(t.Context())
	testutil.NoError(t, err)
	testutil.Equal(t, slices.Sorted(maps.Keys(listed)), []string{"API", "DB"})
	mustShow(t, a.log.String(), "the last one counts")

	var found apitypes.AgentService
	testutil.NoError(t, a.client().Get(t.Context(), "/v1/agent/service/api", nil, &found))
	testutil.Equal(t, []string{found.ID, found.Service}, []string{"API", "new"})
	testutil.NoError(t, a.client().Get(t.Context(), "/v1/agent/health/service/id/api", nil, new(any)))
	a.want("services", "deregister", "-id", "api")
	a.want("services", "deregister", "-id", "API")
}
