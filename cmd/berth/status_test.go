package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"unicode/utf8"

	"berth/internal/testkit/testutil"
)

func TestStatus_FitsOneScreen(t *testing.T) {
	problem := `{"Severity":"critical","Datacenter":"dc1","What":"` + strings.Repeat("long ", 40) + `"}`
	a := newFakeAgent(t, map[string]string{
		"GET /v1/agent/self":          `{"Config":{"NodeName":"n1","Datacenter":"dc1"}}`,
		"GET /v1/agent/members":       membersJSON,
		"GET /v1/status/leader":       `""`,
		"GET /v1/catalog/datacenters": `["dc1","dc2"]`,
		"GET /v1/catalog/instances":   "403|Permission denied",
		"GET /v1/health/problems":     "[" + strings.Repeat(problem+",", 19) + problem + "]",
	})
	r := a.ask(t, "status")
	r.mustSay(t, 0, "Leader none", "others: dc2", "tolerance unknown", "Services unknown", "Problems: 40", "35 more")
	r.mustSay(t, 0, strings.Repeat("long ", 39))
	screen := onTerminal(t, "status", "BERTH_HTTP_ADDR="+a.URL, "NO_COLOR=1")
	for i, line := range strings.Split(screen, "\n") {
		if i >= 24 || utf8.RuneCountInString(line) > 80 {
			t.Fatalf("line %d is off the screen:\n%s", i+1, screen)
		}
	}
}

func TestStatus_SaysWhatItCannotRead(t *testing.T) {
	const token = "5d3c1a52-7f0e-4b7a-9c55-0e6f3b1d2a44"
	a := startLiveWith(t, token, "-dev", "-hcl",
		`acl { enabled = true, default_policy = "deny", tokens { initial_management = "`+token+`" } }`)
	a.want("services", "register", "-name", "web", "-port", "80")
	a.awaitOutput("1; instances: 1 passing", "status")
	a.run("status").mustSay(t, 0, "Name n1 Agent server at", "Docker off", "Leader n1", "1 alive; failure tolerance 0")
	a.run("status").mustSay(t, 0, "1 alive, unencrypted; `berth init`", "Backup none: backup.directory is not set on n1")
	a.token = ""
	a.run("status").mustSay(t, 0, "Members unknown (hidden by ACLs)", "Services unknown", "Cluster unknown", "sudo")
	testutil.NoError(t, a.stop())
	a.run("status").mustSay(t, 1, "Agent not responding", "problems are unknown", "no agent answers")
}

func TestStatus_NamesALeaderThatIsFoundMeanwhile(t *testing.T) {
	a := &fakeAgent{answers: map[string]string{
		"GET /v1/agent/self":          `{"Config":{"NodeName":"n1","Datacenter":"dc1"}}`,
		"GET /v1/status/leader":       `"192.0.2.1:8300"`,
		"GET /v1/health/problems":     "[]",
		"GET /v1/catalog/datacenters": `["dc1"]`,
	}}
	var asked atomic.Bool
	a.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/status/leader" && !asked.Swap(true) {
			_, _ = io.WriteString(w, `""`)
			return
		}
		a.ServeHTTP(w, r)
	}))
	t.Cleanup(a.Close)
	a.ask(t, "status").mustSay(t, 0, "Leader 192.0.2.1:8300")
}

func TestStatus_DockerIsConnectedOnlyIfItIs(t *testing.T) {
	for connected, want := range map[string]string{"true": "Docker connected", "false": "Docker not found"} {
		a := newFakeAgent(t, map[string]string{
			"GET /v1/agent/self":    `{"Config":{"NodeName":"n1"},"Stats":{"docker":{"connected":"` + connected + `"}}}`,
			"GET /v1/agent/explain": "[]",
		})
		a.ask(t, "status").mustSay(t, 0, want)
	}
}

func TestStatus_ShowsTheWrongClocksOfLivingHosts(t *testing.T) {
	a := newFakeAgent(t, map[string]string{
		"GET /v1/status/leader": `"192.0.2.1:8300"`,
		"GET /v1/agent/members": `[{"Name":"a","Status":1,"Tags":{"skew":"2h0m0s"}}, {"Name":"b","Status":1},
			{"Name":"c","Status":1,"Tags":{"skew":"-5m0s"}}, {"Name":"d","Status":4,"Tags":{"skew":"5m0s"}}]`,
	})
	a.ask(t, "status").mustSay(t, 0, "Clocks a is 2h ahead, c is 5m behind; set up NTP")
}
