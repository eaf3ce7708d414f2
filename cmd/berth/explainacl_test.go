package main

import (
	"strings"
	"testing"

	"berth/internal/client"
)

// Like root on a client of `berth init`, the token reads the whole catalog, but only its own agent.
func TestExplain_WarnsOnlyOfWhatIsMissing(t *testing.T) {
	h := startWaitHost(t, managementSecret, "-config",
		"acl: {enabled: true, default_policy: deny, tokens: {initial_management: "+managementSecret+"}}")
	h.serve("01", "near", "web")
	h.catalogPut("register", `{"Node":"h2","Address":"127.0.0.1",
		"Check":{"CheckID":"serfHealth","Name":"agent","Status":"passing"},
		"Service":{"Service":"db","Meta":{"berth-container":"cafe0123abcd"}}}`)
	h.want("acl", "policy", "create", "-name", "host", "-rules",
		`agent "n1" { policy = "read" } service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }`)
	h.token = strings.TrimSpace(h.want("acl", "token", "create", "-policy-name", "host", "-format=secret"))
	for args, want := range map[string]bool{
		"web": false, "db": false, "db.service.consul": false, "-node n1": false,
		"near": false, "near.container.consul": false,
		"": true, "cafe0123abcd": true, "unknown": true, "-node h2": true,
	} {
		r := h.run(strings.Fields("explain " + args)...)
		if strings.Contains(r.stderr, client.WarningFiltered) != want {
			t.Errorf("explain %s: want a warning: %v, got %q", args, want, r.stderr)
		}
	}
}
