package servicecmd

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/text/duration"
)

var historySpecs = []cli.Spec{{
	Name: "history", Args: "[NAME]", Synopsis: "Show what changed in the catalog, and why",
	FlagsAfterDashes: true,
	Help: "With NAME, shows only what is about that service, node or container. NAME can also be the ID of an instance, or the\n" +
		"prefix of a container ID. The servers keep the last 10,000 changes.",
	New: func() cli.Action { return new(historyCommand) },
}}

type historyCommand struct {
	since string
}

func (c *historyCommand) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.StringVar(&c.since, "since", "24h", "how far back: a duration, or a time such as 2026-12-20T07:00:00Z")
}

func (c *historyCommand) Run(e *cli.Env, args []string) int {
	if len(args) > 1 {
		return e.Errorf("Error: give one name; got %q", args)
	}
	about := cmp.Or(args...)
	if d, err := duration.Parse(c.since); err == nil && strings.ContainsAny(c.since, "dw") {
		c.since = d.String() // the API has neither unit
	}
	all, err := e.Agent.Catalog().Changes(e.Ctx, c.since, about)
	switch {
	case client.HasStatus(err, 404):
		return e.Errorf("Error: the servers keep no history; they need a newer version of berth")
	case err != nil:
		return e.Errorf("Error reading the history: %v", err)
	}
	slices.Reverse(all) // as a log is read
	e.Result(all)
	if len(all) == 0 {
		defer inventory.SuggestIfUnknown(e, about)
		return e.Nothing("No changes. An earlier -since shows older ones.")
	}
	if e.Width() > 0 {
		all = slices.Clone(all) // the result keeps its words
		for i := range all {
			all[i] = reworded(all[i])
		}
	}
	e.Table(historyRows(all, time.Now()))
	return 0
}

func historyRows(all []berth.HistoryEntry, now time.Time) [][]string {
	rows := [][]string{{"Time", "Service", "Where", "Change", "Why"}}
	for i := range all {
		x := &all[i]
		where, change := x.Node, x.Kind
		if name := cmp.Or(x.Container, x.ServiceID); name != "" && name != x.Service {
			where += "/" + name
		}
		if change == berth.KindHealth {
			change = x.Status
		}
		rows = append(rows, []string{cli.ShortTime(x.Time, now), cmp.Or(x.Service, "-"), where, change, historyWhy(x)})
	}
	return rows
}

func historyWhy(x *berth.HistoryEntry) string {
	why := x.Text
	if x.By != "" {
		why = strings.TrimPrefix(why+", by "+cmp.Or(x.ByName, aclview.ShortAccessor(x.By)), ", ")
	}
	return cmp.Or(why, causes[x.Cause], x.Cause)
}

// causes are shown when there is nothing better to say.
var causes = map[string]string{
	berth.CauseContainer: "its container", berth.CauseFile: "configuration file", berth.CauseAPI: "API request", berth.CauseAgent: "its agent",
}

// reworded returns an entry in the words for a terminal. Scripts keep those that they know.
func reworded(x berth.HistoryEntry) berth.HistoryEntry {
	x.Container = cmp.Or(x.ContainerName, x.Container)
	if host, ok := strings.CutPrefix(x.ByName, "Commands of root on "); ok {
		x.ByName = "root on " + host
	}
	if x.Text == "" && x.By == "" {
		x.Text = plainCauses[x.Cause]
		if x.Kind == berth.KindDeregistered && x.Service != "" {
			x.Text = cmp.Or(removalCauses[x.Cause], x.Text)
		}
	}
	return x
}

var plainCauses = map[string]string{
	berth.CauseContainer: "the container changed",
	berth.CauseFile:      "a configuration file changed",
	berth.CauseAPI:       "requested through the API",
	berth.CauseCheck:     "a health check changed",
	berth.CauseGossip:    "the host's membership changed",
	berth.CauseAgent:     "reported by the host's agent",
}

var removalCauses = map[string]string{
	berth.CauseContainer: "the container stopped or no longer provides it",
	berth.CauseFile:      "no configuration file defines it any more",
	berth.CauseAgent:     "the host's agent no longer has this instance",
}
