package agent

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

func TestAgent_ALoginSuggestsTheSettingOfTheChecksSource(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer app.Close()
	a := newAgent(t, testConfig(newFake()))
	defer start(t, a)()
	service := func(id string, checkIDs ...string) *berth.ServiceDefinition {
		def := &berth.ServiceDefinition{Name: id}
		for _, id := range checkIDs {
			target := berth.CheckTarget{HTTP: app.URL, Interval: berth.Duration(time.Second)}
			def.Checks = append(def.Checks, &berth.CheckDefinition{ID: id, CheckTarget: target})
		}
		return def
	}
	remote := service("remote", "service:remote", "added")
	remote.Meta = map[string]string{apitypes.MetaRegistrator: "docker1/1-c"}
	labelled := service("h:c:80", "service:h:c:80", "service:h:c:80:2", "service:h:c:80:3")
	labelled.Checks[2].AcceptStatus = berth.StatusList{"403"}
	testutil.NoError(t, a.Replace(berth.SourceDocker, []berth.ServiceDefinition{*labelled}))
	testutil.NoError(t, a.Replace(berth.SourceConfig, []berth.ServiceDefinition{*service("file", "")}))
	testutil.NoError(t, a.RegisterService(t.Context(), service("nas", ""), false))
	testutil.NoError(t, a.RegisterService(t.Context(), remote, false))
	want := map[string]string{
		"service:h:c:80":   "the label SERVICE_CHECK_ACCEPT_STATUS",
		"service:h:c:80:2": "the label SERVICE_CHECK_2_ACCEPT_STATUS",
		"service:h:c:80:3": "the statuses that it accepts",
		"service:remote":   "the label SERVICE_CHECK_ACCEPT_STATUS",
		"added":            "accept_status in the check's definition",
		"service:file":     "accept_status in the check's definition",
		"service:nas":      "-check-accept-status, or to accept_status in the check's definition",
	}
	testutil.Equal(t, len(a.Checks()), len(want))
	testutil.Eventually(t, 30*time.Second, 20*time.Millisecond, func() error {
		for _, c := range a.Checks() {
			if !strings.HasSuffix(c.Output, "add 401 to "+want[c.CheckID]+") Output: ") {
				return fmt.Errorf("%s has the output %q", c.CheckID, c.Output)
			}
		}
		return nil
	})
}
