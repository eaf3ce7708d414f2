package main

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// Answers as a Consul server gives them.
const (
	webPolicyID   = "77a2f169-b885-79f5-6b51-4df597082ba3"
	opsPolicyID   = "8e6a3c6d-0a76-60d4-2016-6f72a7681e45"
	roleID        = "5aeaea02-765d-0420-04cf-aba92e55ec2f"
	tokenID       = "b0000000-0000-4000-8000-000000000003"
	anonymousID   = "00000000-0000-0000-0000-000000000002"
	webPolicyJSON = `{"ID":"` + webPolicyID + `","Name":"web","Description":"writes web","Rules":"service \"web\" { policy = \"write\" }","Datacenters":["dc1"],"Hash":"sCEN","CreateIndex":12,"ModifyIndex":13}`
	policiesJSON  = `[{"ID":"` + webPolicyID + `","Name":"web","Description":"writes web","Datacenters":null,"Hash":"sCEN","CreateIndex":12,"ModifyIndex":12},` +
		`{"ID":"` + opsPolicyID + `","Name":"ops","Description":"","Datacenters":["dc2"],"Hash":"nSrk","CreateIndex":13,"ModifyIndex":13}]`
	roleJSON = `{"ID":"` + roleID + `","Name":"operators","Description":"on call","Policies":[{"ID":"` + opsPolicyID + `","Name":"ops"}],` +
		`"ServiceIdentities":[{"ServiceName":"api"}],"Hash":"tL2n","CreateIndex":20,"ModifyIndex":20}`
	tokenJSON = `{"AccessorID":"` + tokenID + `","SecretID":"a0000000-0000-4000-8000-000000000003","Description":"web-writer","Policies":[{"ID":"` + webPolicyID + `","Name":"web"}],` +
		`"ServiceIdentities":[{"ServiceName":"api","Datacenters":["dc1","dc2"]}],"NodeIdentities":[{"NodeName":"n1","Datacenter":"dc1"}],` +
		`"TemplatedPolicies":[{"TemplateID":"00000000-0000-0000-0000-000000000003","TemplateName":"builtin/service","TemplateVariables":{"name":"db"}}],` +
		`"Local":false,"CreateTime":"2026-12-17T06:36:10.226124146Z","Hash":"zVG9","CreateIndex":26,"ModifyIndex":27}`

	policyText = "ID:           " + webPolicyID + "\nName:         web\nDescription:  writes web\nDatacenters:  dc1\nRules:\nservice \"web\" { policy = \"write\" }\n"
	roleText   = "ID:           " + roleID + "\nName:         operators\nDescription:  on call\nPolicies:\n   " + opsPolicyID + " - ops\nService Identities:\n   api (Datacenters: all)\n"
	tokenText  = "AccessorID:       " + tokenID + "\nSecretID:         a0000000-0000-4000-8000-000000000003\nDescription:      web-writer\nLocal:            false\n" +
		"Create Time:      2026-12-17 06:36:10.226124146 +0000 UTC\nPolicies:\n   " + webPolicyID + " - web\nService Identities:\n   api (Datacenters: dc1, dc2)\n" +
		"Node Identities:\n   n1 (Datacenter: dc1)\nTemplated Policies:\n   builtin/service\n      Name: db\n      Datacenters: all\n"

	// What an update of the token sends when nothing changes, without its end.
	tokenKept = `"AccessorID":"` + tokenID + `","SecretID":"a0000000-0000-4000-8000-000000000003","Description":"web-writer","Local":false,"CreateTime":"2026-12-17T06:36:10.226124146Z"`
	services  = `"ServiceIdentities":[{"ServiceName":"api","Datacenters":["dc1","dc2"]}]`
	nodes     = `"NodeIdentities":[{"NodeName":"n1","Datacenter":"dc1"}]`
	templates = `"TemplatedPolicies":[{"TemplateID":"00000000-0000-0000-0000-000000000003","TemplateName":"builtin/service","TemplateVariables":{"name":"db"}}]`
	webLink   = `{"ID":"` + webPolicyID + `","Name":"web"}`
)

// aclCase is a command line with the agent's answers, the last request and what is printed.
type aclCase struct {
	name, args string
	answers    map[string]string
	asked      string // last request
	out        string // whole standard output
	err        string // part of standard error
	status     int
}

func runACL(t *testing.T, cases []aclCase) {
	for _, x := range cases {
		t.Run(x.name, func(t *testing.T) {
			a := newFakeAgent(t, x.answers)
			r := a.ask(t, append([]string{"acl"}, strings.Fields(x.args)...)...)
			if r.status != x.status || r.stdout != x.out || !strings.Contains(r.stderr, x.err) || x.err == "" && r.stderr != "" {
				t.Errorf("status %d, stderr %q\ngot:\n%s\nwant %d, %q:\n%s", r.status, r.stderr, r.stdout, x.status, x.err, x.out)
			}
			last := ""
			if asked := a.asked(); len(asked) > 0 {
				last = asked[len(asked)-1]
			}
			if last != x.asked {
				t.Errorf("asked %s\nwant  %s", last, x.asked)
			}
		})
	}
}

func TestACL_Policies(t *testing.T) {
	one, all := "/v1/acl/policy/"+webPolicyID, map[string]string{"GET /v1/acl/policies": policiesJSON}
	stored := map[string]string{"GET /v1/acl/policies": policiesJSON, "GET " + one: webPolicyJSON, "GET /v1/acl/policy/name/web": webPolicyJSON, "PUT " + one: webPolicyJSON, "DELETE " + one: "true"}
	runACL(t, []aclCase{
		{"create", "policy create -name web -description x -valid-datacenter dc1 -rules acl=1", map[string]string{"PUT /v1/acl/policy": webPolicyJSON},
			`PUT /v1/acl/policy {"Name":"web","Description":"x","Rules":"acl=1","Datacenters":["dc1"]}`, policyText, "", 0},
		{"create without a name", "policy create", nil, "", "", "give its -name", 1},
		{"create refused", "policy create -name web", map[string]string{"PUT /v1/acl/policy": `500|Invalid Policy: A Policy with Name "web" already exists`},
			`PUT /v1/acl/policy {"Name":"web","Description":""}`, "", `Error creating policy: Unexpected response code: 500 (Invalid Policy: A Policy with Name "web" already exists)`, 1},
		{"rules from a file that is not there", "policy create -name web -rules @/nowhere", nil, "", "", "open /nowhere", 1},
		{"read by name", "policy read -name web", stored, "GET /v1/acl/policy/name/web", policyText, "", 0},
		{"read a built-in one by name", "policy read -name builtin/global-read-only", map[string]string{"GET /v1/acl/policy/name/builtin/global-read-only": webPolicyJSON},
			"GET /v1/acl/policy/name/builtin/global-read-only", policyText, "", 0},
		{"read by the beginning of its ID", "policy read -id 77a2 -meta", stored, "GET " + one,
			strings.Replace(policyText, "Rules:", "Hash:         b0210d\nCreate Index: 12\nModify Index: 13\nRules:", 1), "", 0},
		{"an ID that nothing has", "policy read -id ff", all, "GET /v1/acl/policies", "", "no policy has an ID that begins with \"ff\"; `berth acl policy list` shows them", 1},
		{"read nothing", "policy read", nil, "", "", "give -id or -name", 1},
		{"rename", "policy update -id 77a2 -name web2", stored,
			`PUT ` + one + ` {"ID":"` + webPolicyID + `","Name":"web2","Description":"writes web","Rules":"service \"web\" { policy = \"write\" }","Datacenters":["dc1"]}`, policyText, "", 0},
		{"replace", "policy update -name web -no-merge -rules acl=1", stored,
			`PUT ` + one + ` {"ID":"` + webPolicyID + `","Name":"web","Description":"","Rules":"acl=1"}`, policyText, "", 0},
		{"delete by name", "policy delete -name web", stored, "DELETE " + one, "Policy \"" + webPolicyID + "\" deleted successfully\n", "", 0},
		{"delete, JSON", "policy delete -id " + webPolicyID + " -format=json", stored, "DELETE " + one, "true\n", "", 0},
		{"list", "policy list", all, "GET /v1/acl/policies",
			"web:\n   ID:           " + webPolicyID + "\n   Name:         web\n   Description:  writes web\n   Datacenters:  \n" +
				"ops:\n   ID:           " + opsPolicyID + "\n   Name:         ops\n   Description:  \n   Datacenters:  dc2\n", "", 0},
		{"unknown format", "policy list -format yaml", nil, "", "", "use pretty or json", 1},
		{"access control is off", "policy list", map[string]string{"GET /v1/acl/policies": "401|ACL support disabled"}, "GET /v1/acl/policies", "", "set acl.enabled: true", 1},
		{"error of a list", "policy list", nil, "GET /v1/acl/policies", "", "Error listing policies: Unexpected response code: 404", 1},
		{"no token", "policy list", map[string]string{"GET /v1/acl/policies": "403|Permission denied"}, "GET /v1/acl/policies", "", "Give one by -token", 1},
	})
}

func TestACL_Roles(t *testing.T) {
	one := "/v1/acl/role/" + roleID
	stored := map[string]string{"GET /v1/acl/policies": policiesJSON, "GET /v1/acl/roles": "[" + roleJSON + "]", "GET " + one: roleJSON,
		"GET /v1/acl/role/name/operators": roleJSON, "PUT " + one: roleJSON, "DELETE " + one: "true", "PUT /v1/acl/role": roleJSON}
	kept := `PUT ` + one + ` {"ID":"` + roleID + `","Name":"operators","Description":"on call",`
	runACL(t, []aclCase{
		{"create", "role create -name operators -policy-name ops -policy-id 77a2 -service-identity api:dc1,dc2 -node-identity n1:dc1 -templated-policy builtin/service -var name:db", stored,
			`PUT /v1/acl/role {"Name":"operators","Description":"","Policies":[{"Name":"ops"},{"ID":"` + webPolicyID + `"}],` + services + "," + nodes +
				`,"TemplatedPolicies":[{"TemplateName":"builtin/service","TemplateVariables":{"name":"db"}}]}`, roleText, "", 0},
		{"create without a name", "role create", nil, "", "", "give its -name", 1},
		{"a node without its datacenter", "role create -name x -node-identity n1", nil, "", "", "write it as NAME:DATACENTER", 1},
		{"a variable without its template", "role create -name x -var name:a", nil, "", "", "-var is for a templated policy", 1},
		{"an unknown variable", "role create -name x -templated-policy a -var nam:a", nil, "", "", "-var nam: templates have one variable, name", 1},
		{"read", "role read -name operators", stored, "GET /v1/acl/role/name/operators", roleText, "", 0},
		{"update adds", "role update -id 5aea -policy-name web -policy-name ops -description=new", stored,
			strings.Replace(kept, "on call", "new", 1) + `"Policies":[{"Name":"ops"},{"Name":"web"}],"ServiceIdentities":[{"ServiceName":"api"}]}`, roleText, "", 0},
		{"templates instead of the present ones", "role update -name operators -replace-templated-policy builtin/dns", stored,
			kept + `"Policies":[{"ID":"` + opsPolicyID + `","Name":"ops"}],"ServiceIdentities":[{"ServiceName":"api"}],"TemplatedPolicies":[{"TemplateName":"builtin/dns"}]}`, roleText, "", 0},
		{"update replaces", "role update -name operators -no-merge -service-identity web", stored,
			strings.Replace(kept, "on call", "", 1) + `"ServiceIdentities":[{"ServiceName":"web"}]}`, roleText, "", 0},
		{"delete", "role delete -id 5aea", stored, "DELETE " + one, "Role \"" + roleID + "\" deleted successfully\n", "", 0},
		{"list", "role list", stored, "GET /v1/acl/roles", "operators:\n   " + strings.ReplaceAll(strings.TrimSpace(roleText), "\n", "\n   ") + "\n", "", 0},
	})
}

func TestACL_Tokens(t *testing.T) {
	one := "/v1/acl/token/" + tokenID
	stored := map[string]string{"GET /v1/acl/tokens": "[" + tokenJSON + "," + strings.ReplaceAll(tokenJSON, tokenID, "c1") + "]", "GET /v1/acl/roles": "[" + roleJSON + "]",
		"GET " + one: tokenJSON, "GET /v1/acl/token/self": tokenJSON, "PUT " + one: tokenJSON, "PUT " + one + "/clone": tokenJSON, "DELETE " + one: "true", "PUT /v1/acl/token": tokenJSON,
		"GET /v1/acl/token/" + anonymousID: tokenJSON}
	runACL(t, []aclCase{
		{"create", "token create -description=x -policy-name web -role-id 5a -role-name r -local -expires-ttl 2h -accessor a -secret b", stored,
			`PUT /v1/acl/token {"AccessorID":"a","SecretID":"b","Description":"x","Local":true,"ExpirationTTL":"2h0m0s","Policies":[{"Name":"web"}],"Roles":[{"Name":"r"},{"ID":"` + roleID + `"}]}`, tokenText, "", 0},
		{"read", "token read -accessor-id b0 -meta", stored, "GET " + one,
			strings.Replace(tokenText, "Policies:", "Hash:             cd51bd\nCreate Index:     26\nModify Index:     27\nPolicies:", 1), "", 0},
		{"read by the old flag", "token read -id anonymous", stored, "GET /v1/acl/token/" + anonymousID, tokenText, "", 0},
		{"read one's own", "token read -self", stored, "GET /v1/acl/token/self", tokenText, "", 0},
		{"read none", "token read", nil, "", "", "give the token's -accessor-id", 1},
		{"the other lists stay", "token update -accessor-id b0 -policy-name ops", stored,
			"PUT " + one + " {" + tokenKept + `,"Policies":[{"Name":"ops"}],` + services + "," + nodes + "," + templates + "}", tokenText, "", 0},
		{"append", "token update -accessor-id b0 -append-policy-name ops -append-policy-name web -append-service-identity api -append-role-name r", stored,
			"PUT " + one + " {" + tokenKept + `,"Policies":[{"Name":"web"},{"Name":"ops"}],"Roles":[{"Name":"r"}],"ServiceIdentities":[{"ServiceName":"api"}],` + nodes + "," + templates + "}", tokenText, "", 0},
		{"the old way to append", "token update -id b0 -merge-policies -policy-name ops", stored,
			"PUT " + one + " {" + tokenKept + `,"Policies":[` + webLink + `,{"Name":"ops"}],` + services + "," + nodes + "," + templates + "}", tokenText, "", 0},
		{"replace all", "token update -accessor-id b0 -no-merge -description=x", stored,
			"PUT " + one + " {" + strings.Replace(tokenKept, "web-writer", "x", 1) + "}", tokenText, "", 0},
		{"clone", "token clone -accessor-id b0 -description copy", stored, "PUT " + one + `/clone {"Description":"copy"}`, tokenText, "", 0},
		{"delete", "token delete -accessor-id b0", stored, "DELETE " + one, "Token \"" + tokenID + "\" deleted successfully\n", "", 0},
		{"list", "token list", stored, "GET /v1/acl/tokens", tokenText + "\n" + strings.ReplaceAll(tokenText, tokenID, "c1"), "", 0},
	})
	stored["GET /v1/acl/tokens"] = "[" + tokenJSON + "," + strings.ReplaceAll(tokenJSON, tokenID, "b1") + "]"
	r := newFakeAgent(t, stored).ask(t, "acl", "token", "delete", "-accessor-id", "b")
	if r.status != 1 || !strings.Contains(r.stderr, `"b" matches 2 IDs; give more of the right one: `+tokenID+", b1") {
		t.Errorf("the beginning of two IDs: %+v", r)
	}
	stored["GET /v1/acl/tokens"] = "[" + tokenJSON + "]"
	testutil.Equal(t, newFakeAgent(t, stored).ask(t, "acl", "token", "read", "-accessor-id", "web-writer"), result{0, tokenText, ""})
}

func TestACL_TokenInFull(t *testing.T) {
	expanded := strings.TrimSuffix(tokenJSON, "}") + `,"ExpandedPolicies":[` + webPolicyJSON + `],"ExpandedRoles":[` + roleJSON +
		`],"NamespaceDefaultPolicyIDs":null,"AgentACLDefaultPolicy":"deny","AgentACLDownPolicy":"extend-cache","ResolvedByAgent":"n1"}`
	a := newFakeAgent(t, map[string]string{"GET /v1/acl/token/self": expanded})
	r := a.ask(t, "acl", "token", "read", "-self", "-expanded")
	testutil.Equal(t, r, result{0, tokenText + "\nRole Name: operators\n" + roleText + "\nPolicy Name: web\n" + policyText +
		"\nResolved By Agent: n1\nDefault Policy: deny\nDown Policy: extend-cache\n", ""})
	testutil.Equal(t, a.asked(), []string{"GET /v1/acl/token/self?expanded=true"})
	r = a.ask(t, "acl", "token", "read", "-self", "-format=json")
	if r.status != 0 || !strings.Contains(r.stdout, `"SecretID": "a0000000-0000-4000-8000-000000000003",`) || !strings.Contains(r.stdout, `"ModifyIndex": 27`) {
		t.Errorf("JSON: %+v", r)
	}
}

func TestACL_Agent(t *testing.T) {
	status := func(text string) map[string]string { return map[string]string{"GET /v1/acl/status": text} }
	replication := func(text string) map[string]string { return map[string]string{"GET /v1/acl/replication": text} }
	runACL(t, []aclCase{
		{"bootstrap", "bootstrap", map[string]string{"PUT /v1/acl/bootstrap": tokenJSON}, "PUT /v1/acl/bootstrap", tokenText, "", 0},
		{"bootstrap again", "bootstrap", map[string]string{"PUT /v1/acl/bootstrap": "403|Permission denied: ACL bootstrap no longer allowed (reset index: 11); on a server run: berth acl reset"},
			"PUT /v1/acl/bootstrap", "", "on a server run: berth acl reset", 1},
		{"agent token", "set-agent-token recovery abc", map[string]string{"PUT /v1/agent/token/agent_recovery": ""}, `PUT /v1/agent/token/agent_recovery {"Token":"abc"}`,
			"ACL token \"recovery\" set successfully\n", "", 0},
		{"agent token by its name in the API", "set-agent-token agent_recovery abc", map[string]string{"PUT /v1/agent/token/agent_recovery": ""}, `PUT /v1/agent/token/agent_recovery {"Token":"abc"}`,
			"ACL token \"agent_recovery\" set successfully\n", "", 0},
		{"the secret alone", "bootstrap -format=secret", map[string]string{"PUT /v1/acl/bootstrap": tokenJSON}, "PUT /v1/acl/bootstrap", "a0000000-0000-4000-8000-000000000003\n", "", 0},
		{"a policy has no secret", "policy read -name web -format=secret", nil, "", "", "use pretty or json", 1},
		{"unknown agent token", "set-agent-token dsn abc", nil, "", "", `Unknown token type "dsn": use one of agent,`, 1},
		{"agent token without its value", "set-agent-token dns", nil, "", "", "give KIND and TOKEN", 1},
		{"status", "status", status(`{"Mode":"deny","Wanted":{"n1":"deny"},"Bootstrapped":11,"Primary":"dc1"}`), "GET /v1/acl/status",
			"Access control:     deny: what no rule names is refused\nFirst token:        made\nPrimary datacenter: dc1\n", "", 0},
		{"status while servers differ", "status", status(`{"Mode":"allow","Wanted":{"n1":"deny","n2":"allow"},"Primary":"dc1"}`), "GET /v1/acl/status",
			"Access control:     allow: what no rule names is allowed\nFirst token:        missing; make it with `berth acl bootstrap`\nPrimary datacenter: dc1\n\n" +
				"Servers whose configuration has another mode:\n   n1: deny\n" +
				"The mode changes when all servers have the same one. Set the same acl.enabled, acl.default_policy and acl.dry_run\nin the configuration of each, then run `berth reload` there.\n", "", 0},
		{"status while nothing is copied", "status", map[string]string{"GET /v1/acl/status": `{"Mode":"deny","Bootstrapped":11,"Primary":"dc1"}`, "GET /v1/acl/replication": `{"Enabled":true}`}, "GET /v1/acl/status",
			"Access control:     deny: what no rule names is refused\nFirst token:        made\nPrimary datacenter: dc1; nothing is copied from there now, `berth acl adopt` says why\n", "", 0},
		{"adopt", "adopt -replace", map[string]string{"POST /v1/acl/adopt": "true"}, "POST /v1/acl/adopt",
			"This datacenter takes the policies, roles and tokens of the primary one as soon as that can be reached. `berth acl adopt` shows whether it has them.\n", "", 0},
		{"adopt in the primary datacenter", "adopt", replication(`{"Enabled":false}`), "GET /v1/acl/replication", "This datacenter copies nothing: it is the primary one, or access control is off.\n", "", 0},
		{"adopt when all is well", "adopt", replication(`{"Enabled":true,"Running":true,"SourceDatacenter":"dc1"}`), "GET /v1/acl/replication",
			"Nothing to do: this datacenter copies the policies, roles and tokens of dc1.\n", "", 0},
		{"adopt when all is well again", "adopt", replication(`{"Enabled":true,"Running":true,"SourceDatacenter":"dc1","LastErrorMessage":"run here: berth acl adopt -replace"}`), "GET /v1/acl/replication",
			"Nothing to do: this datacenter copies the policies, roles and tokens of dc1.\n", "", 0},
		{"adopt without the primary datacenter", "adopt", replication(`{"Enabled":true,"SourceDatacenter":"dc1","LastErrorMessage":"No path to datacenter"}`), "GET /v1/acl/replication",
			"The last try to copy from dc1 failed: No path to datacenter\n", "", 0},
		{"what adopt would do", "adopt", replication(`{"Enabled":true,"SourceDatacenter":"dc1","LastErrorMessage":"3 policies are unknown to dc1: berth acl adopt -replace"}`), "GET /v1/acl/replication",
			"The last try to copy from dc1 failed: 3 policies are unknown to dc1: berth acl adopt -replace\n\n" +
				"`berth acl adopt -replace` replaces the shared policies, roles and tokens of this datacenter by those of dc1.\n" +
				"What only this datacenter has is lost, and clients with such a token are refused. Local tokens stay, without lost policies.\n", "", 0},
	})
}

// Package flag stops at the first argument: what follows would be ignored, and a token would have other rights than asked for.
func TestACL_ArgumentTooMuch(t *testing.T) {
	runACL(t, []aclCase{
		{"description without quotes", "token create -description my app -policy-name web", nil, "", "", `unexpected argument "app"`, 1},
		{"flag without its -", "reset revoke", nil, "", "", `unexpected argument "revoke"`, 1},
	})
}

// Who is refused learns what helps.
func TestACL_Refused(t *testing.T) {
	answer := func(text string) map[string]string { return map[string]string{"GET /v1/acl/tokens": text} }
	runACL(t, []aclCase{
		{"off", "token list", answer("401|ACL support disabled"), "GET /v1/acl/tokens", "", "off, here or in the primary datacenter. To turn it on, set acl.enabled: true in the configuration of all servers", 1},
		{"unknown token", "token list -token x", answer("403|ACL not found"), "GET /v1/acl/tokens", "", "`berth acl reset`, on a server of the primary datacenter", 1},
		{"no right", "token list -token x", answer("403|Permission denied"), "GET /v1/acl/tokens", "", "(Permission denied)\n", 1},
	})
}

func TestACL_BootstrapWithASecret(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	testutil.NoError(t, os.WriteFile(file, []byte("s1\n"), 0o600))
	a := newFakeAgent(t, map[string]string{"PUT /v1/acl/bootstrap": tokenJSON})
	testutil.Equal(t, a.ask(t, "acl", "bootstrap", file), result{0, tokenText, ""})
	testutil.Equal(t, berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.URL}, "s2\n", "acl", "bootstrap", "-"), result{0, tokenText, ""})
	testutil.Equal(t, a.asked(), []string{`PUT /v1/acl/bootstrap {"BootstrapSecret":"s1"}`, `PUT /v1/acl/bootstrap {"BootstrapSecret":"s2"}`})
}

func TestACL_Templates(t *testing.T) {
	service := `{"TemplateName":"builtin/service","Schema":"{\"type\":\"object\",\"required\":[\"name\"]}","Template":"raw","Description":"for instances"}`
	dns := `{"TemplateName":"builtin/dns","Schema":"","Template":"raw","Description":"for DNS"}`
	preview := map[string]string{"POST /v1/acl/templated-policy/preview/builtin/service": webPolicyJSON, "POST /v1/acl/templated-policy/preview/builtin/dns": webPolicyJSON}
	hcl, both := filepath.Join(t.TempDir(), "t.hcl"), filepath.Join(t.TempDir(), "t.json")
	testutil.NoError(t, os.WriteFile(hcl, []byte("# one\nTemplatedPolicy \"builtin/service\" {\n  Name = \"api\"\n}\n"), 0o600))
	testutil.NoError(t, os.WriteFile(both, []byte(`{"TemplatedPolicy":{"builtin/service":[{"Name":"a"},{"Name":"b"}],"builtin/dns":{}}}`), 0o600))
	runACL(t, []aclCase{
		{"list", "templated-policy list", map[string]string{"GET /v1/acl/templated-policies": `{"builtin/service":` + service + `,"builtin/dns":` + dns + `}`},
			"GET /v1/acl/templated-policies", "builtin/dns\nbuiltin/service\n", "", 0},
		{"read", "templated-policy read -name builtin/service", map[string]string{"GET /v1/acl/templated-policy/name/builtin/service": service}, "GET /v1/acl/templated-policy/name/builtin/service",
			"Name:            builtin/service\nDescription:     for instances\nInput variables:\n   name\nExample usage:\n   berth acl token create -templated-policy builtin/service -var name:...\n", "", 0},
		{"read one without variables", "templated-policy read -name builtin/dns -meta", map[string]string{"GET /v1/acl/templated-policy/name/builtin/dns": dns}, "GET /v1/acl/templated-policy/name/builtin/dns",
			"Name:            builtin/dns\nDescription:     for DNS\nInput variables: None\nExample usage:\n   berth acl token create -templated-policy builtin/dns\nSchema:\n\nRaw Template:\nraw\n", "", 0},
		{"read none", "templated-policy read", nil, "", "", "give its -name", 1},
		{"preview", "templated-policy preview -name builtin/service -var name:api", preview, `POST /v1/acl/templated-policy/preview/builtin/service {"name":"api"}`, policyText, "", 0},
		{"preview of a file", "templated-policy preview -file " + hcl, preview, `POST /v1/acl/templated-policy/preview/builtin/service {"name":"api"}`, policyText, "", 0},
		{"preview of several", "templated-policy preview -file " + both, preview, "", "", "give one templated policy, by -name or by -file, not 3", 1},
		{"a file for a role", "role create -name x -templated-policy-file " + both, map[string]string{"PUT /v1/acl/role": roleJSON},
			`PUT /v1/acl/role {"Name":"x","Description":"","TemplatedPolicies":[{"TemplateName":"builtin/dns"},{"TemplateName":"builtin/service","TemplateVariables":{"name":"a"}},` +
				`{"TemplateName":"builtin/service","TemplateVariables":{"name":"b"}}]}`, roleText, "", 0},
	})
	testutil.NoError(t, os.WriteFile(hcl, []byte(`TemplatedPolicy "builtin/service" { Nam = "api" }`), 0o600))
	r := berthCommand(t, nil, "", "acl", "templated-policy", "preview", "-file", hcl)
	if r.status != 1 || !strings.Contains(r.stderr, `write TemplatedPolicy "builtin/service" { Name = "api" }`) {
		t.Errorf("a misspelt file: %+v", r)
	}
}

func TestACL_Explain(t *testing.T) {
	asked := `[{"Access":"write","Resource":"service","Segment":"web"}]`
	path := "POST /v1/internal/acl/authorize"
	runACL(t, []aclCase{
		{"allowed", "explain -accessor-id " + tokenID + " service:write web", map[string]string{path: `[{"Resource":"service","Access":"write","Segment":"web","Allow":true,"Policy":"web","Rule":"service \"web\" { policy = \"write\" }"}]`},
			path + "?accessor=" + tokenID + " " + asked, "allowed by policy \"web\": service \"web\" { policy = \"write\" }\n", "", 0},
		{"refused", "explain service:write web", map[string]string{path: `[{"Resource":"service","Access":"write","Segment":"web","Allow":false}]`},
			path + " " + asked, "refused by default: no rule of the token names it\n", "", 2},
		{"no name", "explain service:write", nil, "", "", "service:write is about a name", 1},
		{"a name too much", "explain acl:read web", nil, "", "", `acl has no names: leave "web" out`, 1},
		{"no level", "explain service web", nil, "", "", "RESOURCE:LEVEL", 1},
		{"error", "explain acl:read", map[string]string{path: "403|ACL not found"}, path + ` [{"Access":"read","Resource":"acl","Segment":""}]`, "", "ACL not found", 1},
	})
}

func TestACL_Report(t *testing.T) {
	seen := `[{"Accessor":"unknown:0a1b2c3d","Endpoint":"GET /v1/kv/","Resource":"key","Level":"read","Name":"a/b","Count":1,"First":1797494400,"Last":1797494400},
 {"Accessor":"` + tokenID + `","Endpoint":"GET /v1/health/service/","Resource":"service","Level":"read","Name":"*","Count":12,"First":1797494400,"Last":1797494460},
 {"Accessor":"` + anonymousID + `","Endpoint":"PUT /v1/acl/policy","Resource":"acl","Level":"write","Name":"","Count":2,"First":1797494400,"Last":1797494400}]`
	runACL(t, []aclCase{
		{"report", "report", map[string]string{"GET /v1/acl/seen": seen, "GET /v1/acl/tokens": "[" + tokenJSON + "]"}, "GET /v1/acl/tokens",
			"Token             Description  Endpoint                 Right         Name  Count  First                Last\n" +
				"anonymous         -            PUT /v1/acl/policy       acl:write     -     2      2026-12-17 08:00:00  2026-12-17 08:00:00\n" +
				"b0000000          web-writer   GET /v1/health/service/  service:read  *     12     2026-12-17 08:00:00  2026-12-17 08:01:00\n" +
				"unknown:0a1b2c3d  -            GET /v1/kv/              key:read      a/b   1      2026-12-17 08:00:00  2026-12-17 08:00:00\n", "", 0},
		{"nothing of late", "report -since 1h", map[string]string{"GET /v1/acl/seen": seen, "GET /v1/acl/status": `{"Mode":"dry-run"}`}, "GET /v1/acl/status", "",
			"Mode deny would have refused no request in the last 1h.", 0},
		{"nothing for minutes", "report -since 10m", map[string]string{"GET /v1/acl/seen": seen, "GET /v1/acl/status": `{"Mode":"dry-run"}`}, "GET /v1/acl/status", "",
			"in the last 10m.", 0},
		{"nothing to report", "report -accessor-id anonymous", map[string]string{"GET /v1/acl/seen?accessor=" + anonymousID: "[]", "GET /v1/acl/status": `{"Mode":"deny"}`}, "GET /v1/acl/status", "", "the mode is deny", 0},
		{"forget", "report -forget -accessor-id unknown:0a1b2c3d", map[string]string{"DELETE /v1/acl/seen": "true"}, "DELETE /v1/acl/seen?accessor=unknown%3A0a1b2c3d", "Notes deleted\n", "", 0},
	})
}

func TestACL_Propose(t *testing.T) {
	rules := `{"Rules":"service \"web\" { policy = \"write\" } # 12\n"}`
	printed := "service \"web\" { policy = \"write\" } # 12\n"
	token := "/v1/acl/token/" + tokenID
	other := strings.ReplaceAll(webPolicyJSON, webPolicyID, opsPolicyID)
	runACL(t, []aclCase{
		{"propose", "propose -accessor-id anonymous", map[string]string{"GET /v1/acl/propose": rules}, "GET /v1/acl/propose?accessor=" + anonymousID, printed, "", 0},
		{"for no token", "propose", nil, "", "", "give the token's -accessor-id", 1},
		{"apply for a secret that no token has", "propose -apply -accessor-id unknown:0a1b2c3d", nil, "", "", "no token has this secret", 1},
		{"apply nothing", "propose -apply -accessor-id " + tokenID, map[string]string{"GET /v1/acl/propose": `{"Rules":""}`}, "GET /v1/acl/propose?accessor=" + tokenID + "&policy=seen-b0000000", "", "Nothing noted", 1},
		{"apply to a new policy", "propose -apply -accessor-id " + tokenID,
			map[string]string{"GET /v1/acl/propose": rules, "GET " + token: tokenJSON, "PUT /v1/acl/policy": strings.Replace(other, `"web"`, `"seen-b0000000"`, 1), "PUT " + token: tokenJSON},
			"PUT " + token + " {" + tokenKept + `,"Policies":[` + webLink + `,{"ID":"` + opsPolicyID + `","Name":"seen-b0000000"}],` + services + "," + nodes + "," + templates + "}",
			printed, `Policy "seen-b0000000" has these rules now, and the token has the policy.`, 0},
		{"apply to a policy that the token has", "propose -apply -name web -accessor-id " + tokenID,
			map[string]string{"GET /v1/acl/propose": rules, "GET " + token: tokenJSON, "GET /v1/acl/policy/name/web": webPolicyJSON, "PUT /v1/acl/policy/" + webPolicyID: webPolicyJSON},
			"PUT /v1/acl/policy/" + webPolicyID + ` {"ID":"` + webPolicyID + `","Name":"web","Description":"writes web","Rules":"service \"web\" { policy = \"write\" } # 12\n","Datacenters":["dc1"]}`,
			printed, `Policy "web" has these rules now`, 0},
		{"apply to a token that is not there", "propose -apply -accessor-id " + tokenID,
			map[string]string{"GET /v1/acl/propose": rules, "GET " + token: "403|token does not exist: ACL not found"}, "GET " + token, printed, "token does not exist", 1},
	})
}

func TestACL_Reset(t *testing.T) {
	dir := t.TempDir()
	reset := func(args ...string) result {
		return berthCommand(t, []string{"BERTH_DATA_DIR=" + dir, "BERTH_HTTP_TOKEN=x"}, "", append([]string{"acl", "reset"}, args...)...)
	}
	if r := reset(); r.status != 1 || !strings.Contains(r.stderr, "no agent runs with data directory "+dir) {
		t.Errorf("without an agent: %+v", r)
	}
	a := &fakeAgent{answers: map[string]string{"POST /reset?revoke=true": tokenJSON, "POST /reset": "500|this agent is no server; run it on one of: a, b"}}
	listener, err := net.Listen("unix", filepath.Join(dir, "admin.sock"))
	testutil.NoError(t, err)
	server := &http.Server{Handler: a}
	go func() { _ = server.Serve(listener) }()
	defer server.Close()
	testutil.Equal(t, reset("-revoke"), result{0, tokenText, ""})
	testutil.Equal(t, reset(), result{1, "", "Error making a new token: this agent is no server; run it on one of: a, b\n"})
	testutil.Equal(t, berthCommand(t, nil, "", "acl", "reset", "-revoke", "-data-dir", dir), result{0, tokenText, ""})
}
