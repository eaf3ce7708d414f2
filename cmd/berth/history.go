package main

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/client"
	"berth/internal/text/duration"
)

var historySpecs = []spec{{
	name: "history", args: "[NAME]", synopsis: "Show what changed in the catalog, and why",
	flagsAfterDashes: true,
	help: "With NAME, shows only what is about that service, node or container. NAME can also be the ID of an instance, or the\n" +
		"prefix of a container ID. The servers keep the last 10,000 changes.",
	make: func() action { return new(historyCommand) },
}}

type historyCommand struct {
	since string
}

func (c *historyCommand) flags(f *flagSet) {
	f.server()
	f.formats()
	f.StringVar(&c.since, "since", "24h", "how far back: a duration, or a time such as 2026-12-20T07:00:00Z")
}

func (c *historyCommand) run(e *env, args []string) int {
	if len(args) > 1 {
		return e.errorf("Error: give one name; got %q", args)
	}
	about := cmp.Or(args...)
	if d, err := duration.Parse(c.since); err == nil && strings.ContainsAny(c.since, "dw") {
		c.since = d.String() // the API has neither unit
	}
	var all []berth.HistoryEntry
	err := e.agent.Get(e.ctx, "/v1/catalog/changes", client.Query("since", c.since, "about", about), &all)
	switch {
	case client.HasStatus(err, 404):
		return e.errorf("Error: the servers keep no history; they need a newer version of berth")
	case err != nil:
		return e.errorf("Error reading the history: %v", err)
	}
	slices.Reverse(all) // as a log is read
	e.result(all)
	if len(all) == 0 {
		defer e.suggestIfUnknown(about)
		return e.nothing("No changes. An earlier -since shows older ones.")
	}
	e.table(historyRows(all, time.Now()))
	return 0
}

func historyRows(all []berth.HistoryEntry, now time.Time) [][]string {
	rows := [][]string{{"Time", "Service", "Where", "Change", "Why"}}
	for i := range all {
		x := &all[i]
		where, change := x.Node, x.Kind
		if name := cmp.Or(x.Container, x.ServiceID); name != x.Service {
			where += "/" + name
		}
		if change == berth.KindHealth {
			change = x.Status
		}
		rows = append(rows, []string{shortTime(x.Time, now), cmp.Or(x.Service, "-"), where, change, historyWhy(x)})
	}
	return rows
}

func historyWhy(x *berth.HistoryEntry) string {
	why := x.Text
	if x.By != "" {
		why = strings.TrimPrefix(why+", by "+cmp.Or(x.ByName, shortAccessor(x.By)), ", ")
	}
	return cmp.Or(why, causes[x.Cause], x.Cause)
}

// causes are shown when there is nothing better to say.
var causes = map[string]string{
	berth.CauseContainer: "its container", berth.CauseFile: "configuration file", berth.CauseAPI: "API request", berth.CauseAgent: "its agent",
}
