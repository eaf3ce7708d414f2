package store_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
)

// forNode is a handler as httpapi has one for node=: it lets the store find the agent.
func forNode(n *testcluster.Node) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		if r.Header.Get("X-Berth-Target") == "" && n.Forward(w, r, berth.Route{Node: q.Get("node"), Datacenter: q.Get("dc")}) {
			return
		}
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("X-Ran-At", n.Name)
		w.WriteHeader(http.StatusTeapot)
		fmt.Fprintf(w, "%s %s %s %s", r.Method, r.URL.RequestURI(), r.Header.Get("X-Consul-Token"), body)
	})
}

// askNode asks one agent for another one, as a user would.
func askNode(from *testcluster.Node, node string) *httptest.ResponseRecorder {
	rec := httptest.NewRecorder()
	req := httptest.NewRequest(http.MethodPut, "/v1/x/a%2Fb//c?node="+node, strings.NewReader("the body"))
	req.Header.Set("X-Consul-Token", "secret")
	forNode(from).ServeHTTP(rec, req)
	return rec
}

// answers waits until an agent answers for another one.
func answers(t *testing.T, from, to *testcluster.Node) {
	t.Helper()
	testutil.Eventually(t, 30*time.Second, 10*time.Millisecond, func() error {
		if rec := askNode(from, to.Name); rec.Code != http.StatusTeapot || rec.Header().Get("X-Ran-At") != to.Name {
			return fmt.Errorf("%s about %s: %d %s", from.Name, to.Name, rec.Code, rec.Body)
		}
		return nil
	})
}

func TestNode_AnyAgentAnswersForAnyOther(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 3, Key: key1, Disk: true, Handler: forNode})
		c.WaitLeader(10 * time.Second)
		for _, from := range c.Nodes {
			for _, to := range c.Nodes {
				answers(t, from, to)
				rec := askNode(from, strings.ToUpper(to.Name))
				testutil.Equal(t, rec.Header()["X-Berth-Node"], []string(nil)) // is for agents
				testutil.Equal(t, rec.Body.String(), "PUT /v1/x/a%2Fb//c?node="+strings.ToUpper(to.Name)+" secret the body")
			}
		}

		t.Log("a name that no agent has")
		for _, from := range c.Nodes {
			rec := askNode(from, "moon")
			testutil.Equal(t, rec.Code, http.StatusNotFound)
			if !strings.Contains(rec.Body.String(), `no agent has the name "moon"`) {
				t.Errorf("%s: %s", from.Name, rec.Body)
			}
		}

		t.Log("a server restarts")
		for i := range 3 {
			c.Stop(i)
			answers(t, c.Nodes[3], c.Nodes[4])
			answers(t, c.Nodes[(i+1)%3], c.Nodes[5])
			c.Start(i)
			answers(t, c.Nodes[i], c.Nodes[3])
			c.WaitVoters(3, 20*time.Second)
		}

		t.Log("agents are killed and come back with new addresses")
		for _, i := range []int{4, 0} {
			c.Kill(i)
			c.Readdress(i)
			c.Start(i)
			answers(t, c.Nodes[1], c.Nodes[i])
			answers(t, c.Nodes[i], c.Nodes[5])
			answers(t, c.Nodes[3], c.Nodes[i])
		}
		c.WaitVoters(3, 20*time.Second)

		t.Log("a dead agent")
		c.Kill(5)
		testutil.Eventually(t, 20*time.Second, 20*time.Millisecond, func() error {
			for _, m := range c.Nodes[0].Members(false) {
				if m.Name == "n5" && m.Status == berth.MemberAlive {
					return fmt.Errorf("gossip calls it alive")
				}
			}
			return nil
		})
		rec := askNode(c.Nodes[0], "n5")
		testutil.Equal(t, rec.Code, http.StatusServiceUnavailable)
		// This reason comes from gossip, before any attempt to reach the agent.
		if !strings.Contains(rec.Body.String(), `the agent of "n5" does not answer: its status is`) {
			t.Error(rec.Body)
		}
	})
}
