package main

import (
	"slices"
	"strings"
)

// hiddenCommands do not appear in the list of commands.
var hiddenCommands = []string{"docs", "docs config", "docs man", "host lookup"}

// specs lists all commands. Each file declares its own.
func specs() []spec {
	all := slices.Concat(aclSpecs, agentSpecs, autopilotSpecs, catalogSpecs, clusterSpecs, debugSpecs, docsSpecs, doctorSpecs, drainSpecs, eventSpecs, execSpecs, explainSpecs,
		healthSpecs, historySpecs, hostSpecs, infoSpecs, instancesSpecs, keygenSpecs, keyringSpecs, kvSpecs, lockSpecs, maintSpecs, memberSpecs, migrateSpecs, monitorSpecs, operatorSpecs,
		initSpecs, joinTokenSpecs,
		registratorSpecs, resolveSpecs, rttSpecs, serviceSpecs, snapshotSpecs, validateSpecs, versionSpecs, waitSpecs, watchSpecs)
	slices.SortFunc(all, func(a, b spec) int { return strings.Compare(a.name, b.name) })
	return all
}

// groups are the first words of commands with several.
var groups = map[string]group{
	"acl":                  {"Look after access control: who may do what"},
	"acl policy":           {"Look after policies: named sets of rules"},
	"acl role":             {"Look after roles: named sets of policies"},
	"acl templated-policy": {"Show the policies that only need a name"},
	"acl token":            {"Look after tokens: what clients show to be allowed something"},
	"catalog":              {"Look into the catalog"},
	"docs":                 {"Print the references"},
	"host":                 {"Make berth this host's resolver, and back"},
	"join-token":           {"Create, list and revoke the tokens with which hosts join"},
	"kv":                   {"Read and write the key/value store"},
	"migrate":              {"Move hosts from Consul without an outage"},
	"operator":             {"Look after the servers"},
	"operator autopilot":   {"Show how well the servers are, and set what autopilot does"},
	"operator raft":        {"Show and change which servers take part in raft"},
	"operator usage":       {"Count what is registered"},
	"services":             {"Register services with this agent"},
	"snapshot":             {"Save and restore the servers' state"},
}
