package servicecmd

import (
	"testing"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/testkit/testutil"
)

func TestHistoryRows(t *testing.T) {
	now := time.Date(2026, 12, 21, 8, 0, 0, 0, time.UTC)
	all := []berth.HistoryEntry{
		{Time: now.Add(-24 * time.Hour), Kind: berth.KindRegistered, Node: "app-1", Text: "10.0.0.1"},
		{Time: now, Kind: berth.KindHealth, Status: berth.StatusCritical, Node: "app-1", Service: "web", ServiceID: "app-1:shop:80", Container: "shop",
			Text: "503 Service Unavailable Output: \x1b[1mno database", By: "0123456789", ByName: "Ann"},
	}
	testutil.Equal(t, cli.FitTable(historyRows(all, now), 70, false)+"\n", `Time          Service  Where       Change      Why
Dec 20 08:00  -        app-1       registered  10.0.0.1
08:00:00      web      app-1/shop  critical    503 Service Unavailable
                                               Output: \x1b[1mno
                                               database, by Ann
`)
	// This is too narrow for a column with the reasons.
	testutil.Equal(t, cli.FitTable(historyRows(all, now), 60, false)+"\n", `Time          Service  Where       Change      Why
Dec 20 08:00  -        app-1       registered  10.0.0.1
08:00:00      web      app-1/shop  critical
    503 Service Unavailable Output: \x1b[1mno database, by
    Ann
`)
}

func TestHistory_WordsForPipesAndTerminals(t *testing.T) {
	for want, x := range map[[2]string]berth.HistoryEntry{
		{"its agent", "the host's agent no longer has this instance"}: {Kind: berth.KindDeregistered, Service: "web", Cause: berth.CauseAgent},
		{"gossip", "the host's membership changed"}:                   {Kind: berth.KindDeregistered, Cause: berth.CauseGossip},
		{"by Commands of root on h", "by root on h"}:                  {By: "1", ByName: "Commands of root on h", Cause: berth.CauseAPI},
	} {
		shown := reworded(x)
		testutil.Equal(t, [2]string{historyWhy(&x), historyWhy(&shown)}, want)
	}
}
