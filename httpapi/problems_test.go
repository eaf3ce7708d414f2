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
