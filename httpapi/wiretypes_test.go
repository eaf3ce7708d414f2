package httpapi_test

import (
	"encoding/json"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/internal/wire"
)

// A client that decodes a response into its type loses nothing.
func TestWire_ResponsesDecodeAndEncodeAlike(t *testing.T) {
	h := fuzzed(t)
	for target, v := range map[string]any{
		"/v1/acl/replication":             new(wire.ACLReplication),
		"/v1/acl/templated-policies":      new(map[string]wire.ACLTemplate),
		"/v1/agent/self":                  new(wire.AgentSelfOf[any]),
		"/v1/agent/services":              new(map[string]wire.AgentService),
		"/v1/agent/version":               new(wire.AgentVersion),
		"/v1/catalog/explain":             new([]wire.HostContainers),
		"/v1/catalog/instances":           new(wire.Fleet),
		"/v1/catalog/node/n1":             new(wire.CatalogNode),
		"/v1/catalog/nodes":               new([]wire.Node),
		"/v1/catalog/service/web":         new([]wire.CatalogInstance),
		"/v1/health/service/web":          new([]wire.HealthEntry),
		"/v1/health/undrained/web":        new(wire.Undrained),
		"/v1/operator/autopilot/state":    new(wire.AutopilotState),
		"/v1/operator/raft/configuration": new(wire.RaftConfiguration),
		"/v1/operator/usage":              new(wire.Usage),
		"/v1/status/health":               new(wire.StatusHealth),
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
