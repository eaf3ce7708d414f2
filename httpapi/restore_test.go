package httpapi_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// Each read has the word "later" between the snapshot and its restore, and not otherwise.
var restoredReads = []string{
	"/v1/kv/changed?raw", "/v1/kv/added?raw", "/v1/kv/dir/?recurse", "/v1/kv/dir/?keys", "/v1/kv/new/?recurse",
	"/v1/catalog/nodes?pretty", "/v1/catalog/services?pretty", "/v1/catalog/service/web?pretty",
	"/v1/catalog/node/later?pretty", "/v1/health/service/web?pretty", "/v1/health/state/any?pretty",
	"/v1/session/list?pretty", "/v1/acl/policies?pretty",
}

func TestRestore_BlockingQueriesReturnTheRestoredData(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	put := func(path, body string) { g.want("n0", managementSecret, "PUT", path, body, 200, "") }
	put("/v1/kv/changed", "first")
	put("/v1/kv/dir/first", "")
	put("/v1/catalog/register", `{"Node":"first","Address":"10.0.0.1","Service":{"Service":"web"}}`)
	url := g.apis["n0"].URL + "/v1/snapshot?token=" + managementSecret
	r, err := http.NewRequestWithContext(t.Context(), "GET", url, nil)
	testutil.NoError(t, err)
	w, err := http.DefaultClient.Do(r)
	testutil.NoError(t, err)
	defer w.Body.Close()
	snapshot, err := io.ReadAll(w.Body)
	testutil.NoError(t, err)

	put("/v1/acl/policy", `{"Name":"later"}`)
	for _, key := range []string{"changed", "added", "dir/later", "new/later"} {
		put("/v1/kv/"+key, "later")
	}
	put("/v1/catalog/register",
		`{"Node":"later","Address":"10.0.0.2","Service":{"Service":"web","Tags":["later"]},"Check":{"Name":"later"}}`)
	put("/v1/session/create", `{"Name":"later"}`)

	type query struct{ node, path, index string }
	waiting := map[query]<-chan answer{}
	for _, path := range restoredReads {
		for _, q := range []query{{node: "n0", path: path}, {node: "n1", path: path + "&stale"}} {
			testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
				a := g.ask(q.node, managementSecret, "GET", q.path, "")
				if q.index = a.index; !strings.Contains(a.body, "later") {
					return fmt.Errorf("%v: %v", q, a)
				}
				return nil
			})
			waiting[q] = g.wait(q.node, managementSecret, q.path, q.index)
		}
	}
	put("/v1/snapshot", string(snapshot))
	put("/v1/kv/unrelated", "")

	// A query that sleeps through its wait gets the restored data too, so these wait for longer than the test does.
	returns := func(q query, out <-chan answer) {
		t.Helper()
		testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
			if len(out) == 0 {
				return fmt.Errorf("%v still waits", q)
			}
			return nil
		})
		if a := <-out; strings.Contains(a.body, "later") || a.index == q.index || a.status != 200 && a.status != 404 {
			t.Errorf("%v: got %v with index %s", q, a, a.index)
		}
	}
	for q, out := range waiting {
		returns(q, out)
	}
	for q := range waiting { // a client that was between two queries during the restore
		waiting[q] = g.wait(q.node, managementSecret, q.path, q.index)
	}
	for q, out := range waiting {
		returns(q, out)
	}

	// With an index of the restored state a query blocks again.
	index := g.ask("n0", managementSecret, "GET", "/v1/kv/changed", "").index
	began := time.Now()
	g.want("n0", managementSecret, "GET", "/v1/kv/changed?raw&wait=1500ms&index="+index, "", 200, "first")
	if took := time.Since(began); took < 1500*time.Millisecond {
		t.Errorf("a query for an unchanged key returned after %v", took)
	}
}
