package inventory

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
)

// suggestionTimeout keeps a suggestion from delaying a command that has its result.
const suggestionTimeout = time.Second

// forSuggestion returns the context and the client for a request whose failure only means that nothing is suggested.
func forSuggestion(e *cli.Env) (context.Context, *client.Client, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(e.Ctx, suggestionTimeout)
	agent := e.Agent.Stale()
	agent.Warn, agent.Refused, agent.Hidden = nil, nil, nil // those are about the requests that the user has asked for
	return ctx, agent, cancel
}

// SimilarService returns what an unknown name may mean, such as shop-8080 for a container with several ports.
func SimilarService(e *cli.Env, name string) string {
	if name == "" {
		return ""
	}
	ctx, agent, cancel := forSuggestion(e)
	defer cancel()
	services, _ := agent.Catalog().Services(ctx, client.CatalogQuery{})
	names := slices.Sorted(maps.Keys(services))
	if slices.ContainsFunc(names, func(s string) bool { return strings.EqualFold(s, name) }) {
		return ""
	}
	if strings.Contains(name, ".") { // it may be in SERVICE_HOSTS
		if holders, _ := agent.Catalog().Services(ctx, HoldersOf(strings.ToLower(name)+".")); len(holders) > 0 {
			return slices.Min(slices.Collect(maps.Keys(holders)))
		}
	}
	return cli.ClosestOrLonger(strings.ToLower(name), names)
}

// HoldersOf selects the instances that have this entry in berth.MetaNames.
func HoldersOf(entry string) client.CatalogQuery {
	pattern := "(^| )" + regexp.QuoteMeta(entry) + "( |$)"
	return client.CatalogQuery{Filter: fmt.Sprintf("ServiceMeta[%q] matches %s", berth.MetaNames, client.Quote(pattern))}
}

// SuggestService follows the message that nothing was found for a name.
func SuggestService(e *cli.Env, name string) {
	if meant := SimilarService(e, name); meant != "" {
		e.Errorf("There is no service %q; did you mean %q?", name, meant)
	}
}

// SuggestIfUnknown is SuggestService for the commands whose argument may also be a host or a container.
func SuggestIfUnknown(e *cli.Env, name string) {
	if name == "" {
		return
	}
	ctx, agent, cancel := forSuggestion(e)
	defer cancel()
	all, _ := agent.Catalog().Fleet(ctx)
	for _, n := range all.Nodes {
		if strings.EqualFold(n.Node, name) {
			return
		}
	}
	if !slices.ContainsFunc(Instances(all), func(x Instance) bool { return x.HasName(name) }) {
		SuggestService(e, name)
	}
}

// SuggestInstance is SuggestService for the commands that take the ID of one of the agent's instances.
func SuggestInstance(e *cli.Env, id string) {
	ctx, agent, cancel := forSuggestion(e)
	defer cancel()
	instances, _ := agent.Agent().Services(ctx)
	ids := slices.Sorted(maps.Keys(instances))
	meant := cli.Closest(id, ids)
	if i := slices.IndexFunc(ids, func(other string) bool { return instances[other].Service == id }); i >= 0 {
		meant = ids[i]
	}
	if meant != "" && meant != id {
		e.Errorf("This host has no instance with the ID %q; did you mean %q?", id, meant)
	}
}
