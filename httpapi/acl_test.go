package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/agent"
	"berth/httpapi"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

const managementSecret = "a0000000-0000-4000-8000-000000000001"

// guarded is a cluster of a server and a client agent with access control, each with its API.
type guarded struct {
	t *testing.T
	*testcluster.Cluster
	apis map[string]*httptest.Server // by node

	forwarded atomic.Int64 // requests of the API that have come in on a server port
}

// newGuarded starts a cluster in a mode and makes the first management token.
func newGuarded(t *testing.T, mode string, change ...func(*httpapi.Config)) *guarded {
	t.Helper()
	g := &guarded{t: t, apis: map[string]*httptest.Server{}}
	var mu sync.Mutex // guards g.apis
	g.Cluster = testcluster.New(t, testcluster.Options{
		RealTime: true, Servers: 1, Clients: 1, Key: "MDEyMzQ1Njc4OTAxMjM0NQ==",
		Configure: func(_ int, c *store.Config) { c.ACL.Mode, c.HoldTimeout = mode, time.Second },
		Handler: func(n *testcluster.Node) http.Handler {
			local, err := agent.New(agent.Config{Logger: testutil.Logger(t), Node: n.Name, NodeID: n.ID(), Datacenter: "dc1", Address: n.IP, Catalog: n.Store})
			testutil.NoError(t, err)
			cfg := httpapi.Config{Logger: testutil.Logger(t), Store: n.Store, Agent: local, AllowedHosts: []string{"example.com"},
				Self: httpapi.Self{NodeName: n.Name, NodeID: n.ID(), Datacenter: "dc1", PrimaryDatacenter: "dc1", Server: n.Name == "n0"}}
			cfg.ReadIndex = n.ReadIndex
			if n.Name != "n0" { // which has no Docker
				cfg.Explainer = explainer{}
			}
			for _, f := range change {
				f(&cfg)
			}
			api, err := httpapi.New(cfg)
			testutil.NoError(t, err)
			testutil.Start(t, local.Run)
			web := httptest.NewServer(noting(api.Handler()))
			t.Cleanup(web.Close)
			mu.Lock()
			defer mu.Unlock()
			g.apis[n.Name] = web
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				g.forwarded.Add(1)
				api.InternalHandler().ServeHTTP(w, r)
			})
		},
	})
	g.WaitLeader(10 * time.Second)
	if len(change) == 0 {
		g.want("n0", "", "PUT", "/v1/acl/bootstrap", `{"BootstrapSecret":"`+managementSecret+`"}`, 200, "")
	} else { // the API may refuse writes
		_, err := g.Nodes[0].Store.ACLBootstrap(t.Context(), managementSecret)
		testutil.NoError(t, err)
	}
	g.awaitFirstWrites()
	return g
}

// awaitFirstWrites waits for what a new leader writes by itself, which would end a test's blocking queries: the ACL
// mode, and only after that the members' checks and its own service.
func (g *guarded) awaitFirstWrites() {
	g.t.Helper()
	g.awaitText("/v1/health/service/consul", berth.NodeHealthCheckID)
	g.awaitText("/v1/health/node/n1", berth.NodeHealthCheckID)
}

// awaitText waits until the state of both agents has text in the response for path.
func (g *guarded) awaitText(path, text string) {
	g.t.Helper()
	testutil.Eventually(g.t, 10*time.Second, 10*time.Millisecond, func() error {
		for _, node := range []string{"n0", "n1"} {
			if got := g.ask(node, managementSecret, "GET", path+"?stale", ""); !strings.Contains(got.body, text) {
				return fmt.Errorf("%s at %s lacks %q: %v", path, node, text, got)
			}
		}
		return nil
	})
}

// answer of the API.
type answer struct {
	status   int
	body     string
	filtered bool // the client is told that something is missing
	index    string
	deny     []string // what mode deny would refuse
}

func (a answer) String() string {
	return fmt.Sprintf("%d %.300q filtered=%v", a.status, a.body, a.filtered)
}

func (g *guarded) ask(node, secret, method, path, body string) answer {
	g.t.Helper()
	a, err := g.try(g.t.Context(), node, secret, method, path, body)
	testutil.NoError(g.t, err)
	return a
}

func (g *guarded) try(ctx context.Context, node, secret, method, path, body string) (answer, error) {
	r, err := http.NewRequestWithContext(ctx, method, g.apis[node].URL+path, strings.NewReader(body))
	if err != nil {
		return answer{}, err
	}
	if secret != "" {
		r.Header.Set("X-Consul-Token", secret)
	}
	w, err := http.DefaultClient.Do(r)
	if err != nil {
		return answer{}, err
	}
	defer w.Body.Close()
	b, err := io.ReadAll(w.Body)
	return answer{w.StatusCode, strings.TrimSpace(string(b)), w.Header.Get("X-Consul-Results-Filtered-By-Acls") == "true",
		w.Header.Get("X-Consul-Index"), w.Header["X-Berth-Would-Deny"]}, err
}

func (g *guarded) want(node, secret, method, path, body string, status int, text string) answer {
	g.t.Helper()
	a := g.ask(node, secret, method, path, body)
	if a.status != status || !strings.Contains(a.body, text) {
		g.t.Fatalf("%s %s at %s: got %v, want %d with %q", method, path, node, a, status, text)
	}
	return a
}

// token makes a token with rules of its own and returns its secret and its accessor.
func (g *guarded) token(rules string) (secret, accessor string) {
	g.t.Helper()
	name := "p-" + berth.NewUUID()
	body, _ := json.Marshal(map[string]string{"Name": name, "Rules": rules})
	g.want("n0", managementSecret, "PUT", "/v1/acl/policy", string(body), 200, name)
	a := g.want("n0", managementSecret, "PUT", "/v1/acl/token", `{"Policies":[{"Name":"`+name+`"}]}`, 200, name)
	var t struct{ SecretID, AccessorID string }
	testutil.NoError(g.t, json.Unmarshal([]byte(a.body), &t))
	return t.SecretID, t.AccessorID
}

// refusals are endpoints that refuse a token without the right that the rules give. NODE is the node that is asked, SESSION a session.
var refusals = []struct{ method, path, body, rules string }{
	{"GET", "/v1/agent/self", "", `agent "NODE" { policy = "read" }`},
	{"GET", "/v1/agent/metrics", "", `agent "NODE" { policy = "read" }`},
	{"GET", "/v1/agent/explain", "", `agent "NODE" { policy = "read" }`},
	{"GET", "/v1/agent/resolve?name=a", "", `agent "NODE" { policy = "read" }`},
	{"GET", "/v1/agent/monitor", "", `agent "NODE" { policy = "read" }`},
	{"GET", "/v1/agent/host", "", `operator = "read"`},
	{"PUT", "/v1/agent/notify/test", "", `agent "NODE" { policy = "write" }`},
	{"PUT", "/v1/agent/reload", "", `agent "NODE" { policy = "write" }`},
	{"PUT", "/v1/agent/join/127.0.0.9", "", `agent "NODE" { policy = "write" }`},
	{"PUT", "/v1/agent/token/dns", `{"Token":"x"}`, `agent "NODE" { policy = "write" }`},
	{"PUT", "/v1/agent/force-leave/none", "", `operator = "write"`},
	{"PUT", "/v1/agent/maintenance?enable=false", "", `node "NODE" { policy = "write" }`},
	{"PUT", "/v1/agent/service/register", `{"Name":"own","Port":1}`, `service "own" { policy = "write" }`},
	{"GET", "/v1/agent/service/local", "", `service "local" { policy = "read" }`},
	{"GET", "/v1/agent/health/service/id/local", "", `service "local" { policy = "read" }`},
	{"GET", "/v1/agent/health/service/name/local", "", `service "local" { policy = "read" }`},
	{"PUT", "/v1/agent/service/maintenance/local?enable=false", "", `service "local" { policy = "write" }`},
	{"PUT", "/v1/agent/check/register", `{"Name":"c","TTL":"1h"}`, `node "NODE" { policy = "write" }`},
	{"PUT", "/v1/agent/check/register", `{"Name":"d","TTL":"1h","ServiceID":"local"}`, `service "local" { policy = "write" }`},
	{"PUT", "/v1/agent/check/register", `{"Name":"e","ServiceID":"local","AliasNode":"ext","AliasService":"db"}`, `service "local" { policy = "write" } service "db" { policy = "read" }`},
	{"PUT", "/v1/agent/check/pass/ttl", "", `service "local" { policy = "write" }`},
	{"PUT", "/v1/agent/check/warn/ttl", "", `service "local" { policy = "write" }`},
	{"PUT", "/v1/agent/check/fail/ttl", "", `service "local" { policy = "write" }`},
	{"PUT", "/v1/agent/check/update/ttl", `{"Status":"passing"}`, `service "local" { policy = "write" }`},
	{"PUT", "/v1/catalog/register", `{"Node":"new","Address":"10.0.0.2"}`, `node "new" { policy = "write" }`},
	{"PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","Service":{"Service":"web","Port":2}}`, `service "web" { policy = "write" }`},
	{"PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","Service":{"ID":"db","Service":"web"}}`, `service "web" { policy = "write" } service "db" { policy = "write" }`},
	{"PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.9"}`, `node "ext" { policy = "write" }`},
	{"PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","Check":{"Name":"alive","ServiceID":"web","Status":"passing"}}`, `service "web" { policy = "write" }`},
	{"PUT", "/v1/catalog/deregister", `{"Node":"ext","CheckID":"alive"}`, `service "web" { policy = "write" }`},
	{"PUT", "/v1/catalog/deregister", `{"Node":"ext","ServiceID":"old"}`, `service "old" { policy = "write" }`},
	{"PUT", "/v1/catalog/deregister", `{"Node":"gone"}`, `node "gone" { policy = "write" }`},
	{"GET", "/v1/kv/app/a", "", `key "app/a" { policy = "read" }`},
	{"PUT", "/v1/kv/app/b", "v", `key "app/b" { policy = "write" }`},
	{"DELETE", "/v1/kv/app/b", "", `key_prefix "app/" { policy = "write" }`},
	{"DELETE", "/v1/kv/old/?recurse", "", `key_prefix "old/" { policy = "write" }`},
	{"PUT", "/v1/session/create", `{"Node":"n0","Checks":[]}`, `session "n0" { policy = "write" }`},
	{"PUT", "/v1/session/renew/SESSION", "", `session "n0" { policy = "write" }`},
	{"PUT", "/v1/event/fire/deploy", "", `event "deploy" { policy = "write" }`},
	{"POST", "/v1/query", `{"Name":"new","Service":{"Service":"web"}}`, `query "new" { policy = "write" }`},
	{"POST", "/v1/query", `{"Template":{"Type":"name_prefix_match"},"Service":{"Service":"web"}}`, `query_prefix "" { policy = "write" }`},
	{"GET", "/v1/query/q", "", `query "q" { policy = "read" }`},
	{"GET", "/v1/query/q/explain", "", `query "q" { policy = "read" }`},
	{"PUT", "/v1/coordinate/update", `{"Node":"ext","Coord":{"Vec":[0,0,0,0,0,0,0,0],"Error":1,"Height":1e-05}}`, `node "ext" { policy = "write" }`},
	{"GET", "/v1/operator/raft/configuration", "", `operator = "read"`},
	{"GET", "/v1/operator/autopilot/configuration", "", `operator = "read"`},
	{"GET", "/v1/operator/autopilot/state", "", `operator = "read"`},
	{"GET", "/v1/operator/backup", "", `operator = "read"`},
	{"GET", "/v1/operator/usage", "", `operator = "read"`},
	{"PUT", "/v1/operator/autopilot/configuration", `{"CleanupDeadServers":true}`, `operator = "write"`},
	{"GET", "/v1/operator/keyring", "", `keyring = "read"`},
	{"GET", "/v1/snapshot", "", `acl = "write"`},
	{"GET", "/v1/acl/policies", "", `acl = "read"`},
	{"GET", "/v1/acl/roles", "", `acl = "read"`},
	{"GET", "/v1/acl/tokens", "", `acl = "read"`},
	{"GET", "/v1/acl/seen", "", `acl = "read"`},
	{"GET", "/v1/acl/templated-policies", "", `acl = "read"`},
	{"PUT", "/v1/acl/policy", `{"Name":"NODE"}`, `acl = "write"`},
	{"PUT", "/v1/acl/role", `{"Name":"NODE"}`, `acl = "write"`},
	{"PUT", "/v1/acl/token", `{}`, `acl = "write"`},
}

// filters are endpoints that leave out what the token may not read. The answer has the text only with the rules.
var filters = []struct{ path, text, rules string }{
	{"/v1/agent/members", `"n0"`, `node "n0" { policy = "read" }`},
	{"/v1/agent/services", `"local"`, `service "local" { policy = "read" }`},
	{"/v1/agent/checks", `"ttl"`, `service "local" { policy = "read" }`},
	{"/v1/catalog/nodes", `"ext"`, `node "ext" { policy = "read" }`},
	{"/v1/catalog/services", `"web"`, `service "web" { policy = "read" }`},
	{"/v1/catalog/service/web", `"web"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
	{"/v1/catalog/node/ext", `"web"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
	{"/v1/catalog/node-services/ext", `"web"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
	{"/v1/agent/urls", `"web"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
	{"/v1/agent/reach/web", `"ext"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
	{"/v1/health/service/web", `"web"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
	{"/v1/health/checks/web", `"up"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
	{"/v1/health/node/ext", `"up"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
	{"/v1/health/state/any", `"up"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
	{"/v1/kv/app/?recurse", `"app/a"`, `key "app/a" { policy = "read" }`},
	{"/v1/kv/app/?keys", `"app/a"`, `key "app/a" { policy = "read" }`},
	{"/v1/session/list", `"n0"`, `session "n0" { policy = "read" }`},
	{"/v1/session/node/n0", `"n0"`, `session "n0" { policy = "read" }`},
	{"/v1/session/info/SESSION", `"n0"`, `session "n0" { policy = "read" }`},
	{"/v1/event/list", `"seen"`, `event "seen" { policy = "read" }`},
	{"/v1/query", `"q"`, `query "q" { policy = "read" }`},
	{"/v1/query/q/execute", `"ext"`, `service "web" { policy = "read" } node "ext" { policy = "read" }`},
}

// furnish makes what the requests above are about, and returns a session.
func (g *guarded) furnish() (session string) {
	g.t.Helper()
	for _, r := range [][3]string{
		{"PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","Service":{"Service":"web","Port":1},"Check":{"Name":"up","Status":"passing","ServiceID":"web"}}`},
		{"PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","Service":{"Service":"db"}}`},
		{"PUT", "/v1/kv/app/a", "v"}, {"POST", "/v1/query", `{"Name":"q","Service":{"Service":"web"}}`},
	} {
		g.want("n0", managementSecret, r[0], r[1], r[2], 200, "")
	}
	for node := range g.apis {
		g.want(node, managementSecret, "PUT", "/v1/agent/service/register", `{"Name":"local","Check":{"CheckID":"ttl","TTL":"1h","Status":"passing"}}`, 200, "")
		g.want(node, managementSecret, "PUT", "/v1/event/fire/seen", "", 200, "")
		g.awaitText("/v1/health/node/"+node, `"ttl"`)
	}
	var made struct{ ID string }
	a := g.want("n0", managementSecret, "PUT", "/v1/session/create", `{"Node":"n0","Checks":[]}`, 200, "")
	testutil.NoError(g.t, json.Unmarshal([]byte(a.body), &made))
	return made.ID
}

// Each endpoint asks for its right, wherever it is asked.
func TestACL_EachEndpointNeedsItsRight(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	session := g.furnish()
	nothing, _ := g.token("")
	for _, node := range []string{"n0", "n1"} {
		fill := strings.NewReplacer("NODE", node, "SESSION", session)
		for _, r := range refusals {
			path, body := fill.Replace(r.path), fill.Replace(r.body)
			if r.method != "GET" {
				g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"Node":"gone","Address":"10.0.0.3"}`, 200, "")
				g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","Service":{"Service":"old"},"Check":{"Name":"alive","ServiceID":"web","Status":"passing"}}`, 200, "")
				g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","Service":{"Service":"db"}}`, 200, "")
			}
			g.want(node, "", r.method, path, body, 403, "Permission denied: anonymous token lacks permission")
			g.want(node, nothing, r.method, path, body, 403, "Permission denied: token with AccessorID")
			g.want(node, berth.NewUUID(), r.method, path, body, 403, "ACL not found")
			if path == "/v1/agent/monitor" {
				continue // it would never end
			}
			secret, _ := g.token(fill.Replace(r.rules))
			if a := g.ask(node, secret, r.method, path, body); a.status == 403 {
				t.Errorf("%s %s at %s with %s: %v", r.method, path, node, r.rules, a)
			}
		}
		for _, r := range filters {
			path := fill.Replace(r.path)
			secret, _ := g.token(r.rules)
			testutil.Eventually(t, 5*time.Second, 10*time.Millisecond, func() error { // events and services arrive a moment later
				if a := g.ask(node, secret, "GET", path, ""); a.status != 200 || !strings.Contains(a.body, r.text) {
					return fmt.Errorf("%s at %s with %s: %v, want %s", path, node, r.rules, a, r.text)
				}
				return nil
			})
			if a := g.ask(node, "", "GET", path, ""); a.status == 403 || strings.Contains(a.body, r.text) || a.filtered {
				t.Errorf("%s at %s without a token: %v", path, node, a)
			}
			if a := g.ask(node, nothing, "GET", path, ""); a.status == 403 || strings.Contains(a.body, r.text) || !a.filtered {
				t.Errorf("%s at %s with a token without rights: %v", path, node, a)
			}
			g.want(node, berth.NewUUID(), "GET", path, "", 403, "ACL not found")
		}
	}
}

// Reads that wait follow their token: they end when it is gone, and answer when it may see more.
func TestACL_WaitingReadsFollowTheirToken(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	g.furnish()
	for _, node := range []string{"n0", "n1"} {
		for _, path := range []string{"/v1/health/service/web", "/v1/catalog/services", "/v1/kv/app/a", "/v1/kv/app/?recurse"} {
			secret, accessor := g.token(`service_prefix "" { policy = "read" } node_prefix "" { policy = "read" } key_prefix "" { policy = "read" }`)
			first := g.want(node, secret, "GET", path, "", 200, "")
			ended := g.wait(node, secret, path, first.index)
			g.want("n0", managementSecret, "DELETE", "/v1/acl/token/"+accessor, "", 200, "true")
			if a := <-ended; a.status != 403 || !strings.Contains(a.body, "ACL not found") {
				t.Errorf("%s at %s, whose token was deleted: %v", path, node, a)
			}
		}
		secret, accessor := g.token(`node_prefix "" { policy = "read" }`)
		first := g.want(node, secret, "GET", "/v1/health/service/web", "", 200, "[]")
		ended := g.wait(node, secret, "/v1/health/service/web", first.index)
		g.want("n0", managementSecret, "PUT", "/v1/acl/token/"+accessor, `{"ServiceIdentities":[{"ServiceName":"web"}]}`, 200, "")
		a := <-ended
		if a.status != 200 || !strings.Contains(a.body, `"web"`) || a.index == first.index {
			t.Errorf("health at %s, whose token got more rights: %v with index %s after %s", node, a, a.index, first.index)
		}
		// Also a client that did not wait at that moment hears of it.
		secret, accessor = g.token(`node_prefix "" { policy = "read" }`)
		first = g.want(node, secret, "GET", "/v1/health/service/web", "", 200, "[]")
		g.want("n0", managementSecret, "PUT", "/v1/acl/token/"+accessor, `{"ServiceIdentities":[{"ServiceName":"web"}]}`, 200, "")
		a = g.want(node, secret, "GET", "/v1/health/service/web?wait=20s&index="+first.index, "", 200, `"web"`)
		if a.index == first.index {
			t.Errorf("health at %s, whose token had got more rights, was not answered before the end of the wait", node)
		}
		again := g.wait(node, secret, "/v1/health/service/web", a.index)
		select {
		case a := <-again:
			t.Errorf("health at %s did not wait again: %v", node, a)
		case <-time.After(300 * time.Millisecond):
		}
	}
}

// wait sends a read that waits for another index, and returns when it waits.
func (g *guarded) wait(node, secret, path, index string) <-chan answer {
	g.t.Helper()
	sep := "?"
	if strings.Contains(path, "?") {
		sep = "&"
	}
	out := make(chan answer, 1)
	ctx, cancel := context.WithCancel(context.Background())
	g.t.Cleanup(cancel)
	go func() {
		a, err := g.try(ctx, node, secret, "GET", path+sep+"wait=20s&index="+index, "")
		if err != nil {
			a.body = err.Error()
		}
		out <- a
	}()
	time.Sleep(50 * time.Millisecond) // no client can see that it waits; if it does not yet, it sees the change at once
	return out
}

// In a dry run nothing is refused but what is about access control itself, and each request is counted once.
func TestACL_DryRun(t *testing.T) {
	g := newGuarded(t, berth.ACLDryRun)
	g.furnish()
	secret, accessor := g.token("")
	for range 3 {
		a := g.want("n0", secret, "PUT", "/v1/kv/app/b", "v", 200, "true")
		testutil.Equal(t, a.deny, []string{`key:write "app/b"`})
	}
	if a := g.ask("n0", "", "GET", "/v1/kv/"+strings.Repeat("long", 1000), ""); len(a.deny) != 1 || len(a.deny[0]) > 600 {
		t.Errorf("a long name is noted as %.1000s", a.deny)
	}
	g.want("n0", secret, "GET", "/v1/health/service/web", "", 200, `"web"`)
	g.want("n0", secret, "GET", "/v1/acl/tokens", "", 403, "Permission denied")
	g.want("n0", secret, "GET", "/v1/snapshot", "", 403, "Permission denied")
	g.want("n0", berth.NewUUID(), "GET", "/v1/kv/app/a", "", 200, "")
	testutil.Eventually(t, 10*time.Second, 20*time.Millisecond, func() error {
		var uses []berth.ACLUse
		testutil.NoError(t, json.Unmarshal([]byte(g.want("n0", managementSecret, "GET", "/v1/acl/seen?accessor="+accessor, "", 200, "").body), &uses))
		for _, u := range uses {
			if u.Name == "app/b" && u.Count == 3 && u.Endpoint == "PUT /v1/kv/" && len(uses) == 3 {
				return nil
			}
		}
		return fmt.Errorf("counted: %+v", uses)
	})
	g.want("n0", managementSecret, "GET", "/v1/acl/propose?accessor="+accessor, "", 200, `key \"app/b\" { policy = \"write\" }`)

	// What a policy has stays, and is not proposed again.
	g.want("n0", managementSecret, "PUT", "/v1/acl/policy", `{"Name":"old","Rules":"key \"app/b\" { policy = \"write\" } # mine"}`, 200, "")
	a := g.want("n0", managementSecret, "GET", "/v1/acl/propose?policy=old&accessor="+accessor, "", 200, `# mine\nnode_prefix`)
	testutil.Equal(t, strings.Count(a.body, "app/b"), 1)
}

// The token comes from the request, else from the agent that was asked, and no other agent adds one.
func TestACL_NobodyElsesTokenCounts(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	g.furnish()
	secret, _ := g.token(`key "app/a" { policy = "read" }`)
	for _, node := range []string{"n0", "n1"} {
		g.want(node, "", "GET", "/v1/kv/app/a?token="+secret, "", 200, "app/a")
		g.want(node, managementSecret, "GET", "/v1/kv/app/b?token="+secret, "", 403, "Permission denied")
		r, err := http.NewRequestWithContext(t.Context(), "GET", g.apis[node].URL+"/v1/kv/app/a", nil)
		testutil.NoError(t, err)
		r.Header.Set("X-Berth-As", "n0") // only agents may say this
		r.Header.Set("X-Berth-Via", "lan")
		w, err := http.DefaultClient.Do(r)
		testutil.NoError(t, err)
		w.Body.Close()
		testutil.Equal(t, w.StatusCode, 403)
	}
}

// The answer to a misspelt right says which part of it may be what.
func TestACL_ExplainUnknownRight(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	for _, q := range []string{`"Resource":"key","Access":"writ"`, `"Resource":"kv","Access":"read"`} {
		g.want("n0", managementSecret, "POST", "/v1/internal/acl/authorize", "[{"+q+"}]", 400, "use a resource as in rules, such as key, and read, write, or for keys list")
	}
}

func TestACL_TokensAreFilteredByOneLink(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	for _, service := range []string{"web", "db"} {
		g.want("n0", managementSecret, "PUT", "/v1/acl/token", `{"Description":"of `+service+`","ServiceIdentities":[{"ServiceName":"`+service+`"}]}`, 200, service)
	}
	a := g.want("n0", managementSecret, "GET", "/v1/acl/tokens?servicename=web", "", 200, "of web")
	if strings.Contains(a.body, "of db") {
		t.Errorf("tokens of web: %v", a)
	}
	g.want("n0", managementSecret, "GET", "/v1/acl/tokens?authmethod=kubernetes", "", 200, "[]")
	g.want("n0", managementSecret, "GET", "/v1/acl/tokens?servicename=web&authmethod=kubernetes", "", 500, "can only filter by one of")
}

// A snapshot holds all tokens, so no default opens it.
func TestACL_AllowStillGuardsTokens(t *testing.T) {
	g := newGuarded(t, berth.ACLAllow)
	g.want("n1", "", "PUT", "/v1/kv/a", "v", 200, "true")
	for _, path := range []string{"/v1/snapshot", "/v1/acl/tokens", "/v1/acl/policies"} {
		g.want("n1", "", "GET", path, "", 403, "Permission denied")
	}
	secret, _ := g.token(`key_prefix "b" { policy = "deny" }`)
	g.want("n1", secret, "PUT", "/v1/kv/a", "v", 200, "true")
	g.want("n1", secret, "PUT", "/v1/kv/b", "v", 403, "Permission denied")
}

// Many clients that see different parts of one list do not disturb each other. The race detector watches.
func TestACL_FilteringLeavesSharedListsAlone(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	for i := range 20 {
		g.want("n0", managementSecret, "PUT", "/v1/catalog/register", fmt.Sprintf(`{"Node":"x%d","Address":"10.0.0.1","Service":{"Service":"web"}}`, i), 200, "")
	}
	odd, _ := g.token(`service "web" { policy = "read" } node_prefix "" { policy = "read" } node_prefix "x1" { policy = "deny" }`)
	var clients sync.WaitGroup
	for i := range 100 {
		clients.Go(func() {
			secret, want := managementSecret, 20
			if i%2 == 1 {
				secret, want = odd, 9
			}
			a, err := g.try(t.Context(), "n0", secret, "GET", "/v1/health/service/web", "")
			if got := strings.Count(a.body, `"Node":{`); err != nil || got != want {
				t.Errorf("%d instances, want %d: %v", got, want, err)
			}
		})
	}
	clients.Wait()
}

// The catalog does not depend on the token with which a service came.
func TestACL_ServiceOutlivesItsToken(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	secret, accessor := g.token(`service "web" { policy = "write" }`)
	g.want("n1", secret, "PUT", "/v1/agent/service/register", `{"Name":"web","Port":1}`, 200, "")
	g.want("n0", managementSecret, "GET", "/v1/catalog/service/web", "", 200, `"web"`)
	g.want("n0", managementSecret, "DELETE", "/v1/acl/token/"+accessor, "", 200, "true")
	g.want("n1", managementSecret, "PUT", "/v1/agent/service/deregister/web", "", 200, "")
	testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
		if a := g.ask("n0", managementSecret, "GET", "/v1/catalog/service/web", ""); a.body != "[]" {
			return fmt.Errorf("the service is still in the catalog: %v", a)
		}
		return nil
	})
}

// With the right to write one service, a client gets at nothing that others have on a node: neither by the ID of an instance or a
// check, in upper or lower case, nor by the way that the request takes.
func TestACL_OneServiceIsNoWayToOthers(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	g.furnish()
	web, _ := g.token(`service "web" { policy = "write" } service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }`)
	g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","Check":{"Name":"alive","Status":"passing","ServiceID":"db"}}`, 200, "true")
	for _, node := range []string{"n0", "n1"} {
		g.want(node, managementSecret, "PUT", "/v1/agent/service/register", `{"Name":"db","ID":"db1","Checks":[{"TTL":"1h","Status":"passing"},{"TTL":"1h","Status":"passing"}]}`, 200, "")
		g.want(node, web, "PUT", "/v1/agent/service/register", `{"Name":"web","Check":{"CheckID":"own","TTL":"1h","Status":"passing"}}`, 200, "")
		for _, r := range []struct{ path, body, refusal string }{
			{"/v1/agent/service/register", `{"Name":"web","ID":"DB1"}`, `'service:write' on "db"`},
			{"/v1/agent/service/register", `{"Name":"web","Hosts":["router.lan"]}`, `'node:write'`},
			{"/v1/agent/service/register", `{"Name":"web","ID":"Consul"}`, `'service:write' on "consul"`},
			{"/v1/agent/service/register", `{"Name":"web","Check":{"CheckID":"service:db1:1","TTL":"1h"}}`, `'service:write' on "db"`},
			{"/v1/agent/service/register", `{"Name":"web","ID":"db1:2","Check":{"TTL":"1h"}}`, `'service:write' on "db"`},
			{"/v1/agent/check/register", `{"Name":"SERVICE:DB1:1","ServiceID":"web","TTL":"1h"}`, `'service:write' on "db"`},
		} {
			g.want(node, web, "PUT", r.path, r.body, 403, r.refusal)
		}
		g.want(node, web, "PUT", "/v1/agent/check/register", `{"Name":"SerfHealth","ServiceID":"web","TTL":"1h"}`, 400, "is reserved")
		g.want(node, web, "PUT", "/v1/catalog/deregister", `{"Node":"`+node+`","ServiceID":"db1","CheckID":"own"}`, 200, "true") // only the check
		g.want(node, web, "PUT", "/v1/catalog/deregister", `{"Node":"`+node+`","ServiceID":"web"}`, 200, "true")
		g.want(node, web, "GET", "/v1/agent/service/db1", "", 200, "db1")
		g.want(node, web, "PUT", "/v1/txn", `[{"Service":{"Verb":"get","Node":"ext","Service":{"ID":"db","Service":"web"}}},
			{"Check":{"Verb":"set","Check":{"Node":"ext","Name":"down","ServiceID":"db","Status":"critical"}}}]`, 409, `'service:write' on \"db\"`)
		g.want(node, web, "PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","Check":{"CheckID":"SerfHealth","Name":"x","ServiceID":"web"}}`, 403, `'node:write' on "ext"`)
		g.want(node, web, "PUT", "/v1/txn", `[{"Check":{"Verb":"set","Check":{"Node":"ext","Name":"alive","ServiceID":"web"}}}]`, 409, `'service:write' on \"db\"`)
	}
}

// A node whose name is the ID of another one does not help to get at that node.
func TestACL_NameLikeAnID(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	const id = "abcdefab-0000-4000-8000-000000000001"
	some, _ := g.token(`node_prefix "a" { policy = "write" }`)
	g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"ID":"`+id+`","Node":"victim","Address":"10.0.0.7"}`, 200, "true")
	g.want("n0", some, "PUT", "/v1/catalog/register", `{"Node":"`+id+`","Address":"10.0.0.8"}`, 200, "true")
	for _, name := range []string{"a1", id} {
		g.want("n0", some, "PUT", "/v1/catalog/register", `{"ID":"`+id+`","Node":"`+name+`","Address":"10.0.0.8"}`, 403, "node:write")
		g.want("n0", some, "PUT", "/v1/txn", `[{"Node":{"Verb":"delete","Node":{"ID":"`+id+`","Node":"`+name+`"}}}]`, 409, "node:write")
	}
}

// A read that waits asks again for the right that it needs.
func TestACL_WaitingReadsLoseTheirRight(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	for _, node := range []string{"n0", "n1"} {
		for _, path := range []string{"/v1/acl/tokens", "/v1/operator/usage"} {
			secret, accessor := g.token(`acl = "read" operator = "read"`)
			ended := g.wait(node, secret, path, g.want(node, secret, "GET", path, "", 200, "").index)
			g.want("n0", managementSecret, "PUT", "/v1/acl/token/"+accessor, "{}", 200, "")
			if a := <-ended; a.status != 403 {
				t.Errorf("%s at %s, whose token may no longer read it: %v", path, node, a)
			}
		}
		events := "/v1/event/list?name=" + node
		g.want(node, managementSecret, "PUT", "/v1/event/fire/"+node, "", 200, "")
		secret, accessor := g.token(`event_prefix "" { policy = "read" }`)
		var fired answer
		testutil.Eventually(t, 5*time.Second, 10*time.Millisecond, func() error { // the event arrives a moment later
			if fired = g.ask(node, secret, "GET", events, ""); !strings.Contains(fired.body, node) {
				return fmt.Errorf("events at %s: %v", node, fired)
			}
			return nil
		})
		ended := g.wait(node, secret, events, fired.index)
		g.want("n0", managementSecret, "PUT", "/v1/acl/token/"+accessor, "{}", 200, "")
		testutil.Eventually(t, 5*time.Second, 10*time.Millisecond, func() error { // until this agent knows
			if a := g.ask(node, secret, "GET", events, ""); a.body != "[]" {
				return fmt.Errorf("events at %s: %v", node, a)
			}
			return nil
		})
		g.want(node, managementSecret, "PUT", "/v1/event/fire/"+node, "", 200, "")
		if a := <-ended; a.status != 200 || a.body != "[]" {
			t.Errorf("events at %s, whose token may no longer read them: %v", node, a)
		}
	}
}

// Requests that need no right, or that are about nothing that exists, write nothing into the log of the servers.
func TestACL_StrangersWriteNothing(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	applied := func() string { return g.Nodes[0].Store.Stats()["raft"]["applied_index"] }
	unknown := berth.NewUUID()
	query := `{"Session":"` + unknown + `","Service":{"Service":"web"}}`
	for _, r := range []struct {
		method, path, body string
		status             int
	}{
		{"PUT", "/v1/acl/bootstrap", "", 403},
		{"PUT", "/v1/txn", `[{"Session":{"Verb":"delete","Session":{"ID":"` + unknown + `"}}}]`, 409},
		{"PUT", "/v1/txn", `[{"Service":{"Verb":"delete","Node":"n0","Service":{"ID":"none"}}}]`, 409},
		{"POST", "/v1/query", query, 500},
		{"PUT", "/v1/query/" + unknown, query, 500},
	} {
		testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error { // the agents may write at the same time
			before := applied()
			g.want("n1", "", r.method, r.path, r.body, r.status, "")
			if now := applied(); now != before {
				return fmt.Errorf("%s %s %s wrote entry %s", r.method, r.path, r.body, now)
			}
			return nil
		})
	}
}

// With a gossip key, a program can join the cluster as a server, and a server has all tokens. So a token that only reads sees no key.
func TestACL_ReadersSeeNoGossipKeys(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	reader, _ := g.token(`keyring = "read"`)
	writer, _ := g.token(`keyring = "write"`)
	for _, node := range []string{"n0", "n1"} {
		g.want(node, reader, "GET", "/v1/operator/keyring", "", 200, `{"fingerprint:`)
		g.want(node, writer, "GET", "/v1/operator/keyring", "", 200, `{"MDEy`)
	}
}
