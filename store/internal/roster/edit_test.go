package roster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"berth/internal/join/hostcert"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/gossip"
	"berth/store/internal/featuretest"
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

type fullLog struct{ loneLeader }

func (fullLog) ProposeHere(context.Context, command.Command) (command.Result, error) {
	return command.Result{}, errors.New("a write of 67108900 bytes exceeds the limit of a raft entry, 64 MiB")
}

func TestCertify_AFullRosterRefusesOnlyServers(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 1, Certified: true}, func(t *testing.T, agents []*featuretest.Agent) {
		a := agents[0]
		leader := fullLog{loneLeader{agent: a}}
		follower := NewFollower(FollowerConfig{Logger: a.Logger, Self: a.Self, Directory: a.Directory, Credentials: a.Credentials})
		server := NewServer(follower, ServerConfig{Self: a.Self, Credentials: a.Credentials, State: a.Store.State, Raft: leader, Router: leader})
		id := hostcert.Identity{Node: "new", Datacenter: "dc1"}
		_, err := server.Certify(t.Context(), id, hostcert.NewKey().Request())
		testutil.NoError(t, err)
		id.Server = true
		if _, err = server.Certify(t.Context(), id, hostcert.NewKey().Request()); !strings.HasPrefix(fmt.Sprint(err), "the roster exceeds") {
			t.Error(err)
		}
	})
}
