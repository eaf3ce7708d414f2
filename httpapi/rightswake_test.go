package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/agent"
	"berth/httpapi"
	"berth/internal/acl"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// countedStore counts how often requests have their token looked up.
type countedStore struct {
	*store.Store
	lookups *atomic.Int64
}

func (s countedStore) Rights(ctx context.Context, secret string) (*acl.Rights, error) {
	s.lookups.Add(1)
	return s.Store.Rights(ctx, secret)
}

// watchers are blocking queries at a simulated server and its client agent.
type watchers struct {
	t       *testing.T
	server  *testcluster.Node
	apis    [2]http.Handler
	lookups atomic.Int64
}

func newWatchers(t *testing.T) *watchers {
	w := &watchers{t: t}
	c := testcluster.New(t, testcluster.Options{
		Servers: 1, Clients: 1, Key: "MDEyMzQ1Njc4OTAxMjM0NQ==",
		Configure: func(_ int, c *store.Config) { c.ACL.Mode = berth.ACLDeny },
		Handler: func(n *testcluster.Node) http.Handler {
			log := testcluster.Of(t).Logger()
			local, err := agent.New(agent.Config{Logger: log, Node: n.Name, NodeID: n.ID(), Datacenter: "dc1", Address: n.IP, Catalog: n.Store})
			testutil.NoError(t, err)
			api, err := httpapi.New(httpapi.Config{Logger: log, Store: countedStore{n.Store, &w.lookups}, Agent: local, ReadIndex: n.ReadIndex,
				Self: httpapi.Self{NodeName: n.Name, NodeID: n.ID(), Datacenter: "dc1", PrimaryDatacenter: "dc1", Server: n.Name == "n0"}})
			testutil.NoError(t, err)
			w.apis[n.Name[1]-'0'] = api.Handler()
			return api.InternalHandler()
		},
	})
	w.server = c.Nodes[c.WaitLeader(10*time.Second)]
	time.Sleep(10 * time.Second) // for the leader's own writes
	testutil.NoError(t, w.server.RegisterOwn("web"))
	return w
}

func (w *watchers) write(op berth.ACLOp) {
	w.t.Helper()
	_, err := w.server.ACLWrite(w.t.Context(), op)
	testutil.NoError(w.t, err)
	time.Sleep(100 * time.Millisecond)
}

func (w *watchers) get(api http.Handler, target string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(w.t.Context(), http.MethodGet, "http://localhost"+target, nil)
	r.RemoteAddr = "127.0.0.1:1"
	out := httptest.NewRecorder()
	api.ServeHTTP(out, r)
	return out
}

// watch begins a query on each way that one can take, and returns where their responses arrive.
func (w *watchers) watch(secret string) chan *httptest.ResponseRecorder {
	paths := []string{"/v1/health/service/web?", "/v1/health/service/web?stale&", "/v1/session/list?"}
	done := make(chan *httptest.ResponseRecorder, len(w.apis)*len(paths))
	for _, api := range w.apis {
		for _, path := range paths {
			target := path + "token=" + secret
			index := w.get(api, target).Header().Get("X-Consul-Index")
			go func() { done <- w.get(api, target+"&index="+index) }()
		}
	}
	time.Sleep(100 * time.Millisecond)
	return done
}

func objectID(kind, n int) string { return fmt.Sprintf("%08d-0000-4000-8000-%012d", kind, n) }

func TestBlockingQuery_IsConcernedOnlyByItsOwnRights(t *testing.T) {
	t.Parallel()
	const readAll = `node_prefix "" {policy="read"} service_prefix "" {policy="read"}`
	policy := func(n int, rules string) *berth.ACLPolicy {
		return &berth.ACLPolicy{ID: objectID(1, n), Name: fmt.Sprint("p", n), Rules: rules}
	}
	grants := func(n int) berth.ACLGrants { return berth.ACLGrants{Policies: []berth.ACLLink{{ID: objectID(1, n)}}} }
	role := func(n int, g berth.ACLGrants) *berth.ACLRole {
		return &berth.ACLRole{ID: objectID(2, n), Name: fmt.Sprint("r", n), Grants: g}
	}
	token := func(n int, roles ...berth.ACLLink) *berth.ACLToken {
		return &berth.ACLToken{AccessorID: objectID(3, n), SecretID: objectID(4, n), Roles: roles}
	}
	// Token n has role n, which has policy n.
	losses := []berth.ACLOp{
		{Verb: berth.ACLDelete, Token: token(0)}, {Verb: berth.ACLUpdate, Token: token(1)},
		{Verb: berth.ACLDelete, Role: role(2, berth.ACLGrants{})}, {Verb: berth.ACLUpdate, Role: role(3, berth.ACLGrants{})},
		{Verb: berth.ACLDelete, Policy: policy(4, "")}, {Verb: berth.ACLUpdate, Policy: policy(5, "")},
	}
	testcluster.Simulate(t, func(t *testing.T) {
		w := newWatchers(t)
		create := func(n int) {
			w.write(berth.ACLOp{Verb: berth.ACLCreate, Policy: policy(n, readAll)})
			w.write(berth.ACLOp{Verb: berth.ACLCreate, Role: role(n, grants(n))})
			w.write(berth.ACLOp{Verb: berth.ACLCreate, Token: token(n, berth.ACLLink{ID: objectID(2, n)})})
		}
		var queries []chan *httptest.ResponseRecorder
		for n := range losses {
			create(n)
			queries = append(queries, w.watch(objectID(4, n)))
		}
		anonymous := w.watch("")

		before := w.lookups.Load()
		for n := 100; n < 110; n++ {
			create(n)
			w.write(berth.ACLOp{Verb: berth.ACLDelete, Token: token(n)})
		}
		if n := w.lookups.Load() - before; n > 0 {
			t.Errorf("the objects of others made watchers look up their tokens %d times", n)
		}

		for n, loss := range losses {
			testutil.Equal(t, len(queries[n]), 0)
			w.write(loss)
			testutil.Equal(t, len(queries[n]), cap(queries[n]))
			for range cap(queries[n]) {
				if r := <-queries[n]; r.Body.String() != "[]" && r.Code != http.StatusForbidden {
					t.Errorf("after loss %d: %d %s", n, r.Code, r.Body)
				}
			}
		}

		testutil.Equal(t, len(anonymous), 0)
		w.write(berth.ACLOp{Verb: berth.ACLUpdate, Token: &berth.ACLToken{AccessorID: berth.ACLAnonymousID, Grants: grants(100)}})
		testutil.Equal(t, len(anonymous), cap(anonymous))
		var seen int
		for range cap(anonymous) {
			seen += strings.Count((<-anonymous).Body.String(), `"Service":"web"`)
		}
		testutil.Equal(t, seen, 4)
	})
}
