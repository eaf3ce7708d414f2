package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

func (a *liveAgent) addQuery(q berth.PreparedQuery) {
	a.t.Helper()
	testutil.NoError(a.t, a.client().Call(a.t.Context(), "POST", "/v1/query", nil, q, nil))
}

func startDNSClient(server *liveAgent, dir string, args ...string) *liveAgent {
	return startLiveWith(server.t, server.token, append(args, "-node", "c1", "-data-dir", dir,
		"-retry-join", server.ip()+":18301", "-dns-port", "18600")...)
}

func (a *liveAgent) resolveQuery(name string) string {
	return "resolve -dns-addr " + a.ip() + ":18600 " + name + ".query.consul A"
}

func TestQueryDNS_WithoutServers(t *testing.T) {
	t.Parallel()
	server := startLive(t)
	federateWith(server).addExternal("db", "127.0.2.1")
	dir := t.TempDir()
	a := startDNSClient(server, dir)
	server.addExternal("web", "127.0.1.1")
	a.want("services", "register", "-name", "web", "-address", "127.0.1.2")
	server.addQuery(berth.PreparedQuery{
		Name: "nearest", Service: berth.ServiceQuery{Service: "db", Failover: berth.QueryFailover{NearestN: 1}},
	})
	server.addQuery(berth.PreparedQuery{Name: "near", Service: berth.ServiceQuery{Service: "web", Near: "_agent"}})
	server.addQuery(berth.PreparedQuery{
		Name: "any-", Template: berth.QueryTemplate{Type: "name_prefix_match"},
		Service: berth.ServiceQuery{
			Service: "${name.suffix}", Failover: berth.QueryFailover{Datacenters: []string{"dc9", "dc2"}},
		},
	})
	a.soonSays(a.resolveQuery("any-db"), 0, "127.0.2.1")
	a.soonSays(a.resolveQuery("near"), 0, "127.0.1.2")
	testutil.Eventually(t, time.Minute, 20*time.Millisecond, func() error {
		_, err := os.Stat(datadir.WANRoutes.In(dir).Path)
		return err
	})

	testutil.NoError(t, server.stop())
	testutil.NoError(t, a.says(a.resolveQuery("ANY-web"), 0, "127.0.1.1"))
	testutil.NoError(t, a.says(a.resolveQuery("missing"), 1, "does not exist"))
	for range 20 {
		if out := a.want(strings.Fields(a.resolveQuery("near"))...); !strings.HasSuffix(out, "127.0.1.1\n") {
			t.Fatalf("this host's instance is not the first:\n%s", out)
		}
	}
	a.want("services", "register", "-name", "late", "-address", "127.0.1.3")
	a.soonSays(a.resolveQuery("any-late"), 0, "127.0.1.3")
	a.soonSays(a.resolveQuery("any-db"), 0, "127.0.2.1")
	a.soonSays(a.resolveQuery("nearest"), 0, "127.0.2.1")
}

// A captured token replaces that of DNS, whether it allows more or less.
func TestQueryDNS_Tokens(t *testing.T) {
	server := startLiveWith(t, failoverRoot, append(failoverACL, "-dev")...)
	token := func(service string) string {
		rules := `node_prefix "" { policy = "read" } service "` + service + `" { policy = "read" }`
		return server.withRules(service, rules).token
	}
	web, db := token("web"), token("db")
	server.addExternal("web", "127.0.1.1")
	server.addExternal("db", "127.0.1.2")
	for prefix, secret := range map[string]string{"plain-": "", "captured-": db, "unknown-": berth.NewUUID()} {
		server.addQuery(berth.PreparedQuery{
			Name: prefix, Token: secret, Template: berth.QueryTemplate{Type: "name_prefix_match"},
			Service: berth.ServiceQuery{Service: "${name.suffix}"},
		})
	}
	a := startDNSClient(server, t.TempDir(), append(failoverACL, "-config", "acl: {tokens: {dns: "+web+"}}")...)
	a.soonSays("resolve -dns-addr "+a.ip()+":18600 web.service.consul A", 0, "127.0.1.1")
	testutil.NoError(t, a.says(a.resolveQuery("unknown-web"), 1, "SERVFAIL"))
	for _, phase := range []string{"with the server", "without it"} {
		t.Log(phase)
		testutil.NoError(t, a.says(a.resolveQuery("plain-web"), 0, "127.0.1.1"))
		testutil.NoError(t, a.says(a.resolveQuery("plain-db"), 1, "does not exist"))
		testutil.NoError(t, a.says(a.resolveQuery("captured-db"), 0, "127.0.1.2"))
		testutil.NoError(t, a.says(a.resolveQuery("captured-web"), 1, "does not exist"))
		testutil.NoError(t, server.stop())
	}
}
