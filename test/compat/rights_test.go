package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"
)

// The smallest policies with which programs work when everything else is denied, one rule a line. The tests show both: the program works
// with all rules, and fails when one is missing or gives less. The names of services, keys and nodes are examples.
const (
	// Prometheus with consul_sd_configs. The first rule is not needed with `datacenter` in that configuration; to scrape agents it is.
	rightsOfPrometheus = `
agent_prefix "" { policy = "read" }
node_prefix "" { policy = "read" }
service_prefix "" { policy = "read" }`

	// Traefik with providers.consulCatalog, and HAProxy's Data Plane API.
	rightsOfDiscovery = `
node_prefix "" { policy = "read" }
service_prefix "" { policy = "read" }`

	// Traefik with providers.consul, whose rootKey is traefik.
	rightsOfTraefikKV = `
key_prefix "traefik" { policy = "read" }`

	// Fabio, which registers itself.
	rightsOfFabio = `
agent_prefix "" { policy = "read" }
key_prefix "fabio/" { policy = "read" }
node_prefix "" { policy = "read" }
service_prefix "" { policy = "read" }
service "fabio" { policy = "write" }`

	// consul-template with a template that reads keys below conf/ and services.
	rightsOfConsulTemplate = `
key_prefix "conf/" { policy = "read" }
node_prefix "" { policy = "read" }
service_prefix "" { policy = "read" }`

	// Patroni for the cluster (scope) pg. The last rule is for register_service.
	rightsOfPatroni = `
key_prefix "service/pg/" { policy = "write" }
session_prefix "" { policy = "write" }
service "pg" { policy = "write" }`

	// Vault with storage and service_registration "consul". With its own address configured, Vault does not need the first rule.
	rightsOfVault = `
agent_prefix "" { policy = "read" }
key_prefix "vault/" { policy = "write" }
session_prefix "" { policy = "write" }
service "vault" { policy = "write" }`

	// Terraform with backend "consul" and path terraform/state. The keys of workspaces begin with terraform/state-env:.
	rightsOfTerraformState = `
key_prefix "terraform/state" { policy = "write" }
session_prefix "" { policy = "write" }`

	// Terraform's provider for policies, roles and tokens.
	rightsOfTerraformACL = `
acl = "write"`
)

// guarded runs a fresh server that denies what no rule allows. The agent's own client may do everything.
func guarded(t testing.TB, args ...string) *agent {
	t.Helper()
	const management = "c0000000-0000-4000-8000-000000000001"
	return startAgentAs(t, management, "n1", "127.0.0.1", append([]string{"-dev",
		"-config", "acl: {enabled: true, default_policy: deny, tokens: {initial_management: " + management + "}}"}, args...)...)
}

// token makes a token with these rules and returns its secret.
func (a *agent) token(t testing.TB, rules string) string {
	t.Helper()
	p, _, err := a.ACL().PolicyCreate(&api.ACLPolicy{Name: fmt.Sprintf("p%d", freePort(t)), Rules: rules}, nil)
	noError(t, err)
	token, _, err := a.ACL().TokenCreate(&api.ACLToken{Policies: []*api.ACLLink{{ID: p.ID}}}, nil)
	noError(t, err)
	return token.SecretID
}

// lessThan returns the rules without each one of them, and with each write made a read, by what is missing.
func lessThan(rules string) map[string]string {
	less := map[string]string{}
	lines := strings.Split(strings.TrimSpace(rules), "\n")
	for i, line := range lines {
		others := strings.Join(append(append([]string{}, lines[:i]...), lines[i+1:]...), "\n")
		less["without "+line] = others
		if read := strings.Replace(line, `"write"`, `"read"`, 1); read != line {
			less["with only "+read] = others + "\n" + read
		}
	}
	return less
}

// smallest checks that use works with these rules, and fails with less.
func smallest(t *testing.T, a *agent, rules string, use func(c *api.Client) error) {
	t.Helper()
	all := a.clientAs(t, a.token(t, rules))
	if err := use(all); err != nil {
		t.Fatalf("with all rules: %v", err)
	}
	for what, rules := range lessThan(rules) {
		if err := use(a.clientAs(t, a.token(t, rules))); err == nil {
			t.Errorf("works %s", what)
		}
	}
	if err := use(all); err != nil { // then what failed above may have had another reason
		t.Errorf("with all rules, again: %v", err)
	}
}
