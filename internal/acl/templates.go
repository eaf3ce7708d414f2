package acl

import (
	"fmt"
	"slices"
	"strings"

	"berth"
)

// ManagementRules and ReadOnlyRules are the rules of the policies that every cluster has.
var (
	ManagementRules = everything("write")
	ReadOnlyRules   = everything("read")
)

// block is one rule, laid out as Consul does it.
func block(kind, name, level string) string {
	return fmt.Sprintf("\n%s %q {\n\tpolicy = %q\n}", kind, name, level)
}

// everything gives one level for all resources.
func everything(level string) string {
	return fmt.Sprintf("\nacl = %q", level) + block("agent_prefix", "", level) + block("event_prefix", "", level) + block("key_prefix", "", level) +
		fmt.Sprintf("\nkeyring = %q", level) + block("node_prefix", "", level) +
		fmt.Sprintf("\noperator = %q\nmesh = %[1]q\npeering = %[1]q", level) + block("query_prefix", "", level) +
		fmt.Sprintf("\nservice_prefix \"\" {\n\tpolicy = %q\n\tintentions = %[1]q\n}", level) + block("session_prefix", "", level)
}

// Template is a set of rules with a variable for a name.
type Template struct {
	ID, Name, Description string
	Schema                string // JSON schema of the variables; "" when there are none
	Rules                 string // with ${name}
}

const (
	variable   = "${name}"
	nameSchema = `{"type":"object","properties":{"name":{"type":"string","minLength":1}},"required":["name"]}`
)

var templates = []Template{
	{"08", "builtin/api-gateway", "For an API gateway: registers the gateway, and reads all services and nodes", nameSchema,
		"\nmesh = \"read\"" + block("node_prefix", "", "read") + block("service_prefix", "", "read") + block("service", variable, "write")},
	{"05", "builtin/dns", "For DNS: reads all nodes, services and prepared queries", "",
		block("node_prefix", "", "read") + block("service_prefix", "", "read") + block("query_prefix", "", "read")},
	{"04", "builtin/node", "For an agent: registers its node, and reads all services", nameSchema,
		block("node", variable, "write") + block("service_prefix", "", "read")},
	{"09", "builtin/nomad-client", "For a client of Nomad: registers services, and reads agents, nodes and keys", "",
		block("agent_prefix", "", "read") + block("node_prefix", "", "read") + block("service_prefix", "", "write") + block("key_prefix", "", "read")},
	{"06", "builtin/nomad-server", "For a server of Nomad: registers services, makes tokens, and reads agents and nodes", "",
		"\nacl = \"write\"" + block("agent_prefix", "", "read") + block("node_prefix", "", "read") + block("service_prefix", "", "write")},
	{"03", "builtin/service", "For a service: registers its instances and their sidecar proxies, and reads all services and nodes", nameSchema,
		block("service", variable, "write") + block("service", variable+"-sidecar-proxy", "write") +
			block("service_prefix", "", "read") + block("node_prefix", "", "read")},
}

// Templates are all templates, by name.
func Templates() []Template {
	all := slices.Clone(templates)
	for i := range all {
		all[i].ID = berth.ACLReservedIDs + all[i].ID
	}
	return all
}

// Expand returns the rules of a template with its variable filled in. Identities of services and nodes are the templates
// builtin/service and builtin/node.
func Expand(t berth.ACLTemplate) (rules string, err error) {
	i := slices.IndexFunc(templates, func(known Template) bool { return known.Name == t.TemplateName })
	if i < 0 {
		return "", berth.Rejected(fmt.Sprintf("no such ACL templated policy with Name %q", t.TemplateName))
	}
	problem := ""
	switch {
	case templates[i].Schema == "" || berth.ValidIdentityName(t.Name):
		return strings.ReplaceAll(templates[i].Rules, variable, t.Name), nil
	case t.Name == "": // Consul's text says nothing to a user, but clients may know it
		problem = "1 error occurred:\n\t* Invalid type. Expected: object, given: null\n\nthe variable \"name\" is missing"
	default:
		kind := "service"
		if t.TemplateName == "builtin/node" {
			kind = "node"
		}
		problem = fmt.Sprintf("%s identity %q has an invalid name. Only lowercase alphanumeric characters, '-' and '_' are allowed", kind, t.Name)
	}
	return "", berth.Rejected(fmt.Sprintf("validation error for templated policy %q: %s", t.TemplateName, problem))
}
