package servicecmd

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/lookups"
	"berth/internal/text/plain"
)

const lookupsCaveat = "Other clients may exist: berth sees neither open connections nor names that Docker resolves."

var lookupsSpecs = []cli.Spec{{
	Name: "lookups", Args: "[SERVICE]", Synopsis: "Show which clients have looked up a service in DNS",
	FlagsAfterDashes: true,
	Help:             "Asks every host of the datacenter. Each agent has the lookups since its start.\n" + lookupsCaveat,
	New:              func() cli.Action { return new(lookupsCommand) },
}}

type lookupsCommand struct{}

func (c *lookupsCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("datacenter to query; empty is the agent's own")
	f.Formats()
}

func (c *lookupsCommand) Run(e *cli.Env, args []string) int {
	if len(args) > 1 {
		return e.Errorf("Error: give one service; got %q", args)
	}
	service, _, _ := inventory.ParseName(cmp.Or(args...))
	hosts, err := collectLookups(e, service)
	switch {
	case client.HasStatus(err, http.StatusNotFound):
		return e.Errorf("Error: this agent or the servers cannot collect lookups; they need a newer version of berth")
	case err != nil:
		return e.Errorf("Error reading the lookups: %v", err)
	}
	for _, warning := range lookupWarnings(hosts) {
		e.Errorf("Warning: %s", warning)
	}
	e.Result(hosts)
	rows := lookupRows(hosts, time.Now())
	if len(rows) == 1 && strings.Contains(service, ".") {
		return e.Nothing("No lookups were recorded. Give the name of a service, such as web, not a DNS name, " +
			"unless that is in proxy labels.")
	}
	caveat := recordedSince(hosts) + lookupsCaveat
	if len(rows) > 1 {
		e.Table(rows)
		e.Errorf("%s", caveat)
		return 0
	}
	if meant := inventory.SimilarService(e, service); meant != "" {
		return e.Nothing("There is no service " + plain.Line(service) + "; did you mean " + plain.Line(meant) + "?")
	}
	return e.Nothing("No lookups were recorded. " + caveat)
}

// collectLookups falls back on this host's own if no server can ask the others.
func collectLookups(e *cli.Env, service string) (hosts []lookups.Host, err error) {
	hosts, err = e.Agent.Stale().Catalog().Lookups(e.Ctx, service, 0)
	if !client.HasStatus(err, http.StatusInternalServerError) || e.Flags.Client.Datacenter != "" {
		return hosts, err
	}
	own, ownErr := e.Agent.Agent().Lookups(e.Ctx, service)
	if ownErr != nil {
		return nil, err
	}
	e.Errorf("Warning: these are only this host's lookups: %v", err)
	return []lookups.Host{own}, nil
}

// recordedSince names the host with the shortest record.
func recordedSince(hosts []lookups.Host) string {
	var last lookups.Host
	for _, h := range hosts {
		if h.Since.After(last.Since) {
			last = h
		}
	}
	if last.Since.IsZero() {
		return ""
	}
	return "Recording began last on " + plain.Line(last.Node) + ", at " + cli.ShortTime(last.Since, time.Now()) + ". "
}

// lookupWarnings has one line for each reason, however many hosts have it.
func lookupWarnings(hosts []lookups.Host) (lines []string) {
	nodes := map[string][]string{}
	for _, h := range hosts {
		if h.Warning != "" {
			nodes[h.Warning] = append(nodes[h.Warning], h.Node)
		}
	}
	for _, warning := range slices.Sorted(maps.Keys(nodes)) {
		lines = append(lines, plain.Some(nodes[warning], 10, plain.Line)+": "+plain.Line(warning))
	}
	return lines
}

func lookupRows(hosts []lookups.Host, now time.Time) [][]string {
	rows := [][]string{{"Service", "Client", "Node", "Name", "Queries", "Last", "Result"}}
	for _, h := range hosts {
		for _, l := range h.Lookups {
			who, result := l.Client(), strings.ReplaceAll(l.Result, "-", " ")
			if l.Stopped {
				who += " (stopped)"
			}
			if l.Suggestion != "" {
				result += "; did you mean " + l.Suggestion + "?"
			}
			count := strconv.FormatUint(l.Count, 10)
			rows = append(rows, []string{l.Service, who, h.Node, l.Name, count, cli.ShortTime(l.Last, now), result})
		}
	}
	slices.SortFunc(rows[1:], slices.Compare)
	return rows
}
