package agent

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestWaiting_IsConfinedAndUnregistered(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer other.Close()
	redirecting := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusFound))
	defer redirecting.Close()
	a := newAgent(t, testConfig(newFake()))
	defer start(t, a)()
	for url, want := range map[string]string{other.URL: "passing", redirecting.URL: "a label's check may connect to"} {
		c := new(berth.CheckDefinition)
		c.HTTP, c.Interval = url, berth.Duration(time.Hour)
		def := owned("fixed", "green", c)
		a.ReplaceWaiting([]berth.ServiceDefinition{def})
		testutil.Eventually(t, 30*time.Second, 5*time.Millisecond, func() error {
			if r := a.CheckResults(&def)[0]; !strings.Contains(r.Status+r.Output, want) {
				return fmt.Errorf("%s with %q, want %q", r.Status, r.Output, want)
			}
			return nil
		})
		testutil.Equal(t, len(a.Services())+len(a.Checks()), 0)
		a.ReplaceWaiting(nil)
		testutil.Equal(t, a.CheckResults(&def)[0].Status, berth.StatusCritical)
	}
}

func TestCheckResults_HandoverSurvivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig(newFake())
		cfg.DataDir = t.TempDir()
		a := newAgent(t, cfg)
		stop := start(t, a)
		blue, green, passing := owned("fixed", "blue", hourTTL()), owned("fixed", "green", hourTTL()), hourTTL()
		passing.Status = berth.StatusPassing
		dockerHas(t, a, blue)
		dockerHas(t, a, owned("fixed", "green", passing))
		stop()
		a = newAgent(t, cfg)
		defer start(t, a)()
		testutil.Equal(t, a.CheckResults(&green)[0].Status, berth.StatusPassing)
		testutil.Equal(t, a.CheckResults(&blue)[0].Status, berth.StatusCritical)
	})
}
