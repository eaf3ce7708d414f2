// Package statetest makes small states for tests.
package statetest

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

const someUUID = "b0000000-0000-4000-8000-000000000001"

// With returns a state that has the node of an agent, with a service, and further rows.
func With(t *testing.T, rows ...state.Record) *state.Reader {
	l := state.NewLoader(nil)
	for _, rec := range append([]state.Record{
		{Node: &berth.Node{Name: "agent", ID: someUUID, Meta: map[string]string{"a": "1", "b": "2"}}},
		{Service: &berth.ServiceInstance{Node: "agent", ID: "web", Name: "web"}},
		{Check: &berth.Check{Node: "agent", CheckID: berth.NodeHealthCheckID}},
	}, rows...) {
		testutil.NoError(t, l.Add(rec))
	}
	return l.Done(9).Read()
}

// UserRows has a row of each kind of data that only users create.
var UserRows = []struct {
	Kind string
	Row  state.Record
}{
	{"external services", state.Record{Node: &berth.Node{Name: "rds"}}},
	{"sessions", state.Record{Session: &berth.Session{ID: someUUID, Node: "agent"}}},
	{"keys", state.Record{KV: &berth.KVEntry{Key: "k"}}},
	{"prepared queries", state.Record{Query: &berth.PreparedQuery{ID: someUUID}}},
	{"autopilot settings", state.Record{Autopilot: &berth.AutopilotConfig{CreateIndex: 1, ModifyIndex: 2}}},
	{"policies", state.Record{Policy: &berth.ACLPolicy{ID: someUUID}}},
	{"roles", state.Record{Role: &berth.ACLRole{ID: someUUID}}},
	{"tokens", state.Record{Token: &berth.ACLToken{AccessorID: someUUID, SecretID: "secret"}}},
}
