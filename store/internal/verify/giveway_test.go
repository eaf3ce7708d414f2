package verify

import (
	"net/http"
	"testing"
	"time"

	"berth"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/store/internal/featuretest"
)

// committing are voters whose commit index is that of the first.
type committing struct{ voters }

func (c committing) CommitIndex() uint64 { return c.voters[0].Store.State().Index() }

// frozen are voters whose commit index shows only the first comparison.
type frozen struct {
	voters
	index uint64
}

func (f frozen) CommitIndex() uint64 { return f.index }

func TestGiveWay_AnIdleLeaderStillFindsAMismatch(t *testing.T) {
	testutil.Long(t)
	for within, raftOf := range map[time.Duration]func(voters) Raft{
		verifyEvery:              func(v voters) Raft { return committing{v} },
		verifyEvery + verifyIdle: func(v voters) Raft { return frozen{v, committing{v}.CommitIndex() + 1} },
	} {
		featuretest.Run(t, featuretest.Options{Servers: 3}, func(t *testing.T, agents []*featuretest.Agent) {
			checkpoints := make([]Checkpoints, len(agents))
			for i, a := range agents {
				a.Store.OnVerify = checkpoints[i].Mark
				a.Mux.HandleFunc(PathDigest, checkpoints[i].ServeDigest)
			}
			a := agents[0]
			v := New(Config{
				Logger: a.Logger, Self: a.Self, Directory: a.Directory, RPC: a.RPC,
				Raft: raftOf(agents), Store: voters(agents), Checkpoints: &checkpoints[0],
			})
			defer signal.Start(t.Context(), v.Run)()
			time.Sleep(2 * verifyEvery)
			testutil.Equal(t, a.Store.State().Index(), uint64(1))

			for i, each := range agents {
				each.Store.Register(t, a, berth.StatusPassing, []string{"web", "web", "db"}[i])
			}
			time.Sleep(within)
			testutil.Equal(t, v.Problem().Why, "mismatch on n2")
		})
	}
}

// The server n2 applies no entry by itself. Each case says what it does with a request for its digest.
func TestGiveWay_OnlyAServerThatRespondsAndIsStuckIsAProblem(t *testing.T) {
	type serve = func(http.ResponseWriter, *http.Request, *Checkpoints, *featuretest.Agent)
	for name, tc := range map[string]struct {
		serve    serve
		problems int
	}{
		"a timeout": {func(_ http.ResponseWriter, r *http.Request, _ *Checkpoints, _ *featuretest.Agent) {
			<-r.Context().Done()
		}, 0},
		"a broken connection": {func(http.ResponseWriter, *http.Request, *Checkpoints, *featuretest.Agent) {
			panic(http.ErrAbortHandler)
		}, 0},
		"each entry comes late": {func(w http.ResponseWriter, r *http.Request, c *Checkpoints, a *featuretest.Agent) {
			c.ServeDigest(w, r)
			c.Mark(a.Store.State().Whole())
		}, 0},
		"no entry is applied": {func(w http.ResponseWriter, r *http.Request, c *Checkpoints, _ *featuretest.Agent) {
			c.ServeDigest(w, r)
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			featuretest.Run(t, featuretest.Options{Servers: 3}, func(t *testing.T, agents []*featuretest.Agent) {
				checkpoints := make([]Checkpoints, len(agents))
				for i, a := range agents[:2] {
					a.Store.OnVerify = checkpoints[i].Mark
					a.Mux.HandleFunc(PathDigest, checkpoints[i].ServeDigest)
				}
				agents[2].Mux.HandleFunc(PathDigest, func(w http.ResponseWriter, r *http.Request) {
					tc.serve(w, r, &checkpoints[2], agents[2])
				})
				a := agents[0]
				v := New(Config{
					Logger: a.Logger, Self: a.Self, Directory: a.Directory, RPC: a.RPC,
					Raft: voters(agents), Store: voters(agents), Checkpoints: &checkpoints[0],
				})
				for range maxMisses + 1 {
					result, err := v.Verify(t.Context())
					testutil.NoError(t, err)
					testutil.Equal(t, missed(result.Servers[2]), true) // the operator sees the error, and Run tries again soon
					time.Sleep(verifyRetry)
				}
				testutil.Equal(t, len(v.NotCompared()), tc.problems)
			})
		})
	}
}
