package formation

import (
	"os"
	"strings"
	"testing"
	"time"

	"berth/internal/join/enroll"
	"berth/internal/testkit/testutil"
	"berth/store/consensus"
	"berth/store/internal/featuretest"
	"berth/store/internal/ports"
)

// started is a running server of this release, at which no operator has run a join.
type started struct{}

func (started) Started() bool               { return true }
func (started) Reconcile()                  {}
func (started) Invited() bool               { return false }
func (started) CannotReadState(string) bool { return false }

// form starts raft, and the loop that bootstraps it.
func form(t *testing.T, a *featuretest.Agent) *Formation {
	f := New(Config{
		Logger: a.Logger, Self: a.Self, Directory: a.Directory, Announcer: a.Announcer, RPC: a.RPC, Credentials: a.Credentials,
		DataDir: a.DataDir, Store: a.Store, Raft: started{}, Leader: started{}, Joiner: started{}, Versions: started{},
	})
	raft, err := f.OpenRaft(consensus.Options{
		ID: a.Self.ID, Addr: a.Self.Addr, Logger: a.Logger, Network: a.RPC.Transport, AddressOf: a.Directory.AddressOf,
		Machine: a.Store.FSM, Settings: consensus.Settings{Multiplier: 1, SnapshotInterval: time.Hour, SnapshotThreshold: 100},
	})
	testutil.NoError(t, err)
	testutil.NoError(t, raft.Start())
	t.Cleanup(func() { testutil.NoError(t, raft.Stop()) })
	a.Mux.HandleFunc(PathHistory, f.ServeHistory)
	a.Mux.HandleFunc("/internal/store/bootstrap", f.ServeBootstrap)
	for _, loop := range f.Loops() {
		testutil.Start(t, loop)
	}
	return f
}

func TestBootstrap_NeedsAllExpectedServersToAgree(t *testing.T) {
	for _, tc := range []struct {
		expect []int
		voters int
	}{{[]int{3, 3, 3}, 3}, {[]int{3, 3}, 0}, {[]int{2, 3, 3}, 0}} {
		expect := func(i int, cfg *ports.Config) { cfg.Self.BootstrapExpect = tc.expect[i] }
		featuretest.Run(t, featuretest.Options{Servers: len(tc.expect), Configure: expect}, func(t *testing.T, agents []*featuretest.Agent) {
			var all []*Formation
			for _, a := range agents {
				all = append(all, form(t, a))
			}
			time.Sleep(30 * time.Second)
			for _, f := range all {
				testutil.Equal(t, len(f.ownHistory().Peers), tc.voters)
			}
			for _, srv := range agents[0].Directory.Servers() {
				testutil.Equal(t, srv.Cluster, all[0].raft.ClusterID())
			}
		})
	}
}

func TestBootstrap_AWipedServerWaitsForInit(t *testing.T) {
	wiped := func(_ int, cfg *ports.Config) { cfg.Self.BootstrapExpect, cfg.Self.SetUpByInit = 1, true }
	featuretest.Run(t, featuretest.Options{Servers: 1, Configure: wiped}, func(t *testing.T, agents []*featuretest.Agent) {
		f, permission := form(t, agents[0]), agents[0].DataDir.Join(enroll.NewClusterFile)
		time.Sleep(2 * time.Minute)
		testutil.Equal(t, strings.Contains(f.WhyStuck(), "has lost its data"), true)

		testutil.NoError(t, os.WriteFile(permission, nil, 0o600))
		time.Sleep(10 * time.Second)
		testutil.Equal(t, f.raft.Leads(), true)
		_, err := os.Stat(permission)
		testutil.Equal(t, os.IsNotExist(err), true)
	})
}
