package check

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// confined runs a check from a container's label once, on an agent that listens at own.
func confined(t *testing.T, own string, def berth.CheckDefinition) Result {
	t.Helper()
	r := NewRunners(Config{Own: func(network string, a netip.AddrPort) bool { return network == "tcp" && a.String() == own }})
	defer r.Close()
	def.Interval = berth.Duration(time.Second)
	runner, err := r.New(&def, true)
	testutil.NoError(t, err)
	return runner.Run(t.Context())
}

func TestConfined_RedirectsLeadNowhereElse(t *testing.T) { testutil.Offline(t, redirectsLeadNowhere) }

func redirectsLeadNowhere(t *testing.T) {
	var asked atomic.Int32
	api := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Add(1) }))
	defer api.Close()
	apiAddr := api.Listener.Addr().String()
	_, port, _ := net.SplitHostPort(apiAddr)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.URL.Query().Get("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
		}
	}))
	defer app.Close()
	expect(t, confined(t, apiAddr, berth.CheckDefinition{CheckTarget: berth.CheckTarget{HTTP: app.URL + "?to=/ok"}}), "passing", "200 OK")
	for to, want := range map[string][2]string{ // without foreign targets, and with
		api.URL + "/v1/kv/":                    {"listens at", "listens at"},
		"http://localhost:" + port + "/":       {"listens at", "listens at"},
		"http://127.0.0.2:1/":                  {"may connect to", "loopback"},
		"http://169.254.7.7/latest/meta-data/": {"may connect to", "cloud metadata"},
		"http://[64:ff9b::a9fe:707]/":          {"may connect to", "cloud metadata"},
		"http://[::ffff:169.254.7.7]/":         {"may connect to", "cloud metadata"},
	} {
		for i, foreign := range []bool{false, true} {
			def := berth.CheckDefinition{ForeignTargets: foreign, CheckTarget: berth.CheckTarget{HTTP: app.URL + "?to=" + to}}
			expect(t, confined(t, apiAddr, def), "critical", want[i])
		}
	}
	testutil.Equal(t, int(asked.Load()), 0)
}

func TestConfined_NoCheckGoesToTheAgent(t *testing.T) {
	var conns atomic.Int32
	api := testutil.UnstartedServer(t, http.NotFoundHandler())
	api.Config.ConnState = func(net.Conn, http.ConnState) { conns.Add(1) }
	api.Start()
	defer api.Close()
	addr := api.Listener.Addr().String()
	name := strings.Replace(addr, "127.0.0.1", "localhost", 1)
	for _, target := range []berth.CheckTarget{
		{HTTP: api.URL}, {HTTP: "https://" + addr}, {TCP: addr}, {GRPC: addr}, {GRPC: addr + "/x", GRPCUseTLS: true}, {TCP: name}, {GRPC: name}, {H2PING: addr},
	} {
		expect(t, confined(t, addr, berth.CheckDefinition{ForeignTargets: true, CheckTarget: target}), "critical", "listens at")
	}
	testutil.Equal(t, int(conns.Load()), 0)
	expect(t, confined(t, "", berth.CheckDefinition{CheckTarget: berth.CheckTarget{TCP: addr}}), "passing", "")
	expect(t, confined(t, "", berth.CheckDefinition{CheckTarget: berth.CheckTarget{UDP: addr}}), "critical", "refused")
	expect(t, confined(t, "", berth.CheckDefinition{CheckTarget: berth.CheckTarget{TCP: name}}), "critical", "may connect to")
}
