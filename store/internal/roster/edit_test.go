package roster

import (
	"testing"

	"berth/internal/join/hostcert"
	"berth/internal/testkit/testutil"
	"berth/store/gossip"
	"berth/store/internal/rpc"
)

func TestEdit_FollowsTheRulesOfTheKeyring(t *testing.T) {
	a, b := gossip.NewKey(), gossip.NewKey()
	r := &hostcert.Roster{GossipKeys: []string{a}}
	for _, step := range []struct {
		op, key, refusal string
		want             []string
	}{
		{"use", b, "requested key is not in the keyring", []string{a}},
		{"install", b, "", []string{a, b}},
		{"install", b, "", []string{a, b}},
		{"use", b, "", []string{b, a}},
		{"remove", b, "removing the primary key is not allowed", []string{b, a}},
		{"remove", a, "", []string{b}},
	} {
		refusal := ""
		if err := (Edit{Keyring: &rpc.KeyringRequest{Op: step.op, Key: step.key}}).Apply(r); err != nil {
			refusal = err.Error()
		}
		testutil.Equal(t, refusal, step.refusal)
		testutil.Equal(t, r.GossipKeys, step.want)
	}
}
