package dnsproxy

import (
	"errors"
	"testing"
	"time"

	"berth"
	"berth/dnsproxy/internal/response"
	"berth/internal/choice"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// failing adds a check that has been critical for some time.
func failing(id, output string, since time.Duration) func(*berth.HealthEntry) {
	return func(e *berth.HealthEntry) {
		e.Checks = append(e.Checks, &berth.Check{
			CheckID: id, Status: berth.StatusCritical, Output: output,
			CriticalSince: time.Now().Add(-since).UnixNano(),
		})
	}
}

func holding(d time.Duration) func(*Config) { return func(c *Config) { c.Zone.HoldLastHealthy = d } }

func TestHold_OnlyInstancesThatWentSilentOrStillServe(t *testing.T) {
	silent := failing("http", berth.OutputTimedOut+"i/o timeout", 0)
	hostFailed := failing(berth.NodeHealthCheckID, "Agent not live or unreachable", 0)
	stopping := failing("docker:web", "stopping", 0)
	optOut := func(e *berth.HealthEntry) { e.Service.Meta = map[string]string{berth.MetaDNSHold: "false"} }
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	cases := map[string]struct {
		instance func(*berth.HealthEntry)
		held     int
	}{
		"timeout":      {silent, 1},
		"host":         {hostFailed, 1},
		"both":         {options(silent, hostFailed), 1},
		"too-long":     {failing("http", berth.OutputTimedOut, 2*time.Hour), 0},
		"wrong-clock":  {failing("http", berth.OutputTimedOut, -2*time.Hour), 0},
		"never-passed": {failing("http", "i/o timeout", 0), 0},
		"refused":      {options(hostFailed, failing("http", "connection refused", 0)), 0},
		"stopping":     {options(silent, failing("docker:web", "stopping", 0)), 0},
		"serves":       {options(stopping, failing("service:web:ttl", "stopping", 0)), 1},
		"slow-stop":    {failing("docker:web", "stopping", 2*time.Hour), 0},
		"closed":       {options(stopping, failing("http", "connection refused", 0)), 0},
		"was-sick":     {failing("docker:web", "stopping, not healthy", 0), 0},
		"own-ttl":      {failing("service:web", "stopping", 0), 0},
		"stop-drained": {options(stopping, failing(berth.ServiceMaintenancePrefix+"web", "", 0)), 0},
		"stop-opt-out": {options(stopping, optOut), 0},
		"drained":      {options(hostFailed, failing(berth.NodeMaintenanceCheckID, "", 0)), 0},
		"opted-out":    {options(silent, optOut), 0},
	}
	for name, x := range cases {
		c.add("n1", name, "", 80, x.instance)
	}
	c.add("n1", "mixed", "10.0.0.2", 80, silent, tags("a"))
	c.add("n1", "mixed", "10.0.0.3", 80)
	s, off := start(t, c, holding(time.Hour)), start(t, c)
	for name, x := range cases {
		for _, typ := range []string{"A", "SRV"} {
			if got := len(ask(t, s, name+".service.consul", typ).Answer); got != x.held {
				t.Errorf("%s %s: %d records, want %d", name, typ, got, x.held)
			}
		}
		testutil.Equal(t, ask(t, off, name+".service.consul", "A").Rcode, dns.RcodeNameError)
	}
	Case{"mixed.service.consul", "A", "NOERROR aa\nan mixed.service.consul. 0 A 10.0.0.3"}.check(t, s)
	Case{"a.mixed.service.consul", "A", "NOERROR aa\nan a.mixed.service.consul. 0 A 10.0.0.2"}.check(t, s)
}

func TestHold_EndsWithoutAChange(t *testing.T) {
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.add("n1", "web", "", 80, failing("http", berth.OutputTimedOut, 0))
	s := start(t, c, holding(300*time.Millisecond))
	testutil.Eventually(t, response.MaxAge/2, 20*time.Millisecond, func() error {
		if ask(t, s, "web.service.consul", "A").Rcode != dns.RcodeNameError {
			return errors.New("the instance is still held")
		}
		return nil
	})
}

// skewed is a catalog whose leader's clock is off from this host's.
type skewed struct {
	*catalog
	by time.Duration
}

func (s skewed) Now() time.Time { return time.Now().Add(s.by) }

func TestHold_CountsOnTheLeadersClock(t *testing.T) {
	const by = -24 * time.Hour
	s := start(t, newCatalog(), holding(time.Hour), func(c *Config) { c.View = func() View { return skewed{newCatalog(), by} } })
	for since, want := range map[time.Duration]choice.Health{-by: choice.Held, -by + 2*time.Hour: choice.Unhealthy} {
		e := &berth.HealthEntry{Node: &berth.Node{Name: "n1"}}
		failing("http", berth.OutputTimedOut, since)(e)
		testutil.Equal(t, s.Situation(t.Context(), "web", nil).Rules.Health(e), want)
	}
}
