package httpapi_test

import (
	"encoding/json"
	"testing"

	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

// A client that decodes a response into its type loses nothing.
func TestWire_ResponsesDecodeAndEncodeAlike(t *testing.T) {
	h := fuzzed(t)
	for target, v := range map[string]any{
		"/v1/acl/replication":             new(apitypes.ACLReplication),
		"/v1/acl/templated-policies":      new(map[string]apitypes.ACLTemplate),
		"/v1/agent/self":                  new(apitypes.AgentSelfOf[any]),
		"/v1/agent/services":              new(map[string]apitypes.AgentService),
		"/v1/agent/version":               new(apitypes.AgentVersion),
		"/v1/catalog/explain":             new([]apitypes.HostContainers),
		"/v1/catalog/instances":           new(apitypes.Fleet),
		"/v1/catalog/node/n1":             new(apitypes.CatalogNode),
		"/v1/catalog/nodes":               new([]apitypes.Node),
		"/v1/catalog/service/web":         new([]apitypes.CatalogInstance),
		"/v1/health/service/web":          new([]apitypes.HealthEntry),
		"/v1/health/undrained/web":        new(apitypes.Undrained),
		"/v1/operator/autopilot/state":    new(apitypes.AutopilotState),
		"/v1/operator/raft/configuration": new(apitypes.RaftConfiguration),
		"/v1/operator/usage":              new(apitypes.Usage),
		"/v1/status/health":               new(apitypes.StatusHealth),
	} {
		sent := h.want("GET", target, "", 200, "").Body.Bytes()
		testutil.NoError(t, json.Unmarshal(sent, v))
		again, err := json.Marshal(v)
		testutil.NoError(t, err)
		if string(again) != string(sent) {
			t.Errorf("%s: got\n%s\nwant\n%s", target, again, sent)
		}
	}
}
