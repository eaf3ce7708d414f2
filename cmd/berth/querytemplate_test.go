package main

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestLive_TemplateFillsCheckIDsAndFailoverTargets(t *testing.T) {
	t.Parallel()
	api := startLive(t).client()
	testutil.NoError(t, api.Call(t.Context(), "POST", "/v1/query", nil, []byte(`{"Name": "q-",
		"Template": {"Type": "name_prefix_match"},
		"Service": {"Service": "web", "IgnoreCheckIDs": ["service:${name.suffix}", "${literal"],
			"Failover": {"Targets": [{"Datacenter": "${name.suffix}"}]}}}`), nil))
	for _, suffix := range []string{"a", "b"} {
		var got struct{ Query berth.PreparedQuery }
		testutil.NoError(t, api.Get(t.Context(), "/v1/query/q-"+suffix+"/explain", nil, &got))
		testutil.Equal(t, got.Query.Service.IgnoreCheckIDs, []string{"service:" + suffix, "${literal"})
		testutil.Equal(t, got.Query.Service.Failover.Targets[0].Datacenter, suffix)
	}
}
