package userdata

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store/internal/statetest"
	"berth/store/state"
)

func TestChanges(t *testing.T) {
	const one, two = "b0000000-0000-4000-8000-000000000001", "b0000000-0000-4000-8000-000000000002"
	type rows = []state.Record
	token := func(id string, created, changed uint64) rows {
		return rows{{Token: &berth.ACLToken{AccessorID: id, SecretID: id, CreateIndex: created, ModifyIndex: changed}}}
	}
	expired, edited, locked := token(one, 2, 2), key("k", "", 7), key("k", "", 2)
	expired[0].Token.Expires, edited.KV.CreateIndex, locked.KV.Session = 1, 2, one
	session := state.Record{Session: &berth.Session{ID: one, Node: "agent"}}
	for name, tc := range map[string]struct {
		own, other   rows
		doctor, join string
		commands     int
	}{
		"revoked":                     {nil, token(one, 2, 2), "1 revoked token", "1 revoked token", 0},
		"revoked, and changed there":  {nil, token(one, 2, 7), "1 revoked token", "1 revoked token", 0},
		"changed, and revoked there":  {token(one, 2, 7), nil, "1 token", "1 token", 0},
		"each has revoked one":        {token(one, 2, 2), token(two, 2, 2), "1 revoked token", "1 revoked token", 0},
		"both changed at one index":   {token(one, 2, 7), token(one, 2, 7), "1 token", "1 token", 0},
		"deleted, and changed there":  {nil, rows{edited}, "1 deleted key", "1 deleted key", 0},
		"a new key":                   {rows{edited}, rows{key("k", "v", 2)}, "1 key", "1 key", 1},
		"created there":               {nil, token(one, 6, 6), "nothing", "nothing", 0},
		"expired":                     {nil, expired, "nothing", "nothing", 0},
		"built in, and changed there": {nil, token(berth.ACLAnonymousID, 1, 7), "nothing", "nothing", 0},
		"locked":                      {rows{session, locked}, rows{key("k", "", 2)}, "nothing", "nothing", 0},
	} {
		t.Run(name, func(t *testing.T) {
			var s Server
			own, other := statetest.With(t, tc.own...), statetest.With(t, tc.other...)
			_, census := s.Written(other, 5, nil)
			written, _ := s.Written(own, 5, census)
			testutil.Equal(t, written.String(), tc.doctor)
			base, commands := recovery.Baseline{Since: 5, Rows: s.Inventory(other)}, 0
			testutil.Equal(t, s.Lacking(own, base).String(), tc.join)
			for _, c := range s.changes(own, base) {
				entry := s.entry(own, c, base)
				commands += strings.Count(entry, "; then\n")
			}
			testutil.Equal(t, commands, tc.commands)
		})
	}
}

func TestReport_SparesTheSideThatStays(t *testing.T) {
	const one, two = "b0000000-0000-4000-8000-000000000001", "b0000000-0000-4000-8000-000000000002"
	type rows = []state.Record
	policy := func(id string) state.Record {
		return state.Record{Policy: &berth.ACLPolicy{ID: id, Name: "app", CreateIndex: 6, ModifyIndex: 6}}
	}
	token := state.Record{Token: &berth.ACLToken{AccessorID: one, SecretID: one, CreateIndex: 7, ModifyIndex: 7}}
	token.Token.Grants.Policies = []berth.ACLLink{{ID: one}}
	old := state.Record{Policy: &berth.ACLPolicy{ID: one, Name: "old", CreateIndex: 2, ModifyIndex: 2}}
	held, session := key("k", "theirs", 6), state.Record{Session: &berth.Session{ID: one, Node: "agent"}}
	held.KV.Session = one
	tombstone := func(key string) rows { return rows{{Tombstone: &state.Tombstone{Key: key, Index: 7}}} }
	for name, tc := range map[string]struct {
		own, other rows
		want, not  string
	}{
		"a later write":       {tombstone("k"), rows{key("k", "", 2)}, "\nberth kv delete -cas -modify-index 2 k", "#"},
		"a leading slash":     {tombstone("/"), rows{key("/k", "", 2)}, "\napi DELETE 'kv/%2Fk?cas=2'", "berth kv"},
		"a restored key":      {nil, rows{key("k", "", 2)}, "\n#   berth kv delete", "\nberth"},
		"a held key":          {rows{key("k", "own", 7)}, rows{session, held}, "\n#   api PUT 'kv/k?cas=0&", "\napi"},
		"a policy's namesake": {rows{policy(one), token}, rows{policy(two)}, "# policy \"app\", which the other side has changed", "what="},
		"a token's policy":    {rows{policy(one), token}, nil, `"Policies":[{"ID":"` + one + `","Name":"app"}]`, "what="},
		"a deleted policy":    {nil, rows{old}, "only lists\n#   berth acl policy delete -id " + one, "what="},
	} {
		t.Run(name, func(t *testing.T) {
			var s Server
			base := recovery.Baseline{Since: 5, Rows: s.Inventory(statetest.With(t, tc.other...))}
			own := statetest.With(t, tc.own...)
			got := strings.Join(plain.Each(s.changes(own, base), func(x row) string { return s.entry(own, x, base) }), "\n")
			if !strings.Contains(got, tc.want) || strings.Contains(got, tc.not) {
				t.Errorf("want %q without %q in:\n%s", tc.want, tc.not, got)
			}
		})
	}
}

func TestChanges_WithAnInventoryWithoutNames(t *testing.T) {
	rows := recovery.Inventory{"older": {Hash: "2", Index: 2}, "newer": {Hash: "7", Index: 7}}
	testutil.Equal(t, Server{}.Lacking(statetest.With(t), recovery.Baseline{Since: 5, Rows: rows}).String(), "1 deletion")
	got := Server{}.entry(statetest.With(t), row{Row: rows["older"], difference: deleted}, recovery.Baseline{Since: 5, Rows: rows})
	testutil.Equal(t, got, "# deletion of an unnamed object: compare with state.snap")
}

func TestChanges_ALaggingServerHasDeletedNothing(t *testing.T) {
	// The state ends at index 9. A leader that was cut off has entries up to there which no other server has.
	rows := recovery.Inventory{"missed": {Hash: "15", Index: 15}, "at the index of an uncommitted entry": {Hash: "8", Index: 8}}
	testutil.Equal(t, Server{}.Lacking(statetest.With(t), recovery.Baseline{Since: 20, Rows: rows}).String(), "nothing")
}

// Reports of different releases share this key.
func TestFrame_KeepsItsKey(t *testing.T) {
	testutil.Equal(t, frame(nil, "ID.1", 5, 9), []string{"since=5; mark=kv/berth-repeated-1/ID.1", "\nfinish 9"})
}
