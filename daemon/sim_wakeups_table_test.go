package daemon_test

import (
	"fmt"
	"strings"
)

// In paths and bodies, {name} is the ID that the write of that name has got.

// blockingRoutes are by the names that testdata/consul-wakeups.txt has for them.
var blockingRoutes = [][2]string{
	{"nodes", "catalog/nodes"},
	{"nodes.meta", "catalog/nodes?node-meta=rack:1"},
	{"nodes.filter", "catalog/nodes?filter=Meta.rack==`1`"},
	{"services", "catalog/services"},
	{"services.meta", "catalog/services?node-meta=rack:1"},
	{"services.filter", "catalog/services?filter=ServicePort==80"},
	{"service", "catalog/service/web"},
	{"service.tag", "catalog/service/web?tag=a"},
	{"service.meta", "catalog/service/web?node-meta=rack:1"},
	{"service.new", "catalog/service/new"},
	{"node", "catalog/node/a"},
	{"node.new", "catalog/node/c"},
	{"node.list", "catalog/node-services/a"},
	{"health", "health/service/web"},
	{"health.passing", "health/service/web?passing"},
	{"health.tag", "health/service/web?tag=a"},
	{"health.meta", "health/service/web?node-meta=rack:1"},
	{"health.filter", "health/service/web?filter=Service.Port==80"},
	{"health.near", "health/service/web?near=b"},
	{"health.new", "health/service/new"},
	{"health.own", "health/service/own"},
	{"checks.service", "health/checks/web"},
	{"checks.service.meta", "health/checks/web?node-meta=rack:1"},
	{"checks.node", "health/node/a"},
	{"checks.any", "health/state/any"},
	{"checks.any.meta", "health/state/any?node-meta=rack:1"},
	{"checks.passing", "health/state/passing"},
	{"checks.critical", "health/state/critical"},
	{"key", "kv/app/a"},
	{"key.raw", "kv/app/a?raw"},
	{"key.new", "kv/new/a"},
	{"tree", "kv/app/?recurse"},
	{"tree.new", "kv/new/?recurse"},
	{"tree.root", "kv/?recurse"},
	{"keys", "kv/app/?keys"},
	{"keys.top", "kv/?keys&separator=/"},
	{"session", "session/info/{session}"},
	{"sessions", "session/list"},
	{"sessions.node", "session/node/a"},
	{"events", "event/list"},
	{"events.named", "event/list?name=deploy"},
	{"coordinates", "coordinate/nodes"},
	{"coordinates.node", "coordinate/node/a"},
	{"queries", "query"},
	{"query", "query/{query}"},
	{"acl.tokens", "acl/tokens"},
	{"acl.token", "acl/token/{token}"},
	{"acl.policies", "acl/policies"},
	{"acl.policy", "acl/policy/{policy}"},
	{"acl.policy.named", "acl/policy/name/p"},
	{"acl.roles", "acl/roles"},
	{"acl.role", "acl/role/{role}"},
	{"usage", "operator/usage"},
	{"agent.service", "agent/service/own"},
}

// write is one request. Each begins with the state that those before it have left.
type write struct{ name, request, body string }

// object keeps the fields of a registration, so that each write names only the one that it changes.
type object map[string]string

func (o object) with(key, value string) string {
	o[key] = value
	var fields []string
	for k, v := range o {
		fields = append(fields, fmt.Sprintf("%q:%s", k, v))
	}
	return "{" + strings.Join(fields, ",") + "}"
}

// wakeupWrites returns the writes that precede all watching, and those that are watched.
func wakeupWrites() (setup, writes []write) {
	const register, deregister, registerOwn = "PUT catalog/register", "PUT catalog/deregister", "PUT agent/service/register"
	node := object{"Node": `"a"`, "Address": `"192.0.2.1"`, "NodeMeta": `{"rack":"1"}`}
	web := object{"ID": `"web1"`, "Service": `"web"`, "Port": "80", "Tags": `["a"]`}
	own := object{"Name": `"own"`, "Port": "80", "Check": `{"TTL":"1h","Status":"passing"}`}
	on := func(node, fields string) string {
		return fmt.Sprintf(`{"Node":%q,"Address":"192.0.2.2","SkipNodeUpdate":true,%s}`, node, fields)
	}
	instance := func(key, value string) string { return on("a", `"Service":`+web.with(key, value)) }
	check := func(id, service, status, output string) string {
		return on("a", fmt.Sprintf(`"Check":{"Name":%q,"ServiceID":%q,"Status":%q,"Output":%q}`, id, service, status, output))
	}
	coordinate := func(node string, height int) string {
		return fmt.Sprintf(`{"Node":%q,"Coord":{"Vec":[0,0,0,0,0,0,0,0],"Error":1,"Height":%d}}`, node, height)
	}
	setup = []write{
		{"", register, node.with("Node", `"a"`)},
		{"", register, instance("Port", "80")},
		{"", register, check("web", "web1", "passing", "")},
		{"", register, check("disk", "", "passing", "")},
		{"", register, on("b", `"Service":{"Service":"db"},"Check":{"Name":"db","ServiceID":"db","Status":"passing"}`)},
		{"", registerOwn, own.with("Port", "80")},
		{"", "PUT kv/app/a", "1"},
		{"", "PUT kv/other", "1"},
		{"", "PUT coordinate/update", coordinate("a", 1)},
		{"session", "PUT session/create", `{"Node":"a","NodeChecks":["disk"],"LockDelay":"1ms"}`},
		{"query", "POST query", `{"Name":"q","Service":{"Service":"web"}}`},
		{"policy", "PUT acl/policy", `{"Name":"p"}`},
		{"role", "PUT acl/role", `{"Name":"r","Policies":[{"Name":"p"}]}`},
		{"token", "PUT acl/token", `{"Policies":[{"Name":"p"}],"Roles":[{"Name":"r"}]}`},
	}
	return setup, []write{
		{"instance-same", register, instance("Port", "80")},
		{"check-same", register, check("web", "web1", "passing", "")},
		{"instance-port", register, instance("Port", "81")},
		{"instance-port-back", register, instance("Port", "80")},
		{"instance-address", register, instance("Address", `"192.0.2.3"`)},
		{"instance-meta", register, instance("Meta", `{"v":"2"}`)},
		{"instance-weights", register, instance("Weights", `{"Passing":5,"Warning":1}`)},
		{"instance-tagged-address", register, instance("TaggedAddresses", `{"wan":{"Address":"192.0.2.4","Port":1}}`)},
		{"instance-tag-override", register, instance("EnableTagOverride", "true")},
		{"instance-tag-lost", register, instance("Tags", `["b"]`)},
		{"instance-tag-gained", register, instance("Tags", `["a","b"]`)},
		{"instance-second", register, on("b", `"Service":{"ID":"web2","Service":"web","Port":80,"Tags":["a"]}`)},
		{"instance-second-removed", deregister, `{"Node":"b","ServiceID":"web2"}`},
		{"instance-first", register, on("b", `"Service":{"Service":"new","Port":80}`)},
		{"instance-last-removed", deregister, `{"Node":"b","ServiceID":"new"}`},
		{"instance-of-other-port", register, on("b", `"Service":{"Service":"db","Port":1}`)},
		{"instance-beside", register, on("a", `"Service":{"Service":"cache"}`)},
		{"instance-beside-removed", deregister, `{"Node":"a","ServiceID":"cache"}`},
		{"instance-unknown-removed", deregister, `{"Node":"a","ServiceID":"none"}`},

		{"check-output", register, check("web", "web1", "passing", "fine")},
		{"check-warning", register, check("web", "web1", "warning", "")},
		{"check-critical", register, check("web", "web1", "critical", "")},
		{"check-passing", register, check("web", "web1", "passing", "")},
		{"check-added", register, check("web-2", "web1", "critical", "")},
		{"check-removed", deregister, `{"Node":"a","CheckID":"web-2"}`},
		{"node-check-output", register, check("disk", "", "passing", "fine")},
		{"node-check-added", register, check("load", "", "critical", "")},
		{"node-check-removed", deregister, `{"Node":"a","CheckID":"load"}`},

		{"node-same", register, node.with("Node", `"a"`)},
		{"node-address", register, node.with("Address", `"192.0.2.5"`)},
		{"node-tagged-address", register, node.with("TaggedAddresses", `{"wan":"192.0.2.6"}`)},
		{"node-meta-lost", register, node.with("NodeMeta", `{"rack":"2"}`)},
		{"node-meta-gained", register, node.with("NodeMeta", `{"rack":"1"}`)},
		{"node-added", register, `{"Node":"c","Address":"192.0.2.7"}`},
		{"node-empty-removed", deregister, `{"Node":"c"}`},

		{"own-same", registerOwn, own.with("Port", "80")},
		{"own-port", registerOwn, own.with("Port", "81")},
		{"own-address", registerOwn, own.with("Address", `"192.0.2.8"`)},
		{"own-meta", registerOwn, own.with("Meta", `{"v":"2"}`)},
		{"own-tags", registerOwn, own.with("Tags", `["a"]`)},
		{"own-ttl-pass", "PUT agent/check/pass/service:own", ""},
		{"own-ttl-fail", "PUT agent/check/fail/service:own", ""},
		{"own-maintenance", "PUT agent/service/maintenance/own?enable=true", ""},
		{"own-node-maintenance", "PUT agent/maintenance?enable=true", ""},
		{"own-removed", "PUT agent/service/deregister/own", ""},

		{"key-same", "PUT kv/app/a", "1"},
		{"key-value", "PUT kv/app/a", "2"},
		{"key-flags", "PUT kv/app/a?flags=1", "2"},
		{"key-cas-refused", "PUT kv/app/a?cas=1", "3"},
		{"key-sibling", "PUT kv/app/ab", "1"},
		{"key-sibling-removed", "DELETE kv/app/ab", ""},
		{"key-elsewhere", "PUT kv/other", "2"},
		{"key-unknown-removed", "DELETE kv/app/none", ""},
		{"key-new", "PUT kv/new/a", "1"},
		{"key-last-removed", "DELETE kv/new/a", ""},
		{"key-new-again", "PUT kv/new/a", "1"},
		{"tree-removed", "DELETE kv/new/?recurse", ""},
		{"key-acquired", "PUT kv/app/a?acquire={session}", "2"},
		{"key-released", "PUT kv/app/a?release={session}", "2"},
		{"key-acquired-again", "PUT kv/app/a?acquire={session}", "2"},

		{"txn-keys", "PUT txn", `[{"KV":{"Verb":"set","Key":"app/b","Value":"MQ=="}},{"KV":{"Verb":"delete","Key":"other"}}]`},
		{"txn-instance", "PUT txn", `[{"Service":{"Verb":"set","Node":"a","Service":` + web.with("Port", "82") + `}}]`},
		{"txn-check", "PUT txn", `[{"Check":{"Verb":"set","Check":{"Node":"a","CheckID":"web","Name":"web","ServiceID":"web1","Status":"warning"}}}]`},
		{"txn-node", "PUT txn", `[{"Node":{"Verb":"set","Node":{"Node":"a","Address":"192.0.2.9","Meta":{"rack":"1"}}}}]`},

		{"session-added", "PUT session/create", `{"Node":"b","NodeChecks":["db"],"TTL":"1h"}`},
		{"session-renewed", "PUT session/renew/{session-added}", ""},
		{"session-destroyed", "PUT session/destroy/{session-added}", ""},
		{"session-invalidated", register, check("disk", "", "critical", "")},

		{"event", "PUT event/fire/deploy", "1"},
		{"event-other", "PUT event/fire/other", "1"},
		{"coordinate", "PUT coordinate/update", coordinate("a", 2)},
		{"coordinate-other", "PUT coordinate/update", coordinate("b", 2)},

		{"query-changed", "PUT query/{query}", `{"Name":"q","Service":{"Service":"db"}}`},
		{"query-added", "POST query", `{"Name":"q2","Service":{"Service":"web"}}`},
		{"query-removed", "DELETE query/{query}", ""},

		{"token-added", "PUT acl/token", `{}`},
		{"token-changed", "PUT acl/token/{token}", `{"Description":"x","Policies":[{"Name":"p"}],"Roles":[{"Name":"r"}]}`},
		{"policy-added", "PUT acl/policy", `{"Name":"p2"}`},
		{"policy-changed", "PUT acl/policy/{policy}", `{"Name":"p","Rules":"operator = \"read\""}`},
		{"role-added", "PUT acl/role", `{"Name":"r2"}`},
		{"role-renamed", "PUT acl/role/{role}", `{"Name":"r3","Policies":[{"Name":"p"}]}`},
		{"policy-removed", "DELETE acl/policy/{policy}", ""},
		{"role-removed", "DELETE acl/role/{role}", ""},
		{"token-removed", "DELETE acl/token/{token}", ""},

		{"tree-parent-removed", "DELETE kv/ap?recurse", ""},
		{"instance-renamed", register, instance("Service", `"new"`)},
		{"node-removed", deregister, `{"Node":"a"}`},
	}
}
