package main

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestDispatch_StatusAndStream(t *testing.T) {
	const (
		program = "Usage: berth [-version] [-help] [-autocomplete-(un)install] <command> [args]\n\nCommands:\n    acl  "
		group   = "Register services with this agent.\n\nIt needs a subcommand.\n\nSubcommands:\n" +
			"    deregister    Deregister services from this agent\n    register      Register services with this agent\n"
		command = "Usage: berth kv get [options] [KEY_OR_PREFIX]\n"
	)
	for _, x := range []struct {
		words          []string
		status         int
		stdout, stderr string // how they begin
	}{
		{nil, 127, "", program},
		{[]string{"-h"}, 0, program, ""},
		{[]string{"-bogus"}, 127, "", program},
		{[]string{"kv get"}, 127, "", program},
		{[]string{"--", "version"}, 127, "", program},
		{[]string{"services"}, 1, "", group},
		{[]string{"services", "--help"}, 0, group, "\n`berth instances`"},
		{[]string{"help", "kv", "get"}, 0, command, ""},
		{[]string{"-h", "kv", "get"}, 0, command, ""},
		{[]string{"kv", "get", "key", "-help"}, 0, command, ""},
		{[]string{"-stale", "kv", "get"}, 1, "", "Error: flags follow the command's name"},
		{[]string{"kv", "gett"}, 127, "", `Error: there is no command "kv gett"`},
		{[]string{"versions", "version"}, 127, "", `Error: there is no command "versions"`},
		{[]string{"-autocomplete-install", "-autocomplete-uninstall"}, 1, "", "give only one of"},
	} {
		r := berthCommand(t, nil, "", x.words...)
		begins := func(got, want string) bool { return strings.HasPrefix(got, want) && (got == "") == (want == "") }
		if r.status != x.status || !begins(r.stdout, x.stdout) || !begins(r.stderr, x.stderr) {
			t.Errorf("%q: got %+v", x.words, r)
		}
	}
}

// A command without its group would be in no list.
func TestDispatch_EveryCommandHasItsGroup(t *testing.T) {
	for name := range synopses() {
		if i := strings.LastIndex(name, " "); i >= 0 && groups[name[:i]] == "" {
			t.Errorf("%q is not in groups", name[:i])
		}
	}
	for _, s := range specs() {
		testutil.Equal(t, groups[s.Name], "")
	}
}
