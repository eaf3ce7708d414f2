package ports_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/internal/featuretest"
	"berth/store/internal/ports"
	"berth/store/internal/rpc"
)

func TestOpen_AdmitsOnlyAgentsWithTheSameSecurity(t *testing.T) {
	keyless := func(cfg *ports.Config) { cfg.LAN.Key = "" }
	keyed := func(*ports.Config) {}
	for name, tc := range map[string]struct {
		server, client func(*ports.Config)
		admitted       bool
		isolation      string
	}{
		"one key":                  {keyed, keyed, true, ""},
		"no key":                   {keyless, keyless, true, ""},
		"a client without the key": {keyed, keyless, false, ""},
		"ACLs without a key":       {func(cfg *ports.Config) { cfg.LAN.Key, cfg.Isolated = "", true }, keyless, false, "berth keygen"},
		"a lost certificate":       {func(cfg *ports.Config) { cfg.LAN.Key, cfg.Self.SetUpByInit = "", true }, keyless, false, "TOKEN -server"},
	} {
		configure := func(i int, cfg *ports.Config) { []func(*ports.Config){tc.server, tc.client}[i](cfg) }
		t.Run(name, func(t *testing.T) {
			featuretest.Run(t, featuretest.Options{Servers: 1, Clients: 1, Apart: true, Configure: configure}, func(t *testing.T, agents []*featuretest.Agent) {
				server, client := agents[0], agents[1]
				server.Mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
					rpc.WriteJSON(w, rpc.Identity{Node: r.Header.Get(rpc.HeaderNode)})
				})
				caller, _ := client.RPC.Identify(t.Context(), server.Self.Addr, time.Second)
				testutil.Equal(t, caller.Node == "n1", tc.admitted)
				joined, _ := client.Directory.LAN.Join(t.Context(), []string{server.GossipAddr()})
				testutil.Equal(t, joined == 1, tc.admitted)
				testutil.Equal(t, server.Directory.Isolated(), tc.isolation != "")
				testutil.Equal(t, strings.Contains(server.Directory.WhyIsolated, tc.isolation), true)
			})
		})
	}
}
