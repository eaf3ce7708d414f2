package store

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

const someUUID = "b0000000-0000-4000-8000-000000000001"

// stateWith has the node of an agent, with a service, and further rows.
func stateWith(t *testing.T, rows ...state.Record) *state.Reader {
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

var userRows = []struct {
	kind string
	row  state.Record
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

func TestUserData(t *testing.T) {
	cfg := &Config{NodeName: "self", Datacenter: "dc2"}
	kinds := func(rows ...state.Record) string { return strings.Join(userData(stateWith(t, rows...), cfg), ", ") }
	testutil.Equal(t, kinds(), "")
	for _, tc := range userRows {
		testutil.Equal(t, kinds(tc.row), tc.kind)
	}
	token := userRows[len(userRows)-1].row
	testutil.Equal(t, kinds(token, state.Record{ACLSettings: &state.ACLSettings{Source: "dc1"}}), "")
	cfg.ACL.InitialToken = token.Token.SecretID
	testutil.Equal(t, kinds(token), "")
}

func digestWith(t *testing.T, rows ...state.Record) stateDigest {
	d, err := digestOf(stateWith(t, rows...))
	testutil.NoError(t, err)
	return d
}

// When this hash changes, servers of two versions would accuse each other: change featureVerify.
func TestDigest_IsPinnedToItsFeature(t *testing.T) {
	var rows []state.Record
	for _, tc := range userRows {
		rows = append(rows, tc.row)
		if digestWith(t, tc.row).sum() == digestWith(t).sum() {
			t.Errorf("the digest ignores %s", tc.kind)
		}
	}
	testutil.Equal(t, featureVerify+" "+digestWith(t, rows...).sum()[:16], "vfy1 9b1ca6a5eaaa04fb")
}

func TestCompareDigests(t *testing.T) {
	a := digestWith(t, state.Record{KV: &berth.KVEntry{Key: "k", Value: []byte("a")}})
	b := digestWith(t, state.Record{KV: &berth.KVEntry{Key: "k", Value: []byte("b")}})
	for want, digests := range map[string][]stateDigest{ // the last server leads; nil: no response
		"[[] [] []]":     {a, a, a},
		"[[keys] [] []]": {b, a, a},
		"[[] [] [keys]]": {a, a, b},
		"[[] [keys] []]": {nil, a, b},
	} {
		results := []berth.ServerVerification{{}, {}, {Leader: true}}
		if digests[0] == nil {
			results[0].Error = "down"
		}
		compareDigests(results, digests)
		testutil.Equal(t, fmt.Sprint([][]string{results[0].Differs, results[1].Differs, results[2].Differs}), want)
	}
}

func TestVerifier_AServerThatStaysUncomparedIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var v verifier
		round := []berth.ServerVerification{
			{ID: "1", Node: "stuck", Error: "no response"}, {ID: "2", Node: "down", Error: errServerDown.Error()}, {ID: "3"},
		}
		for range maxMisses {
			testutil.Equal(t, len(v.notCompared()), 0)
			v.countMisses(round)
			time.Sleep(verifyRetry)
		}
		testutil.Equal(t, len(v.notCompared()), 1)
		testutil.Equal(t, strings.Contains(v.notCompared()["stuck"].Why, "no response"), true)
		round[0].Error = ""
		v.countMisses(round)
		testutil.Equal(t, len(v.notCompared()), 0)
	})
}
