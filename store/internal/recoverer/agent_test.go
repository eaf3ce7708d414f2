package recoverer

import (
	"bytes"
	"net/http"
	"testing"

	"berth"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
	"berth/store/internal/featuretest"
	"berth/store/internal/rpc"
)

func agentOf(t *testing.T, a *featuretest.Agent) *Agent {
	agent, err := New(Config{Logger: a.Logger, Self: a.Self, Directory: a.Directory, RPC: a.RPC, Credentials: a.Credentials, State: a.Store.State})
	testutil.NoError(t, err)
	return agent
}

func TestSurvey_OfAClientFindsTheRostersServersWithoutGossip(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 5, Clients: 1, Certified: true, Apart: true}, func(t *testing.T, agents []*featuretest.Agent) {
		serve := func(a *featuretest.Agent, starting bool, leader string, peers ...string) {
			for path, body := range map[string]any{
				"/internal/store/who": rpc.Identity{Starting: starting}, "/v1/status/leader": leader, "/v1/status/peers": peers,
			} {
				a.Mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { rpc.WriteJSON(w, body) })
			}
		}
		serve(agents[0], false, "leader", "peer")
		serve(agents[1], false, "", "peer")
		serve(agents[2], true, "")
		serve(agents[3], false, "")
		agents[4].PowerOff()
		got := map[string]recovery.State{}
		for _, srv := range agentOf(t, agents[5]).Survey(t.Context()).Servers {
			got[srv.Node] = srv.State
		}
		testutil.Equal(t, got, map[string]recovery.State{
			"n0": recovery.HasLeader, "n1": recovery.HasData, "n2": recovery.HasData,
			"n3": recovery.Empty, "n4": recovery.Silent,
		})
	})
}

func TestSaveOwn_LeavesOutTheOtherHosts(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Clients: 2}, func(t *testing.T, agents []*featuretest.Agent) {
		for _, a := range agents {
			agents[1].Store.Register(t, a, berth.StatusPassing, "web")
		}
		var archive bytes.Buffer
		testutil.NoError(t, agentOf(t, agents[1]).SaveOwn(&archive))
		backup, err := ReadBackup(archive.Bytes())
		testutil.NoError(t, err)
		testutil.Equal(t, backup.Hosts, []string{agents[1].Self.AdvertiseAddr})
	})
}
