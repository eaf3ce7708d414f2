package httpapi_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/httpapi"
	"berth/internal/acl"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// fakeMonitor has a second problem from a moment on.
type fakeMonitor struct {
	list      []problems.Problem
	worseFrom time.Time
}

func (m *fakeMonitor) Current(context.Context) (problems.Result, error) {
	list := slices.Clone(m.list)
	if time.Now().After(m.worseFrom) {
		list = append(list, problems.Problem{ID: "later"})
	}
	return problems.Result{Problems: list}, nil
}

func (m *fakeMonitor) Dismiss(_ context.Context, p problems.Problem) error {
	m.list = slices.DeleteFunc(m.list, func(q problems.Problem) bool { return q.ID == p.ID })
	return nil
}

func TestProblems_BlockAndDismiss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		monitor := &fakeMonitor{
			list: []problems.Problem{{ID: "crash-1", Dismissible: true}}, worseFrom: began.Add(time.Minute),
		}
		h := newHarness(t, func(c *httpapi.Config) { c.Monitor = monitor })
		const path = "/v1/health/problems"
		index := h.do("GET", path, "").Header().Get("X-Consul-Index")
		testutil.Equal(t, h.do("GET", path+"?wait=10s&index="+index, "").Header().Get("X-Consul-Index"), index)
		testutil.Equal(t, time.Since(began) >= 10*time.Second, true)
		changed := h.do("GET", path+"?wait=5m&index="+index, "")
		testutil.Equal(t, strings.Contains(changed.Body.String(), `"later"`), true)
		testutil.Equal(t, time.Since(monitor.worseFrom) <= problems.Interval, true)

		testutil.Equal(t, h.do("GET", path+"?index=x", "").Code, http.StatusBadRequest)
		testutil.Equal(t, h.do("DELETE", "/v1/health/problem/later", "").Code, http.StatusBadRequest)
		testutil.Equal(t, h.do("DELETE", "/v1/health/problem/crash-1", "").Code, http.StatusOK)
		testutil.Equal(t, h.do("DELETE", "/v1/health/problem/crash-1", "").Code, http.StatusNotFound)
	})
}

// The doctor of 0.6.0 fails for anything in the list, and so do scripts.
func TestProblems_AdviceOnlyOnRequest(t *testing.T) {
	monitor := &fakeMonitor{list: []problems.Problem{{Kind: problems.KindRouteCertificate}}, worseFrom: time.Now().Add(time.Hour)}
	h := newHarness(t, func(c *httpapi.Config) { c.Monitor = monitor })
	testutil.Equal(t, strings.TrimSpace(h.do("GET", "/v1/health/problems", "").Body.String()), "[]")
	testutil.Equal(t, strings.Contains(h.do("GET", "/v1/health/problems?advice", "").Body.String(), "route-certificate"), true)
}

func (m *fakeMonitor) Dismissed() problems.DismissedWarnings { return m.list }

func (*fakeMonitor) Undismiss(context.Context, problems.Problem) error { return nil }

func TestProblems_WhoMayDismissAndUndismiss(t *testing.T) {
	const reads = `node_prefix "" { policy = "read" } service_prefix "" { policy = "read" } `
	monitor := new(fakeMonitor)
	h := newHarness(t, func(c *httpapi.Config) { c.Monitor, c.Dismissals = monitor, monitor })
	h.store.tokens = map[string]*acl.Rights{
		"web":      rightsOf(t, reads+`service "web" { policy = "write" }`),
		"operator": rightsOf(t, reads+`operator = "write"`),
		"n1":       rightsOf(t, reads+`agent "n1" { policy = "write" }`),
		"blind":    rightsOf(t, `service "db" { policy = "write" }`),
	}
	for allowed, p := range map[string]problems.Problem{
		"web n1": {Node: "n1", Service: "web", Container: "web-1"}, "web": {Service: "web"},
		"operator n1": {Node: "n1"}, "operator": {}, "": {Node: "n2", Service: "db"},
	} {
		p.ID, p.Dismissible = "p", true
		for token := range h.store.tokens {
			for _, path := range []string{"/v1/health/problem/p", "/v1/health/dismissed/p"} {
				monitor.list = []problems.Problem{p}
				if code := h.do("DELETE", path, "", "X-Consul-Token", token).Code; (code == http.StatusOK) != strings.Contains(allowed, token) {
					t.Errorf("%s for %+v with the token %s: status %d", path, p, token, code)
				}
			}
		}
	}
	monitor.list = []problems.Problem{{Node: "n2"}}
	testutil.Equal(t, strings.TrimSpace(h.do("GET", "/v1/health/dismissed", "", "X-Consul-Token", "blind").Body.String()), "[]")
	for node, want := range map[string]int{"n1": http.StatusOK, "n2": http.StatusForbidden} {
		path := "/v1/health/problem/" + problems.KindFirewall.New(problems.Problem{}, node).ID
		testutil.Equal(t, h.do("DELETE", path, "", "X-Consul-Token", "n1").Code, http.StatusNotFound)
		testutil.Equal(t, h.do("DELETE", path+"?host="+node, "", "X-Consul-Token", "n1").Code, want)
	}
}

func TestProblems_NameNoHiddenHostOrService(t *testing.T) {
	monitor := &fakeMonitor{worseFrom: time.Now().Add(time.Hour), list: []problems.Problem{
		{Kind: problems.KindServiceDown, Service: "web", Nodes: []string{"secret"}, Why: "on secret", Remedy: "Read its log on secret."},
		{Kind: problems.KindRouteUnproven, Node: "n1", Service: "web", Services: []string{"web", "secret.lan"}},
	}}
	h := newHarness(t, func(c *httpapi.Config) { c.Monitor = monitor })
	h.store.tokens = map[string]*acl.Rights{"reader": rightsOf(t, `node "n1" { policy = "read" } service "web" { policy = "read" }`)}
	body := h.do("GET", "/v1/health/problems?advice", "", "X-Consul-Token", "reader").Body.String()
	testutil.Equal(t, strings.Contains(body, "route-unproven") && strings.Contains(body, "service-down"), true)
	testutil.Equal(t, strings.Contains(body, "secret"), false)
}
