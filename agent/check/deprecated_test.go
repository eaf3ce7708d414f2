package check

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// statusSeries is a node whose one check has the next status at each index.
type statusSeries []string

func (s statusSeries) Node(_ context.Context, _ string, q berth.QueryOptions) (
	*berth.NodeServices, berth.QueryMeta, error,
) {
	checks := []*berth.Check{{Status: s[int(q.MinIndex)%len(s)]}}
	meta := berth.QueryMeta{Index: q.MinIndex + 1}
	return &berth.NodeServices{Node: &berth.Node{}, Checks: checks}, meta, nil
}

func TestFollowAlias_ReportsUntilCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	want := statusSeries{berth.StatusPassing, berth.StatusWarning}
	var got statusSeries
	FollowAlias(ctx, want, "n2", "", func(r Result) {
		if got = append(got, r.Status); len(got) == len(want) {
			cancel()
		}
	})
	testutil.Equal(t, got, want)
}

func TestStayOnHost_RefusesOtherHosts(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.FormValue("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
		}
	}))
	defer srv.Close()
	follow := func(to string) Result {
		def := &berth.CheckDefinition{StayOnHost: true}
		def.HTTP = srv.URL + "/?to=" + to
		runner, err := NewRunners(Config{}).New(def, false)
		testutil.NoError(t, err)
		return runner.Run(t.Context())
	}
	expect(t, follow(srv.URL), berth.StatusPassing, "200")
	otherName := strings.Replace(srv.URL, "127.0.0.1", "localhost", 1)
	expect(t, follow(otherName), berth.StatusCritical, "not the checked host")
}
