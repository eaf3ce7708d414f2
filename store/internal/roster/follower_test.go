package roster

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/internal/featuretest"
	"berth/store/internal/rpc"
)

// loneLeader is the only server, as all agents see it.
type loneLeader struct {
	Router
	Raft
	agent *featuretest.Agent
}

func (l loneLeader) Leader() string               { return l.agent.Self.Addr }
func (loneLeader) LeaderChanged() <-chan struct{} { return nil }
func (loneLeader) Inactive() bool                 { return false }

func (loneLeader) AtLeader(_ context.Context, _ func(rpc.Call) error, local func() error) error {
	return local()
}

func (l loneLeader) ProposeHere(ctx context.Context, c command.Command) (command.Result, error) {
	return l.agent.Store.Propose(ctx, c)
}

func TestFollow_BringsANewKeyToAllButARevokedHost(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 1, Clients: 2, Certified: true}, func(t *testing.T, agents []*featuretest.Agent) {
		leader := loneLeader{agent: agents[0]}
		var followers []*Follower
		for _, a := range agents {
			followers = append(followers, NewFollower(FollowerConfig{
				Logger: a.Logger, Self: a.Self, Directory: a.Directory, RPC: a.RPC, Credentials: a.Credentials, Router: leader, RejoinEvery: time.Minute,
			}))
		}
		a := agents[0]
		server := NewServer(followers[0], ServerConfig{Self: a.Self, Credentials: a.Credentials, State: a.Store.State, Raft: leader, Router: leader})
		a.Mux.HandleFunc(Path, server.ServeRoster)
		for _, f := range followers {
			testutil.Start(t, f.Follow)
		}
		time.Sleep(time.Second)
		testutil.NoError(t, errors.Join(server.Revoke(t.Context(), "dc1", "n2"), server.RotateKeys(t.Context())))
		time.Sleep(time.Second)

		for i, hasOldKey := range []bool{false, false, true} {
			testutil.Equal(t, base64.StdEncoding.EncodeToString(agents[i].Directory.LAN.Keys()[0]) == featuretest.Key, hasOldKey)
		}
		testutil.Equal(t, strings.Contains(fmt.Sprint(followers[2].Findings()), "was revoked"), true)
		logged, err := In(a.Store.State().Read())
		testutil.NoError(t, err)
		testutil.Equal(t, logged.Removed("dc1", "n2"), true)
	})
}
