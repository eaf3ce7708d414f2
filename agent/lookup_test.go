package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// After each kind of change, a lookup gives what a search of the complete lists gives.
func TestAgent_LookupsMatchTheLists(t *testing.T) {
	withAgent(t, func(t *testing.T, _ *fakeCatalog, a *Agent) {
		ttl := berth.CheckTarget{TTL: berth.Duration(time.Hour)}
		register := func(id, name string) {
			def := &berth.ServiceDefinition{ID: id, Name: name, Check: &berth.CheckDefinition{CheckTarget: ttl}}
			testutil.NoError(t, a.RegisterService(t.Context(), def, false))
			compareLookups(t, a)
		}
		register("a", "web")
		register("A", "web")
		register("b", "web")
		register("b", "db")
		testutil.Equal(t, len(a.ServicesWithID("a")), 1)
		testutil.Equal(t, len(a.ServicesNamed("web")), 1)

		for _, serviceID := range []string{"", "a", "b"} { // the check moves
			def := &berth.CheckDefinition{Name: "Disk", ServiceID: serviceID, CheckTarget: ttl}
			testutil.NoError(t, a.RegisterCheck(t.Context(), def))
			compareLookups(t, a)
		}
		testutil.NoError(t, a.UpdateTTL("Disk", berth.StatusPassing, "fine"))
		testutil.NoError(t, a.DeregisterService(t.Context(), "a"))
		compareLookups(t, a)

		check := &berth.CheckDefinition{CheckTarget: ttl}
		check.DeregisterCriticalServiceAfter = berth.Duration(time.Minute)
		testutil.NoError(t, a.Replace(berth.SourceDocker, []berth.ServiceDefinition{owned("c", "o1", check)}))
		compareLookups(t, a)
		advance(2 * time.Minute)
		testutil.Equal(t, a.Overdue("c"), true)
		compareLookups(t, a)
	})
}

func compareLookups(t *testing.T, a *Agent) {
	t.Helper()
	for _, key := range []string{"", "a", "A", "b", "c", "web", "WEB", "db", "disk", "service:a", "service:c"} {
		wantMatches(t, "ServicesWithID "+key, a.ServicesWithID(key), a.Services(),
			func(s *berth.ServiceInstance) bool { return strings.EqualFold(s.ID, key) })
		wantMatches(t, "ServicesNamed "+key, a.ServicesNamed(key), a.Services(),
			func(s *berth.ServiceInstance) bool { return s.Name == key })
		wantMatches(t, "ChecksWithID "+key, a.ChecksWithID(key), a.Checks(),
			func(c *berth.Check) bool { return strings.EqualFold(c.CheckID, key) })
		wantMatches(t, "ChecksOf "+key, a.ChecksOf(key), a.Checks(),
			func(c *berth.Check) bool { return strings.EqualFold(c.ServiceID, key) })
	}
}

func wantMatches[T any](t *testing.T, what string, got, all []*T, match func(*T) bool) {
	t.Helper()
	want := slices.DeleteFunc(slices.Clone(all), func(x *T) bool { return !match(x) })
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
