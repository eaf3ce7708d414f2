package fork

import (
	"testing"
	"time"

	"berth/internal/join/clusterid"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
	"berth/store/internal/featuretest"
	"berth/store/internal/ports"
)

type led struct{}

func (led) HasLeader() bool { return true }

func TestWatcher_BothSidesReportARecoveryThatLeftAServerBehind(t *testing.T) {
	const origin = "HIJ3APWHAZX4ZIJMECHCEUK23K"
	recovered := clusterid.Recovered(origin, []string{"n1"}, false, clusterid.Point{})
	keyless := func(_ int, cfg *ports.Config) { cfg.LAN.Key = "" }
	for other, want := range map[string]problems.Kind{origin: "", "UNRELATED": "", recovered: problems.KindFork} {
		featuretest.Run(t, featuretest.Options{Servers: 2, Configure: keyless}, func(t *testing.T, agents []*featuretest.Agent) {
			var watchers []*Watcher
			for i, a := range agents {
				a.Directory.Home.Set([]string{origin, other}[i])
				a.Announcer.AnnounceTags()
				w := New(Config{
					Logger: a.Logger, Self: a.Self, Directory: a.Directory, Announcer: a.Announcer, RPC: a.RPC, Credentials: a.Credentials,
					Raft: led{}, State: a.Store.State,
				})
				a.Mux.HandleFunc(Path, w.Serve)
				testutil.Start(t, w.Run)
				watchers = append(watchers, w)
			}
			time.Sleep(2 * lookEvery)
			testutil.Equal(t, watchers[0].Problem().Kind, want)
			testutil.Equal(t, watchers[0].Problem().Why, watchers[1].Problem().Why) // each has the other's counts
		})
	}
}
