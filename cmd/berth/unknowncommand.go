package main

import (
	"slices"
	"strings"

	"berth/cmd/berth/internal/cli"
)

// guesses has, for a command, what people type who know Docker, Kubernetes, etcd or Redis.
var guesses = map[string][]string{
	"instances": {
		"ls", "ps", "list", "get", "service", "svc", "services list", "services ls", "services ps", "services status",
		"catalog instances",
	},
	"catalog datacenters": {"datacenters", "dcs"},
	"catalog services":    {"catalog list", "catalog ls"},
	"doctor":              {"problems", "check", "checks", "diagnose"},
	"drain":               {"deploy", "redeploy"},
	"drain -end":          {"undrain", "uncordon"},
	"explain":             {"inspect", "describe", "show", "containers", "services show", "services inspect"},
	"history":             {"events", "changes"},
	"kv get -keys":        {"kv ls", "kv list", "kv keys"},
	"members":             {"nodes", "node", "hosts", "servers", "host list", "host ls"},
	"monitor":             {"logs", "log", "tail"},
	"remove":              {"retire", "decommission"},
	"resolve":             {"dig", "dns", "nslookup"},
	"snapshot save":       {"backup"},
	"status":              {"cluster", "leader"},
}

// synonyms are the verbs that stand for each other among the subcommands of a group.
var synonyms = [][]string{
	{"list", "ls", "list-peers", "peers"},
	{"delete", "rm", "del", "remove", "revoke", "deregister", "remove-peer"},
	{"get", "read", "show", "cat", "inspect", "get-config"},
	{"put", "set", "write", "update", "edit", "set-config"},
	{"create", "add", "new", "register", "put", "save"},
}

// refuseUnknown reports a command that does not exist, and returns the exit status, or else 0.
func refuseUnknown(e *cli.Env, line commandLine, known map[string]string) int {
	name := line.name
	for _, word := range line.args {
		if _, group := groups[name]; !group || strings.HasPrefix(word, "-") {
			break
		}
		name += " " + word
	}
	if _, ok := known[name]; ok || name == "" {
		return 0
	}
	parent := name[:strings.LastIndex(name, " ")+1]
	visible := visibleCommands(known)
	siblings := wordsAfter(parent, visible)
	word, status := name[len(parent):], noCommand
	if parent != "" && cli.Closest(word, siblings) == "" {
		if line.help {
			return 0 // the group's help follows
		}
		status = 1 // as for a group without its subcommand
	}
	meant := meantCommand(parent, word, siblings, visible)
	if len(line.args) > 0 && slices.Contains(visible, name+"s "+line.args[0]) { // as in `berth service register`
		meant = name + "s " + line.args[0]
	}
	if meant != "" {
		e.Errorf("Error: there is no command %q, did you mean `berth %s`?", name, meant)
	} else {
		e.Errorf("Error: there is no command %q; `berth %s-help` lists them", name, parent)
	}
	return status
}

// meantCommand puts meaning before spelling: `kv set` is one letter from `kv get`.
func meantCommand(parent, word string, siblings, all []string) string {
	for command, typed := range guesses {
		if slices.Contains(typed, parent+word) {
			return command
		}
	}
	for _, verbs := range synonyms {
		for _, sibling := range siblings {
			if parent != "" && slices.Contains(verbs, word) && slices.Contains(verbs, sibling) {
				return parent + sibling
			}
		}
	}
	for _, command := range all { // its group was left out, as in `berth restore`
		if strings.HasPrefix(command, parent) && strings.HasSuffix(command, " "+word) {
			return command
		}
	}
	if meant := cli.ClosestOrLonger(word, siblings); meant != "" {
		return parent + meant
	}
	return ""
}
