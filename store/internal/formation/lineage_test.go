package formation

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/store/internal/membership"
	"berth/store/internal/statetest"
	"berth/store/state"
)

func TestUserData(t *testing.T) {
	f := &Formation{cluster: &membership.Cluster{Self: membership.Self{NodeName: "self", Datacenter: "dc2"}}}
	kinds := func(rows ...state.Record) string { return strings.Join(f.UserData(statetest.With(t, rows...)), ", ") }
	testutil.Equal(t, kinds(), "")
	for _, tc := range statetest.UserRows {
		testutil.Equal(t, kinds(tc.Row), tc.Kind)
	}
	token := statetest.UserRows[len(statetest.UserRows)-1].Row
	testutil.Equal(t, kinds(token, state.Record{ACLSettings: &state.ACLSettings{Source: "dc1"}}), "")
	f.cfg.InitialToken = token.Token.SecretID
	testutil.Equal(t, kinds(token), "")
}
