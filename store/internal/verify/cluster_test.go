package verify

import (
	"context"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/internal/featuretest"
)

// voters apply each proposal to the state of every agent.
type voters []*featuretest.Agent

func (voters) ClusterID() string { return "" }

func (voters) CommitIndex() uint64 { return 0 }

func (v voters) Servers() (all []consensus.Server, _ uint64) {
	for _, a := range v {
		all = append(all, consensus.Server{ID: a.Self.ID})
	}
	return all, 0
}

func (v voters) Propose(ctx context.Context, c command.Command) (res command.Result, err error) {
	for _, a := range v {
		res, err = a.Store.Propose(ctx, c)
	}
	return res, err
}

func TestVerify_NamesTheMinorityEvenIfThatIsTheLeader(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 3}, func(t *testing.T, agents []*featuretest.Agent) {
		checkpoints := make([]Checkpoints, len(agents))
		for i, a := range agents {
			a.Store.OnVerify = checkpoints[i].Mark
			a.Mux.HandleFunc(PathDigest, checkpoints[i].ServeDigest)
			a.Store.Register(t, agents[0], berth.StatusPassing, []string{"db", "web", "web"}[i])
		}
		a := agents[0]
		v := New(Config{
			Logger: a.Logger, Self: a.Self, Directory: a.Directory, RPC: a.RPC,
			Raft: voters(agents), Store: voters(agents), Checkpoints: &checkpoints[0],
		})
		_, err := v.Verify(t.Context())
		testutil.NoError(t, err)
		testutil.Equal(t, v.Problem().Why, "mismatch on n0")
	})
}
