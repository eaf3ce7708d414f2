package httpapi_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/httpapi"
	"berth/internal/testkit/testutil"
	"berth/store"
)

const (
	readerSecret = "a0000000-0000-4000-8000-000000000002"
	readerID     = "a0000000-0000-4000-8000-000000000003"
	webHealth    = "/v1/health/service/web?passing"
)

// whole returns all of a response but its date.
func (g *guarded) whole(node, secret, path string) string {
	resp, err := http.Get(g.apis[node].URL + path + "&token=" + secret)
	testutil.NoError(g.t, err)
	body, err := io.ReadAll(resp.Body)
	testutil.NoError(g.t, errors.Join(err, resp.Body.Close()))
	resp.Header.Del("Date")
	return fmt.Sprintln(resp.Status, resp.Header, string(body))
}

// awaitStandIn waits until the client serves a read itself, with the leader's response.
func (g *guarded) awaitStandIn(secret, path string) {
	g.t.Helper()
	testutil.Eventually(g.t, 10*time.Second, 5*time.Millisecond, func() error {
		before := g.forwarded.Load()
		if got, want := g.whole("n1", secret, path), g.whole("n0", secret, path); got != want {
			return fmt.Errorf("%s\nclient: %sleader: %s", path, got, want)
		}
		if g.forwarded.Load() != before {
			return fmt.Errorf("%s was forwarded", path)
		}
		return nil
	})
}

func (g *guarded) registerAtLeader(node, service string, port int) {
	g.want("n0", managementSecret, "PUT", "/v1/catalog/register", fmt.Sprintf(`{"Node":%q,"Address":"10.0.0.1",
		"Service":{"Service":%q,"Port":%d},"Check":{"Name":%[2]q,"ServiceID":%[2]q,"Status":"passing"}}`,
		node, service, port), 200, "")
}

func (g *guarded) beginWatch(secret, index string) <-chan answer {
	done := make(chan answer, 1)
	go func() {
		a, _ := g.try(g.t.Context(), "n1", secret, "GET", webHealth+"&index="+index, "")
		done <- a
	}()
	return done
}

// watchAtClient returns when a blocking query waits at the client's replica.
func (g *guarded) watchAtClient(secret string) <-chan answer {
	g.awaitStandIn(secret, webHealth)
	done := g.beginWatch(secret, g.ask("n1", secret, "GET", webHealth, "").index)
	stacks := make([]byte, 4<<20)
	testutil.Eventually(g.t, 10*time.Second, 5*time.Millisecond, func() error {
		if !bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("web.readLeased")) {
			return errors.New("no query waits at the replica")
		}
		return nil
	})
	return done
}

func wantAnswer(t *testing.T, done <-chan answer, status int, text string) {
	t.Helper()
	select {
	case a := <-done:
		if a.status != status || !strings.Contains(a.body, text) {
			t.Fatalf("got %v, want %d with %s", a, status, text)
		}
	case <-time.After(30 * time.Second):
		t.Fatalf("the query still waits, want %d with %s", status, text)
	}
}

func TestStandIn(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	admin := func(method, path, body string) { g.want("n0", managementSecret, method, path, body, 200, "") }
	admin("PUT", "/v1/acl/policy", `{"Name":"web","Rules":"node \"a\" {policy=\"read\"} service \"web\" {policy=\"read\"}"}`)
	admin("PUT", "/v1/acl/token", `{"AccessorID":"`+readerID+`","SecretID":"`+readerSecret+`","Policies":[{"Name":"web"}]}`)
	for _, service := range []string{"web", "gone", "db"} {
		g.registerAtLeader("a", service, 80)
		g.registerAtLeader("b", service, 80)
	}
	admin("PUT", "/v1/catalog/deregister", `{"Node":"a","ServiceID":"gone"}`)
	g.ask("n0", readerSecret, "GET", webHealth, "") // the leader meets the token at a lower index than the client
	admin("PUT", "/v1/acl/policy", `{"Name":"other"}`)

	for path := range strings.FieldsSeq(`health/service/web? health/service/none? health/node/a? health/checks/db?
		health/state/any? catalog/nodes? catalog/services? catalog/services?filter=ServicePort==80 catalog/service/web?
		catalog/node/a? catalog/node/none? catalog/node-services/b? health/service/web?filter=( catalog/nodes?pretty`) {
		for _, secret := range []string{managementSecret, readerSecret, ""} {
			for _, mode := range []string{"", "&consistent", "&index=999999&wait=1ms"} {
				g.awaitStandIn(secret, "/v1/"+path+mode)
			}
		}
	}

	for port := 1000; port < 1030; port++ { // faster than the change stream
		g.registerAtLeader("a", "web", port)
		g.want("n1", readerSecret, "GET", webHealth, "", 200, fmt.Sprint(`"Port":`, port))
	}

	watcher := g.watchAtClient(readerSecret)
	admin("PUT", "/v1/acl/policy", `{"Name":"unrelated"}`)
	g.awaitStandIn(readerSecret, webHealth)
	g.registerAtLeader("a", "web", 81)
	wantAnswer(t, watcher, 200, `"Port":81`)

	var snapshot bytes.Buffer
	testutil.NoError(t, g.Nodes[0].SnapshotSave(t.Context(), &snapshot))
	watcher = g.watchAtClient(readerSecret)
	g.registerAtLeader("a", "db", 82) // delays the next frame
	admin("DELETE", "/v1/acl/token/"+readerID, "")
	g.want("n1", readerSecret, "GET", webHealth, "", 403, "ACL not found")
	wantAnswer(t, watcher, 403, "ACL not found")

	g.registerAtLeader("a", "web", 83)
	watcher = g.watchAtClient(managementSecret)
	undone := g.ask("n0", managementSecret, "GET", webHealth, "").index
	admin("PUT", "/v1/snapshot", snapshot.String())
	g.want("n1", managementSecret, "GET", webHealth, "", 200, `"Port":81`)
	wantAnswer(t, watcher, 200, `"Port":81`)

	g.registerAtLeader("a", "db", 84)
	g.Restart(1) // its new replica knows of no restore
	g.awaitStandIn(managementSecret, webHealth)
	wantAnswer(t, g.beginWatch(managementSecret, undone), 200, `"Port":81`)

	watcher = g.watchAtClient(managementSecret)
	g.Stop(0)
	wantAnswer(t, watcher, 500, "")
}

func TestStandIn_LeavesTheLeadersOptionsInForce(t *testing.T) {
	g := newGuarded(t, berth.ACLAllow, func(c *httpapi.Config) { c.AllowUnprintable = c.Self.Server })
	for range 20 {
		testutil.Equal(t, g.whole("n1", "", webHealth), g.whole("n0", "", webHealth))
	}
}

func TestStandIn_LeavesRateLimitsInForce(t *testing.T) {
	for node, limits := range []store.Limits{
		{Mode: store.LimitsEnforcing, ReadRate: 0.001},
		{ForwardRate: 0.001, ForwardBurst: 1},
	} {
		g := newGuarded(t, berth.ACLAllow)
		g.awaitStandIn("", webHealth)
		apply, err := g.Nodes[node].PrepareReload(limits, store.RaftConfig{SnapshotInterval: time.Minute})
		testutil.NoError(t, err)
		apply()
		g.want("n1", "", "GET", webHealth, "", 200, "")
		g.want("n1", "", "GET", webHealth, "", 429, "rate limit")
	}
}
