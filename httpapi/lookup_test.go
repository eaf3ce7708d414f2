package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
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

// countingAgent counts how often all services or checks are listed.
type countingAgent struct {
	*agent.Agent
	lists *atomic.Int32
}

func (a countingAgent) Services() []*berth.ServiceInstance {
	a.lists.Add(1)
	return a.Agent.Services()
}

func (a countingAgent) Checks() []*berth.Check {
	a.lists.Add(1)
	return a.Agent.Checks()
}

// countingStore counts how often all entries of a node are listed.
type countingStore struct {
	*store.Store
	lists *atomic.Int32
}

func (s countingStore) Node(ctx context.Context, name string, o berth.QueryOptions) (*berth.NodeServices, berth.QueryMeta, error) {
	s.lists.Add(1)
	return s.Store.Node(ctx, name, o)
}

// newCounting starts the single server n0 with default deny.
func newCounting(t *testing.T, lists *atomic.Int32) *guarded {
	g := &guarded{t: t, apis: map[string]*httptest.Server{}}
	g.Cluster = testcluster.New(t, testcluster.Options{
		RealTime: true, Servers: 1,
		Configure: func(_ int, c *store.Config) { c.ACL.Mode = berth.ACLDeny },
		Handler: func(n *testcluster.Node) http.Handler {
			local, err := agent.New(agent.Config{
				Logger: testutil.Logger(t), Node: n.Name, NodeID: n.ID(), Datacenter: "dc1", Address: n.IP, Catalog: n.Store,
			})
			testutil.NoError(t, err)
			api, err := httpapi.New(httpapi.Config{
				Logger: testutil.Logger(t), Store: countingStore{n.Store, lists}, Agent: countingAgent{local, lists},
				Self: httpapi.Self{NodeName: n.Name, NodeID: n.ID(), Datacenter: "dc1", PrimaryDatacenter: "dc1", Server: true},
			})
			testutil.NoError(t, err)
			testutil.Start(t, local.Run)
			g.apis[n.Name] = httptest.NewServer(api.Handler())
			t.Cleanup(g.apis[n.Name].Close)
			return api.InternalHandler()
		},
	})
	g.WaitLeader(10 * time.Second)
	g.want("n0", "", "PUT", "/v1/acl/bootstrap", `{"BootstrapSecret":"`+managementSecret+`"}`, 200, "")
	return g
}

// A request about one service or check is authorized and answered without a list of all.
func TestLookup_ListsNothing(t *testing.T) {
	var lists atomic.Int32
	g := newCounting(t, &lists)
	g.want("n0", managementSecret, "PUT", "/v1/agent/service/register", `{"Name":"billing","Check":{"TTL":"1h"}}`, 200, "")
	g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"Node":"far","Address":"10.0.0.9",
		"ID":"f0000000-0000-4000-8000-000000000001","Service":{"Service":"billing"},"Check":{"Name":"paid","ServiceID":"billing"}}`, 200, "")
	g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"Node":"far","SkipNodeUpdate":true,"Service":{"Service":"shop"}}`, 200, "")
	web, _ := g.token(`service "web" { policy = "write" }`)
	const far = `{"Node":"far","SkipNodeUpdate":true,`
	for _, x := range []struct {
		method, path, body string
		status             int
	}{
		{"PUT", "/v1/agent/service/register", `{"Name":"web","Check":{"TTL":"1h"}}`, 200},
		{"PUT", "/v1/agent/check/pass/service:web", "", 200},
		{"GET", "/v1/agent/service/web", "", 200},
		{"GET", "/v1/agent/health/service/id/web", "", 200},
		{"GET", "/v1/agent/health/service/name/web", "", 200},
		{"PUT", "/v1/agent/check/register", `{"Name":"copy","ServiceID":"web","AliasService":"billing"}`, 403},
		{"PUT", "/v1/agent/check/register", `{"Name":"more","ServiceID":"web","TTL":"1h"}`, 200},
		{"PUT", "/v1/agent/check/deregister/more", "", 200},
		{"PUT", "/v1/agent/check/pass/SERVICE:billing", "", 403},
		{"PUT", "/v1/agent/service/maintenance/web?enable=true", "", 200},
		{"PUT", "/v1/agent/service/deregister/web", "", 200},

		{"PUT", "/v1/catalog/register", far + `"ID":"f0000000-0000-4000-8000-000000000001","Service":{"Service":"web"}}`, 200},
		{"PUT", "/v1/catalog/register", far + `"Check":{"Name":"up","ServiceID":"web"}}`, 200},
		{"PUT", "/v1/catalog/register", far + `"Check":{"Name":"PAID","ServiceID":"web"}}`, 403},
		{"PUT", "/v1/txn", `[{"Check":{"Verb":"set","Check":{"Node":"far","CheckID":"paid","ServiceID":"web"}}}]`, 409},
		{"PUT", "/v1/catalog/deregister", `{"Node":"far","CheckID":"up"}`, 200},
		{"PUT", "/v1/catalog/deregister", `{"Node":"far","ServiceID":"billing"}`, 403},
		{"PUT", "/v1/catalog/deregister", `{"Node":"far","ServiceID":"web"}`, 200},

		// The lower case of İ is i, so these would replace billing in the catalog.
		{"PUT", "/v1/agent/service/register", `{"Name":"web","ID":"bİlling"}`, 403},
		{"PUT", "/v1/catalog/register", far + `"Service":{"Service":"web","ID":"bİlling"}}`, 403},
		{"PUT", "/v1/txn", `[{"Service":{"Verb":"set","Node":"far","Service":{"Service":"web","ID":"bİlling"}}}]`, 409},
		// ſ is no s there, so the check would go to another token's shop.
		{"PUT", "/v1/txn", `[{"Service":{"Verb":"set","Node":"far","Service":{"Service":"web","ID":"ſhop"}}},
			{"Check":{"Verb":"set","Check":{"Node":"far","CheckID":"down","ServiceID":"shop"}}}]`, 409},
	} {
		lists.Store(0)
		if got := g.ask("n0", web, x.method, x.path, x.body); got.status != x.status || lists.Load() > 0 {
			t.Errorf("%s %s: %v after %d lists, want %d after none", x.path, x.body, got, lists.Load(), x.status)
		}
	}
}
