package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/failover"
	"berth/internal/testkit/testutil"
)

func (a *liveAgent) ip() string { return strings.TrimSuffix(a.addr, ":18500") }

// says checks a command's status and output, in which any white space counts as one blank.
func (a *liveAgent) says(command string, status int, text string) error {
	r := a.run(strings.Fields(command)...)
	got := strings.Join(strings.Fields(r.stdout+r.stderr), " ")
	if r.status != status || !strings.Contains(got, text) {
		return fmt.Errorf("berth %s: status %d, %q; want %d, %q", command, r.status, got, status, text)
	}
	return nil
}

func (a *liveAgent) soonSays(command string, status int, text string) {
	a.t.Helper()
	testutil.Eventually(a.t, time.Minute, 20*time.Millisecond, func() error { return a.says(command, status, text) })
}

func (a *liveAgent) addExternal(service, address string) {
	a.t.Helper()
	body := map[string]any{"Node": "at-" + address, "Address": address, "Service": map[string]any{"Service": service}}
	testutil.NoError(a.t, a.client().Put(a.t.Context(), "/v1/catalog/register", nil, body, nil))
}

func federateWith(a *liveAgent, args ...string) *liveAgent {
	other := startLiveWith(a.t, a.token, append(args, "-dev", "-datacenter", "dc2", "-node", "far")...)
	a.want("join", "-wan", other.ip()+":18302")
	a.soonSays("catalog services -datacenter dc2", 0, "consul")
	return other
}

func TestFailover_Command(t *testing.T) {
	t.Parallel()
	server := startLive(t)
	testutil.NoError(t, server.says("failover web dc2", 1, "berth join -wan"))
	far := federateWith(server)
	far.addExternal("web", "127.0.2.1")
	far.addExternal("raw_name", "127.0.2.1")
	server.addExternal("shop-8080", "127.0.1.1")
	a := startLiveWith(t, "", "-node", "c1", "-data-dir", t.TempDir(), "-retry-join", server.ip()+":18301")
	a.soonSays("failover -stale", 0, "No failovers")
	for _, step := range []struct {
		args   string
		status int
		text   string
	}{
		{"web", 1, "name a service and a datacenter"},
		{"web cd2", 1, "did you mean dc2?"},
		{"web frankfurt", 1, "use one of dc2"},
		{"web dc2,dc3", 1, "without commas"},
		{"web DC1", 1, "is this datacenter"},
		{"web dc2 DC2", 1, "twice"},
		{"Consul dc2", 1, "cannot fail over"},
		{"a/b dc2", 1, "Invalid service name"},
		{strings.Repeat("a", 64) + " dc2", 1, "use up to 63 letters"},
		{"-remove " + strings.Repeat("ü", 63), 0, "has no failover"},
		{".. dc2", 1, "no service name"},
		{"web.service.dc1.consul dc2", 1, "without a tag or a datacenter"},
		{"-remove web dc2", 1, "takes one service"},
		{"-format=json", 0, "[]"},
		{"WEB.service.consul. DC2", 0, "web fails over to dc2 (1 healthy)"},
		{"web dc2", 0, "leads to dc2 now"},
		{"my_app dc2", 0, "Warning: dc2 has no healthy instance of my-app"},
		{"my_app dc2", 0, "`berth failover -remove my-app` undoes this"},
		{"raw_name dc2", 0, "raw_name fails over to dc2 (1 healthy)"},
		{"", 0, "web dc1 (0 healthy) dc2 (1 healthy) dc2"},
		{"shop dc2", 0, "did you mean shop-8080?"},
		{"shop -remove", 0, "no longer"},
		{"my_app -remove", 0, "no longer"},
		{"-remove my-app", 0, "has no failover"},
	} {
		testutil.NoError(t, a.says("failover "+step.args, step.status, step.text))
	}
	a.soonSays("doctor", 2, "web has failed over to dc2")
	a.soonSays("explain web", 0, "Failed over to dc2")
	a.soonSays("explain raw_name", 0, "Failed over to dc2")
	server.addExternal("web", "127.0.1.1")
	a.soonSays("failover -stale -format=json", 0, `"LeadsTo": "dc1"`)
	testutil.NoError(t, server.stop())
	testutil.NoError(t, a.says("failover", 0, "web dc1 (1 healthy)"))
	testutil.NoError(t, far.stop())
	a.soonSays("failover", 0, "raw_name dc1 (0 healthy) dc2 (unknown) dc2") // DNS has its last instances
}

const failoverRoot = "10000000-0000-4000-8000-000000000001"

var failoverACL = []string{
	"-encrypt", "MDEyMzQ1Njc4OTAxMjM0NQ==",
	"-config", `acl: {enabled: true, default_policy: deny, tokens: {initial_management: ` + failoverRoot + `}}`,
}

// withRules returns the agent as a user sees it whose token has these rules.
func (a *liveAgent) withRules(name, rules string) *liveAgent {
	a.want("acl", "policy", "create", "-name", name, "-rules", rules)
	secret := a.want("acl", "token", "create", "-policy-name", name, "-format=secret")
	return &liveAgent{t: a.t, addr: a.addr, token: strings.TrimSpace(secret)}
}

func TestFailover_Permissions(t *testing.T) {
	a := startLiveWith(t, failoverRoot, append(failoverACL, "-dev")...)
	federateWith(a, failoverACL...)
	writer := a.withRules("writer", `service "web" { policy = "write" }`)
	reader := a.withRules("reader", `service "web" { policy = "read" }`)
	queries := a.withRules("queries", `query_prefix "" { policy = "write" }`)
	testutil.NoError(t, writer.says("failover Web.service.consul dc2", 0, "fails over"))
	testutil.NoError(t, writer.says("failover db dc2", 1, "service:write"))
	testutil.NoError(t, reader.says("failover -remove web", 1, "service:write"))
	testutil.NoError(t, queries.says("failover -format=json", 0, "[]"))
	for _, blind := range []*liveAgent{queries, {t: t, addr: a.addr}} {
		testutil.NoError(t, blind.says("failover", 0, "No failovers are visible"))
	}

	stored := failover.Query("web", nil)
	for _, r := range [][4]string{
		{"PUT", "/" + stored.ID, "mine", "reserved"},
		{"DELETE", "/" + stored.ID, "", "reserved"},
		{"GET", "/" + stored.ID, "", "not found"},
		{"GET", "/" + stored.ID + "/explain", "", "not found"},
	} {
		body := berth.PreparedQuery{Name: r[2], Service: stored.Service}
		err := queries.client().Call(t.Context(), r[0], "/v1/query"+r[1], nil, body, nil)
		if !strings.Contains(fmt.Sprint(err), r[3]) {
			t.Errorf("%q: %v", r, err)
		}
	}
	own := berth.PreparedQuery{Name: failover.Prefix + "web", Service: stored.Service}
	testutil.NoError(t, queries.client().Call(t.Context(), "POST", "/v1/query", nil, own, nil))
	var listed []berth.PreparedQuery
	testutil.NoError(t, queries.client().Get(t.Context(), "/v1/query", nil, &listed))
	testutil.Equal(t, len(listed), 1)
	testutil.NoError(t, reader.says("failover", 0, "web dc1"))
}

func TestFailover_DrainSaysWhereTheNameGoes(t *testing.T) {
	a := startLiveWith(t, "", "-dev", "-dns-port", "18600")
	federateWith(a).addExternal("web", "127.0.2.1")
	a.want("services", "register", "-name", "web", "-id", "main", "-address", "127.0.1.1")
	a.want("services", "register", "-name", "web", "-id", "spare", "-address", "127.0.1.2", "-meta", "dns_backup=true")
	a.want("failover", "web", "dc2")
	a.soonSays("instances spare", 0, "backup")
	testutil.NoError(t, a.says("drain -wait main", 0, "web will lead to its backups"))
	a.soonSays("resolve -dns-addr "+a.ip()+":18600 web.service.consul", 0, "127.0.1.2")
	testutil.NoError(t, a.says("drain -wait -yes spare", 0, "web will fail over to dc2"))
	a.soonSays("resolve -dns-addr "+a.ip()+":18600 web.service.consul", 0, "127.0.2.1")
}

func TestFailover_WithoutAValidToken(t *testing.T) {
	t.Parallel()
	a := startLiveWith(t, failoverRoot, append(failoverACL, "-dev", "-dns-port", "18600")...)
	federateWith(a, failoverACL...).addExternal("web", "127.0.2.1")
	a.want("failover", "web", "dc2")
	dns := "-dns-addr " + a.ip() + ":18600 "
	a.soonSays("resolve "+dns+"web.service.consul", 0, "127.0.2.1")

	// wait is about this datacenter, also when it has only DNS to go by.
	anonymous := &liveAgent{t: t, addr: a.addr}
	for _, name := range []string{"web", "web.service.consul"} {
		testutil.NoError(t, anonymous.says("wait -timeout 300ms "+dns+name, 1, ""))
	}
	testutil.NoError(t, anonymous.says("wait "+dns+"web.service.dc2.consul", 0, "127.0.2.1"))

	// The datacenters share no tokens.
	reader := a.withRules("dns", `node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }`)
	a.want("acl", "set-agent-token", "dns", reader.token)
	a.soonSays("doctor", 2, "dc2 does not know this agent's token for DNS")
}
