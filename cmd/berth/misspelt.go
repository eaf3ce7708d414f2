package main

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"berth/internal/client"
	"berth/internal/text/spelling"
)

// meantFlag adds to the error for an unknown flag the one that was probably meant.
func meantFlag(f *flagSet, err error) error {
	_, name, ok := strings.Cut(err.Error(), "flag provided but not defined: -")
	if !ok {
		return err
	}
	if meant := f.closest(name); meant != "" {
		return fmt.Errorf("%w, did you mean -%s?", err, meant)
	}
	return err
}

// closest returns the one of words that differs from word by a slip or two, "" if there is none.
func closest(word string, words []string) string {
	slices.Sort(words)
	best, limit := "", max(1, len(word)/3)+1
	for _, w := range words {
		if n := spelling.Distance(word, w); n < limit {
			best, limit = w, n
		}
	}
	return best
}

// closestOrLonger is closest, or else a word that begins with word, or has it after a hyphen.
func closestOrLonger(word string, words []string) string {
	if meant := closest(word, words); meant != "" || word == "" {
		return meant
	}
	i := slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(w, word) })
	if i < 0 && len(word) > 2 {
		i = slices.IndexFunc(words, func(w string) bool { return strings.Contains(w, "-"+word) })
	}
	if i < 0 {
		return ""
	}
	return words[i]
}

// flagGuesses are the names that other programs have for berth's flags.
var flagGuesses = map[string]string{
	"dc": "datacenter", "o": "format", "output": "format", "host": "node", "recursive": "recurse",
	"force": "yes", "v": "detailed", "verbose": "detailed", "address": "http-addr",
}

// closest returns the name of the flag that was probably meant, or "".
func (f *flagSet) closest(word string) string {
	name := strings.ToLower(flagName(word))
	if f.Lookup(flagGuesses[name]) != nil {
		return flagGuesses[name]
	}
	var known []string
	f.VisitAll(func(x *flag.Flag) { known = append(known, x.Name) })
	return closestOrLonger(name, known)
}

// suggestionTimeout keeps a suggestion from delaying a command that has its result.
const suggestionTimeout = time.Second

// getForSuggestion leaves out empty if the request fails.
func (e *env) getForSuggestion(path string, out any) {
	ctx, cancel := context.WithTimeout(e.ctx, suggestionTimeout)
	defer cancel()
	agent := *e.agent
	agent.Warn, agent.Refused, agent.Hidden = nil, nil, nil // those are about the requests that the user has asked for
	_ = agent.Get(ctx, path, client.Query("stale", "true"), out)
}

// similarService returns what an unknown name may mean, such as shop-8080 for a container with several ports.
func similarService(e *env, name string) string {
	if name == "" {
		return ""
	}
	var services map[string][]string
	e.getForSuggestion("/v1/catalog/services", &services)
	names := slices.Sorted(maps.Keys(services))
	if slices.ContainsFunc(names, func(s string) bool { return strings.EqualFold(s, name) }) {
		return ""
	}
	return closestOrLonger(strings.ToLower(name), names)
}

// suggestService follows the message that nothing was found for a name.
func (e *env) suggestService(name string) {
	if meant := similarService(e, name); meant != "" {
		e.errorf("There is no service %q; did you mean %q?", name, meant)
	}
}

// suggestIfUnknown is suggestService for the commands whose argument may also be a host or a container.
func (e *env) suggestIfUnknown(name string) {
	if name == "" {
		return
	}
	var all fleet
	e.getForSuggestion("/v1/catalog/instances", &all)
	for _, n := range all.Nodes {
		if strings.EqualFold(n.Node, name) {
			return
		}
	}
	if !slices.ContainsFunc(all.instances(), func(x instance) bool { return x.is(name) }) {
		e.suggestService(name)
	}
}

// suggestInstance is suggestService for the commands that take the ID of one of the agent's instances.
func (e *env) suggestInstance(id string) {
	var instances map[string]struct{ Service string }
	e.getForSuggestion("/v1/agent/services", &instances)
	ids := slices.Sorted(maps.Keys(instances))
	meant := closest(id, ids)
	if i := slices.IndexFunc(ids, func(other string) bool { return instances[other].Service == id }); i >= 0 {
		meant = ids[i]
	}
	if meant != "" && meant != id {
		e.errorf("This host has no instance with the ID %q; did you mean %q?", id, meant)
	}
}
