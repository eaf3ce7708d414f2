package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"berth"
	"berth/httpapi"
	"berth/internal/testkit/testutil"
)

// The agent that node= names judges with the client's token, whatever agent was asked.
func TestNode_RightsAreThoseOfTheClient(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	g.want("n1", managementSecret, "PUT", "/v1/agent/service/register", `{"Name":"web"}`, 200, "")
	for asked, named := range map[string]string{"n0": "n1", "n1": "n0"} {
		path := "/v1/agent/self?node=" + named
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error { // the client agent soon waits at the server
			if a := g.ask(asked, managementSecret, "GET", path, ""); a.status != 200 {
				return fmt.Errorf("%s at %s: %v", path, asked, a)
			}
			return nil
		})
		one, _ := g.token(`agent "` + named + `" { policy = "read" }`)
		other, _ := g.token(`agent "` + asked + `" { policy = "read" }`)
		g.want(asked, one, "GET", path, "", 200, `"NodeName":"`+named+`"`)
		g.want(asked, other, "GET", path, "", 403, "Permission denied")
		g.want(asked, "", "GET", path, "", 403, "anonymous token lacks permission")
		g.want(asked, berth.NewUUID(), "GET", path, "", 403, "ACL not found")
		g.want(asked, one, "PUT", "/v1/agent/maintenance?enable=true&node="+named, "", 403, "node:write")
	}
	secret, _ := g.token(`service "web" { policy = "write" }`)
	g.want("n0", secret, "PUT", "/v1/agent/service/maintenance/web?enable=true&reason=new+disk&node=n1", "", 200, "")
	g.want("n1", managementSecret, "GET", "/v1/agent/checks", "", 200, "new disk")
	g.want("n0", secret, "PUT", "/v1/agent/service/maintenance/web?enable=true", "", 404, "")
	g.want("n0", managementSecret, "GET", "/v1/agent/explain", "", 404, "Docker registration is not enabled on this agent")
	g.want("n0", managementSecret, "GET", "/v1/agent/explain?node=n1", "", 200, `"Container":"c1"`)
}

// The containers of all hosts are in one answer: without hosts that register none, and with those whose agent is silent.
func TestNode_ContainersOfAllHosts(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"Node":"printer","Address":"10.0.0.9"}`, 200, "")
	type host struct {
		Node       string
		Containers []berth.ContainerReport
		Error      string
	}
	explain := func(asked, secret, query string) (all []host) {
		a := g.want(asked, secret, "GET", "/v1/catalog/explain"+query, "", 200, "")
		testutil.NoError(t, json.Unmarshal([]byte(a.body), &all))
		return all
	}
	for _, asked := range []string{"n0", "n1"} {
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if all := explain(asked, managementSecret, ""); len(all) != 1 || all[0].Node != "n1" || len(all[0].Containers) != 3 {
				return fmt.Errorf("%s: %+v", asked, all)
			}
			return nil
		})
		testutil.Equal(t, len(explain(asked, managementSecret, "?container=none")), 0)
		secret, _ := g.token(`agent "n0" { policy = "read" }`)
		testutil.Equal(t, len(explain(asked, secret, "")), 0)
	}
	g.Stop(1)
	testutil.Equal(t, explain("n0", managementSecret, ""), []host{{"n1", []berth.ContainerReport{}, "does not answer"}})
}

// What the configuration of an agent blocks is blocked for other agents' clients, too.
func TestNode_BlockedThere(t *testing.T) {
	h := newHarness(t, func(c *httpapi.Config) { c.BlockEndpoints = []string{"/v1/agent/self"} })
	for header, want := range map[string]int{"X-Berth-Target": 403, "X-Other": 200} {
		r := httptest.NewRequest("GET", "/v1/agent/self?node=n1", nil)
		r.Header.Set(header, "n1")
		w := httptest.NewRecorder()
		h.srv.InternalHandler().ServeHTTP(w, r)
		testutil.Equal(t, w.Code, want)
	}
}

// An agent whose answer breaks off is silent, and the others' containers are in the answer all the same.
func TestNode_AnswerBreaksOff(t *testing.T) {
	h := newHarness(t, func(c *httpapi.Config) { c.Explainer = explainer{} })
	h.want("PUT", "/v1/catalog/register", `{"Node":"n2","Address":"10.0.0.2","Check":{"CheckID":"serfHealth","Name":"Serf Health Status","Status":"passing"}}`, 200, "")
	h.store.forward = func(_ http.ResponseWriter, _ *http.Request, route berth.Route) bool {
		if route.Node == "n2" {
			panic(http.ErrAbortHandler)
		}
		return false
	}
	h.want("GET", "/v1/catalog/explain", "", 200, `[{"Node":"n1","Containers":[{"Container":"c1",`)
	h.want("GET", "/v1/catalog/explain", "", 200, `{"Node":"n2","Containers":[],"Error":"does not answer"}]`)
}
