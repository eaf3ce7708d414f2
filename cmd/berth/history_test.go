package main

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// A change that the API asks for is in the history, with who asked. A token sees only what it may read.
func TestLive_History(t *testing.T) {
	const secret = "11111111-2222-3333-4444-555555555555"
	a := startLiveWith(t, secret, "-dev", "-config", `{"acl": {"enabled": true, "default_policy": "deny", "tokens": {"initial_management": "`+secret+`"}}}`)
	a.want("services", "register", "-name", "web", "-port", "80")
	a.want("maint", "-enable", "-service", "web", "-reason", "new disk")
	a.want("maint", "-disable", "-service", "web")
	a.want("services", "deregister", "-id", "web")
	var lines []string
	for line := range strings.Lines(a.want("history", "web")) {
		lines = append(lines, strings.Join(strings.Fields(line)[1:], " ")) // without the time
	}
	const who = " by Initial Management Token"
	const by = "," + who
	testutil.Equal(t, strings.Join(lines, "\n"), strings.Join([]string{"Service Where Change Why",
		"web n1 registered port 80" + by, "web n1 drained new disk" + by, "web n1 returned" + who, "web n1 deregistered" + who}, "\n"))

	a.token = ""
	r := a.run("history")
	if !strings.Contains(r.stdout+r.stderr, "No changes") || strings.Contains(r.stdout, "web") {
		t.Errorf("without a token: status %d: %s%s", r.status, r.stdout, r.stderr)
	}
}
