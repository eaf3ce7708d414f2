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
		healthSpecs, historySpecs, hostSpecs, infoSpecs, instancesSpecs, keygenSpecs, keyringSpecs, kvSpecs, lockSpecs, lookupsSpecs, maintSpecs, memberSpecs, migrateSpecs, monitorSpecs, operatorSpecs,
		failoverSpecs, initSpecs, joinTokenSpecs, statusSpecs,
		registratorSpecs, resolveSpecs, rttSpecs, serviceSpecs, snapshotSpecs, uiSpecs, validateSpecs, versionSpecs, waitSpecs, watchSpecs)
	slices.SortFunc(all, func(a, b spec) int { return strings.Compare(a.name, b.name) })
	return all
}

// groups are the first words of commands with several.
var groups = map[string]group{
	"acl":                   {"Manage ACL tokens, policies and roles"},
	"acl policy":            {"Manage policies: named sets of rules"},
	"acl role":              {"Manage roles: named sets of policies"},
	"acl templated-policy":  {"Show the built-in policy templates"},
	"acl token":             {"Manage tokens"},
	"catalog":               {"Query the catalog"},
	"docs":                  {"Print the references"},
	"host":                  {"Manage berth as this host's resolver"},
	"join-token":            {"Create, list and revoke join tokens"},
	"kv":                    {"Read and write the key/value store"},
	"migrate":               {"Move hosts from Consul without an outage"},
	"operator":              {"Manage raft and autopilot"},
	"operator autopilot":    {"Show server health and configure autopilot"},
	"operator certificates": {"List host certificates, or convert a cluster to them"},
	"operator federation":   {"Manage the trust in other datacenters"},
	"operator raft":         {"Show and change the raft peers"},
	"operator usage":        {"Show catalog usage"},
	"services":              {"Register services with this agent"},
	"snapshot":              {"Save and restore the servers' state"},
}
