package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/httpapi"
	"berth/internal/testkit/testutil"
)

func TestUndrained_AsksEachAgentsReplica(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	const path = "/v1/health/undrained/web"
	writer, _ := g.token(`service "web" { policy = "write" } node "n1" { policy = "read" }`)
	await := func(want string) {
		t.Helper()
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if got := strings.TrimSpace(g.ask("n0", writer, "GET", path, "").body); got != want {
				return fmt.Errorf("got %s, want %s", got, want)
			}
			return nil
		})
	}
	register := func(more string) {
		g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1",`+more+`}`, 200, "")
	}
	register(`"Service":{"Service":"web"}`)
	await(`{"Instances":[{"Node":"ext","ServiceID":"web","Agents":["(hidden by ACLs)","n1"]}],"Silent":[]}`)
	register(`"Check":{"CheckID":"_service_maintenance:web","Name":"drain","ServiceID":"web"}`)
	await(`{"Instances":[],"Silent":[]}`)
	g.Stop(1)
	await(`{"Instances":[],"Silent":["n1"]}`)

	reader, _ := g.token(`service "web" { policy = "read" }`)
	register(`"Service":{"Service":"web","ID":"web-2"}`)
	g.want("n0", writer, "GET", path, "", 200, `"web-2"`)
	g.want("n0", reader, "GET", path, "", 200, `"Instances":[]`)
	g.want("n0", reader, "GET", "/v1/health/undrained/db", "", 403, "")
}

func TestDrain_WhoMayDrainTheHostMayDrainItsInstances(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	const path = "/v1/agent/service/maintenance/web?enable=true"
	root, _ := g.token(`node "n1" { policy = "write" } service_prefix "" { policy = "read" }`)
	blind, _ := g.token(`node "n1" { policy = "write" }`)
	for _, node := range []string{"n0", "n1"} {
		g.want(node, managementSecret, "PUT", "/v1/agent/service/register", `{"Name":"web"}`, 200, "")
	}
	g.want("n1", root, "PUT", path, "", 200, "")
	g.want("n1", root, "PUT", path+"&node=n0", "", 403, "service:write")
	g.want("n1", blind, "PUT", path, "", 403, "")
}

// hangingAgents adds 100 live members that never respond. Their names sort before those of the real ones.
type hangingAgents struct {
	httpapi.Store

	mu   sync.Mutex // guards the rest
	open []context.Context
	peak int
}

func (h *hangingAgents) Members(wan bool) []berth.Member {
	members := slices.Clone(h.Store.Members(wan))
	for i := range 100 {
		members = append(members, berth.Member{Name: fmt.Sprint("hanging-", i), Status: berth.MemberAlive})
	}
	return append(members, berth.Member{Name: "dead", Status: berth.MemberFailed})
}

func (h *hangingAgents) Forward(w http.ResponseWriter, r *http.Request, to berth.Route) bool {
	if !strings.HasPrefix(to.Node, "hanging-") {
		return h.Store.Forward(w, r, to)
	}
	h.mu.Lock()
	h.open = slices.DeleteFunc(append(h.open, r.Context()), func(c context.Context) bool { return c.Err() != nil })
	h.peak = max(h.peak, len(h.open))
	h.mu.Unlock()
	<-r.Context().Done()
	w.WriteHeader(http.StatusGatewayTimeout)
	return true
}

func TestUndrained_LimitsConcurrentRequests(t *testing.T) {
	agents := new(hangingAgents)
	g := newGuarded(t, berth.ACLDeny, func(c *httpapi.Config) {
		if c.Self.NodeName == "n0" {
			agents.Store, c.Store = c.Store, agents
		}
	})
	// n0 and n1 have waited for their turn, and must not be at the end of Silent for that.
	g.want("n0", managementSecret, "GET", "/v1/health/undrained/web", "", 200, `"hanging-99"],"Failed":["dead"]`)
	agents.mu.Lock()
	defer agents.mu.Unlock()
	if agents.peak > 64 {
		t.Errorf("%d requests at once, want at most 64", agents.peak)
	}
}
