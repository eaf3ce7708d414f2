package main

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"berth/cmd/berth/internal/cli"
	"berth/internal/testkit/testutil"
)

// showNothing are the commands that change something, run a program, or print one word or a document.
var showNothing = []string{
	"agent", "debug", "docs config", "docs man", "domain add", "domain remove", "event", "exec", "force-leave", "host confirm", "host install",
	"host reconcile", "host reload", "host standby", "host uninstall", "host watch", "init", "join", "join-token revoke", "keygen", "kv delete", "kv import", "kv put", "leave",
	"lock", "migrate cleanup", "migrate consul", "migrate hold", "monitor", "operator autopilot set-config",
	"operator certificates enable", "operator federation accept", "operator raft remove-peer",
	"operator raft transfer-leader", "recover", "registrator", "reload", "remove", "services deregister", "services register", "sidecar",
	"snapshot restore", "snapshot save", "ui", "validate", "wait",
}

func TestJSON_EveryCommandThatShows(t *testing.T) {
	for _, s := range specs() {
		fs := cli.NewFlagSet(s.Name, s.New())
		if takes := fs.Parse([]string{"-format=json", "--json"}) == nil; takes == slices.Contains(showNothing, s.Name) {
			t.Errorf("%s must either call FlagSet.Formats or be in showNothing", s.Name)
		}
	}
}

func TestJSON_IsOneValueWithTheStatusOfText(t *testing.T) {
	const token = "5d3c1a52-7f0e-4b7a-9c55-0e6f3b1d2a44"
	a := startLiveWith(t, token, "-dev", "-encrypt", strings.Repeat("A", 43)+"=",
		"-hcl", `acl { enabled = true, tokens { initial_management = "`+token+`" } }`)
	a.want("services", "register", "-name", "web", "-port", "80")
	a.want("kv", "put", "a/b", "v")
	a.awaitOutput("web", "catalog", "services")
	snapshot, resolve := filepath.Join(t.TempDir(), "s"), "-dns-addr "+fakeDNS(t)
	a.want("snapshot", "save", snapshot)
	for _, x := range [][3]string{ // the command, its arguments, and a part of the compact JSON
		{"acl policy list", "", `"Name":"global-management"`},
		{"acl report", "", `[]`},
		{"catalog datacenters", "", `["dc1"]`},
		{"catalog nodes", "", `"Node":"n1"`},
		{"catalog nodes", "-service none", `[]`},
		{"catalog services", "-node n1", `"web":[]`},
		{"domain list", "", `[]`},
		{"drain", "", `[]`},
		{"explain", "web", `"Connections":[{"ID":"web"`},
		{"explain", "none", `{"Containers":[],"Services":[]}`},
		{"failover", "", `[]`},
		{"health", "", `"Healthy":true`},
		{"health", "-http-addr 127.0.0.1:1", `"Healthy":false,"Problems":["no agent`},
		{"history", "none", `[]`},
		{"host status", "", `"Listeners":[`},
		{"info", "", `"server":"true"`},
		{"instances", "web", `"Status":"passing"`},
		{"join-token list", "", `[]`},
		{"keyring", "-list", `"NumNodes":1`},
		{"kv export", "", `"key":"a/b"`},
		{"kv get", "a/b", `"Value":"dg=="`},
		{"kv get", "-keys", `["a/"]`},
		{"kv get", "-recurse none", `[]`},
		{"lookups", "", `"Node":"n1"`},
		{"maint", "", `[]`},
		{"maint", "-disable", `true`},
		{"members", "", `"Status":"alive","Type":"server"`},
		{"members", "-status failed", `[]`},
		{"migrate status", "", `"Compared":false`},
		{"operator autopilot get-config", "", `"CleanupDeadServers":`},
		{"operator certificates list", "", `"Stage":`},
		{"operator raft list-peers", "", `"Leader":true`},
		{"operator raft verify", "", `"Hash":`},
		{"operator usage instances", "", `{"dc1":`},
		{"resolve", resolve + " web.service.consul", `"Data":"10.0.0.2"`},
		{"resolve", resolve + " none.consul", `[]`},
		{"snapshot inspect", snapshot, `"TotalSize":`},
		{"status", "", `"Members":{"alive":1}`},
		{"version", "", `"Consul":`},
		{"watch", "-type services", `"web":`},
	} {
		got := a.run(strings.Fields(x[0] + " --json " + x[1])...)
		var compact bytes.Buffer
		if json.Compact(&compact, []byte(got.stdout)) != nil || !strings.Contains(compact.String(), x[2]) {
			t.Errorf("%q: got %+v", x, got)
		}
		testutil.Equal(t, got.status, a.run(strings.Fields(x[0]+" "+x[1])...).status)
	}
	a.run("drain", "web", "--json").mustSay(t, 1, "This would drain web", "Nothing was drained")
}

func TestJSON_AmbiguousDismissalListsTheCrashes(t *testing.T) {
	newFakeAgent(t, map[string]string{
		"GET /v1/catalog/datacenters": `["dc1"]`,
		"GET /v1/health/problems": `[{"ID": "first", "Container": "pay", "Dismissible": true},
			{"ID": "second", "Container": "pay", "Dismissible": true}]`,
	}).ask(t, "doctor", "-dismiss", "pay", "--json").mustSay(t, 1, `"ID": "first"`, `"ID": "second"`)
}
