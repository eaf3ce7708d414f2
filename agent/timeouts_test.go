package agent

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestCheck_MarksOnlyTimeoutsAfterAPass(t *testing.T) {
	const hang = 0
	var status atomic.Int32
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for status.Load() == hang && r.Context().Err() == nil {
			time.Sleep(time.Millisecond)
		}
		w.WriteHeader(max(int(status.Load()), http.StatusOK))
	}))
	defer app.Close()
	f := newFake()
	a := newAgent(t, testConfig(f))
	defer start(t, a)()
	def := &berth.CheckDefinition{ID: "c", CheckTarget: berth.CheckTarget{
		HTTP: app.URL, Interval: berth.Duration(time.Second), Timeout: berth.Duration(500 * time.Millisecond),
	}}
	testutil.NoError(t, a.Replace(berth.SourceDocker, []berth.ServiceDefinition{owned("web", "o", def)}))
	for _, step := range []struct {
		status int32
		output string
		marked bool
	}{
		{hang, "Timeout", false}, {200, "200 OK", false}, {hang, "Timeout", true},
		{500, "500 Internal", false}, {hang, "Timeout", false},
	} {
		status.Store(step.status)
		testutil.Eventually(t, time.Minute, 10*time.Millisecond, func() error {
			if c := f.check("c"); !strings.Contains(c.Output, step.output) || c.TimedOut() != step.marked {
				return fmt.Errorf("the catalog has %s: %q, want %+v", c.Status, c.Output, step)
			}
			return nil
		})
	}
}

func TestCheck_MarksTimeoutsOfDockersHealthcheck(t *testing.T) {
	withAgent(t, func(t *testing.T, f *fakeCatalog, a *Agent) {
		const timeout = "unhealthy: Health check exceeded timeout (30s)"
		for _, step := range []struct {
			status, output string
			marked         bool
		}{
			{berth.StatusCritical, "starting", false}, {berth.StatusCritical, timeout, false},
			{berth.StatusPassing, "healthy", false}, {berth.StatusCritical, timeout, true},
			{berth.StatusCritical, "stopping", false},
		} {
			def := &berth.CheckDefinition{
				ID: "c", Name: "Docker", Passive: true, Type: berth.CheckDocker, Status: step.status, Output: step.output,
			}
			testutil.NoError(t, a.Replace(berth.SourceDocker, []berth.ServiceDefinition{owned("web", "o", def)}))
			advance(time.Second)
			c := f.check("c")
			testutil.Equal(t, c.Status, step.status)
			testutil.Equal(t, c.TimedOut(), step.marked)
		}
	})
}
