package main

import (
	"slices"
	"strings"

	"berth/cmd/berth/internal/aclcmd"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/clustercmd"
	"berth/cmd/berth/internal/diagcmd"
	"berth/cmd/berth/internal/explaincmd"
	"berth/cmd/berth/internal/hostcmd"
	"berth/cmd/berth/internal/kvcmd"
	"berth/cmd/berth/internal/servicecmd"
)

// hiddenCommands do not appear in the list of commands.
var hiddenCommands = []string{"docs", "docs config", "docs man", "host lookup", "host reconcile", "host reload", "host standby", "host watch"}

// specs lists all commands. The root has those that run an agent, or are about the program itself.
func specs() []cli.Spec {
	all := slices.Concat(agentSpecs, docsSpecs, registratorSpecs, validateSpecs, versionSpecs,
		aclcmd.Commands(), clustercmd.Commands(), diagcmd.Commands(), explaincmd.Commands(),
		hostcmd.Commands(), kvcmd.Commands(), servicecmd.Commands())
	slices.SortFunc(all, func(a, b cli.Spec) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// visibleSpecs are the commands that are not hidden.
func visibleSpecs() []cli.Spec {
	return slices.DeleteFunc(specs(), func(s cli.Spec) bool { return slices.Contains(hiddenCommands, s.Name) })
}

func findSpec(name string) (cli.Spec, bool) {
	for _, s := range specs() {
		if s.Name == name {
			return s, true
		}
	}
	return cli.Spec{}, false
}

// groups are the first words of commands with several, and their synopses.
var groups = map[string]string{
	"acl":                   "Manage ACL tokens, policies and roles",
	"acl policy":            "Manage policies: named sets of rules",
	"acl role":              "Manage roles: named sets of policies",
	"acl templated-policy":  "Show the built-in policy templates",
	"acl token":             "Manage tokens",
	"catalog":               "Query the catalog",
	"docs":                  "Print the references",
	"domain":                "Manage the domains of containers' host names",
	"host":                  "Manage berth as this host's resolver",
	"join-token":            "Create, list and revoke join tokens",
	"notify":                "Test the receiver of notifications",
	"kv":                    "Read and write the key/value store",
	"migrate":               "Move hosts from Consul without an outage",
	"operator":              "Manage raft and autopilot",
	"operator autopilot":    "Show server health and configure autopilot",
	"operator certificates": "List host certificates, or convert a cluster to them",
	"operator federation":   "Manage the trust in other datacenters",
	"operator raft":         "Show and change the raft peers",
	"operator usage":        "Show catalog usage",
	"services":              "Register services with this agent",
	"snapshot":              "Save and restore the servers' state",
}
