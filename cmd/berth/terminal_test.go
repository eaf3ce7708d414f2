package main

import (
	"strings"
	"testing"

	"berth/internal/text/plain"
)

// Names, tags, notes and outputs may come from anywhere: control characters are escaped, also line breaks.
func TestCommands_NothingActsOnTheTerminal(t *testing.T) {
	const evil = `E\u001b]0;title\u0007\u001b[2J\u009b31m\u202e\r\nforged line` // as JSON has it
	hostile := strings.NewReplacer(`"web`, `"`+evil, `"/web`, `"`+evil, `"n1"`, `"`+evil+`"`, `"s1"`, `"`+evil+`"`, `"disk"`, `"`+evil+`"`,
		`"no keyring"`, `"`+evil+`"`, `SERVICE_X`, evil, `"blue"`, `"`+evil+`"`, `"id1"`, `"`+evil+`"`, "KEY", evil)
	a := newFakeAgent(t, map[string]string{})
	for path, answer := range map[string]string{
		"/v1/agent/members": membersJSON, "/v1/catalog/nodes": nodesJSON, "/v1/operator/raft/configuration": raftJSON, "/v1/operator/keyring": keyringJSON,
		"/v1/catalog/explain": `[{"Node":"n1","Containers":` + explainJSON + `},{"Node":"n1","Error":"no keyring"}]`, "/v1/agent/checks": checksJSON, "/v1/health/state/critical": `[{"CheckID":"_node_maintenance","Node":"n1","Notes":"disk"}]`, "/v1/catalog/services": `{"web":["blue"]}`, "/v1/catalog/datacenters": `["web"]`,
		"/v1/agent/self": `{"Config":{"NodeName":"n1"},"Stats":{"web":{"web":"web"}}}`, "/v1/kv/a?keys=&separator=%2F": `["KEY"]`,
		"/v1/kv/a?keys=&separator=": `["KEY"]`, "/v1/kv/a?recurse=": `[{"Key":"KEY","Value":"G1sySsKbCg=="}]`, "/v1/kv/a": `[{"Key":"KEY","Value":"G1sySsKbCg=="}]`,
		"/v1/status/leader": `"n1"`, "/v1/agent/monitor": "a \x1b[2J \u009b1m \xff log\n", "/v1/kv/bad": "500|\x1b[2J\u009b",
	} {
		a.answers["GET "+path] = hostile.Replace(answer)
	}
	for _, args := range []string{
		"members", "members -detailed", "catalog nodes", "catalog nodes -detailed", "catalog services -tags", "catalog datacenters", "explain", "explain web",
		"info", "maint", "drain", "keyring -list", "operator raft list-peers", "kv get -keys a", "kv get -recurse a", "kv get -detailed a", "kv export a", "health", "monitor",
		"watch -type services", "kv get bad",
	} {
		got := a.ask(t, strings.Fields(args)...)
		out := got.stdout + got.stderr
		if !plain.Is(strings.NewReplacer("\n", "", "\t", "").Replace(out)) || strings.Contains(out, "\nforged") {
			t.Errorf("%s prints %q", args, out)
		}
		if !strings.Contains(out, `\x1b`) && !strings.Contains(out, `\u001b`) {
			t.Errorf("%s does not show the text: %q", args, out)
		}
	}
	if got := a.ask(t, "kv", "get", "a"); got.stdout != "\x1b[2J\u009b\n\n" {
		t.Errorf("a value is changed: %q", got.stdout)
	}
}
