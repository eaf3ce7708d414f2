package main

import (
	"strings"
	"testing"
	"time"

	"berth"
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

func TestHistoryRows(t *testing.T) {
	now := time.Date(2026, 12, 21, 8, 0, 0, 0, time.UTC)
	all := []berth.HistoryEntry{
		{Time: now.Add(-24 * time.Hour), Kind: berth.KindRegistered, Node: "app-1", Text: "10.0.0.1"},
		{Time: now, Kind: berth.KindHealth, Status: berth.StatusCritical, Node: "app-1", Service: "web", ServiceID: "app-1:shop:80", Container: "shop",
			Text: "503 Service Unavailable Output: \x1b[1mno database", By: "0123456789", ByName: "Ann"},
	}
	testutil.Equal(t, fitTable(historyRows(all, now), 70, false)+"\n", `Time          Service  Where       Change      Why
Dec 20 08:00  -        app-1       registered  10.0.0.1
08:00:00      web      app-1/shop  critical    503 Service Unavailable
                                               Output: \x1b[1mno
                                               database, by Ann
`)
	// This is too narrow for a column with the reasons.
	testutil.Equal(t, fitTable(historyRows(all, now), 60, false)+"\n", `Time          Service  Where       Change      Why
Dec 20 08:00  -        app-1       registered  10.0.0.1
08:00:00      web      app-1/shop  critical
    503 Service Unavailable Output: \x1b[1mno database, by
    Ann
`)
}
